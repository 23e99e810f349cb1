# Leaf nodes between real processes: Rubus at one end and nats-server at the other, both ways round,
# Rubus at both ends, and nats-server at both as the control.

find_program(RUBUS_NATS_SERVER nats-server
             HINTS $ENV{RUBUS_TOOLS}/bin $ENV{HOME}/.cache/rubus/bin /opt/nats/bin)

function(add_leaf_test name label hub leaf)
  add_test(NAME ${name} COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/leaf_test.py
                                --hub ${hub} --leaf ${leaf} ${ARGN})
  set_tests_properties(${name} PROPERTIES
    LABELS ${label} TIMEOUT 240)
endfunction()

function(add_delivery_test name label hub leaf)
  add_test(NAME ${name} COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/delivery_test.py
                                --hub ${hub} --leaf ${leaf} ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT 240)
endfunction()

if(TARGET rubus)
  add_delivery_test(leaf_delivery cluster $<TARGET_FILE:rubus> $<TARGET_FILE:rubus>)
  add_delivery_test(leaf_delivery_2_shards cluster $<TARGET_FILE:rubus> $<TARGET_FILE:rubus>
                    --shards 2 Imports)
  add_leaf_test(leaf cluster $<TARGET_FILE:rubus> $<TARGET_FILE:rubus>)
  add_leaf_test(leaf_2_shards cluster $<TARGET_FILE:rubus> $<TARGET_FILE:rubus> --shards 2)
  if(RUBUS_NATS_SERVER)
    add_leaf_test(leaf_of_nats_hub cluster ${RUBUS_NATS_SERVER} $<TARGET_FILE:rubus>)
    add_leaf_test(leaf_hub_of_nats cluster $<TARGET_FILE:rubus> ${RUBUS_NATS_SERVER})
    add_delivery_test(leaf_delivery_of_nats_hub cluster ${RUBUS_NATS_SERVER} $<TARGET_FILE:rubus>)
  endif()
endif()
if(RUBUS_NATS_SERVER)
  add_leaf_test(control_leaf control ${RUBUS_NATS_SERVER} ${RUBUS_NATS_SERVER})
  add_delivery_test(control_leaf_delivery control ${RUBUS_NATS_SERVER} ${RUBUS_NATS_SERVER}
                    Imports Isolation Domains)
endif()
