# Accounts between real processes: Rubus alone, nats-server alone (the control), and both together.
find_program(RUBUS_NATS_SERVER nats-server
             HINTS $ENV{RUBUS_TOOLS}/bin $ENV{HOME}/.cache/rubus/bin /opt/nats/bin)

function(add_accounts_test name label servers)
  add_test(NAME ${name} COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/accounts_test.py
                                --servers ${servers} ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS "${label}" TIMEOUT 240)
endfunction()

if(TARGET rubus)
  add_accounts_test(accounts cluster $<TARGET_FILE:rubus>)
  add_accounts_test(accounts_2_shards cluster $<TARGET_FILE:rubus> --shards 2)
  set(access python3 ${CMAKE_CURRENT_SOURCE_DIR}/access_test.py --servers $<TARGET_FILE:rubus>)
  add_test(NAME access_one_node COMMAND ${access} --shards 2 OneNode)
  add_test(NAME access_three_nodes COMMAND ${access} ThreeNodes)
  add_test(NAME access_leaf COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/leaf_access_test.py
                                    --hub $<TARGET_FILE:rubus> --leaf $<TARGET_FILE:rubus>)
  set_tests_properties(access_one_node access_three_nodes access_leaf PROPERTIES
    LABELS cluster TIMEOUT 240)
  if(RUBUS_NATS_SERVER)
    add_accounts_test(accounts_rubus_first cluster $<TARGET_FILE:rubus>,${RUBUS_NATS_SERVER})
    add_accounts_test(accounts_nats_first cluster ${RUBUS_NATS_SERVER},$<TARGET_FILE:rubus>)
  endif()
endif()
if(RUBUS_NATS_SERVER)
  add_accounts_test(control_accounts control ${RUBUS_NATS_SERVER})
endif()
