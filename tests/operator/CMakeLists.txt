# Operator mode from outside. The controls run the same tests against nats-server.
find_program(RUBUS_NATS_SERVER nats-server
             HINTS $ENV{RUBUS_TOOLS}/bin $ENV{HOME}/.cache/rubus/bin /opt/nats/bin)

function(add_operator_test name label part server shards)
  add_test(NAME ${name} COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/${part}_test.py
                                --server ${server} ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT 240
                       FIXTURES_REQUIRED interop_tools ENVIRONMENT RUBUS_TEST_SHARDS=${shards})
endfunction()

if(TARGET rubus)
  foreach(part login accounts resolver cluster)
    add_operator_test(operator_${part} process ${part} $<TARGET_FILE:rubus> 1)
  endforeach()
  add_operator_test(operator_2_shards process accounts $<TARGET_FILE:rubus> 2 Sharing)
endif()
if(RUBUS_NATS_SERVER)
  foreach(part login accounts resolver)
    add_operator_test(control_operator_${part} control ${part} ${RUBUS_NATS_SERVER} 1)
  endforeach()
  add_operator_test(control_operator_cluster control cluster ${RUBUS_NATS_SERVER} 1 Resolvers)
endif()
