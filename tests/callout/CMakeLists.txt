# Auth callout from outside. The control runs the same tests against nats-server.
find_program(RUBUS_NATS_SERVER nats-server
             HINTS $ENV{RUBUS_TOOLS}/bin $ENV{HOME}/.cache/rubus/bin /opt/nats/bin)

function(add_callout_test name label server shards)
  add_test(NAME ${name} COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/callout_test.py
                                --server ${server} ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT 240
                       ENVIRONMENT RUBUS_TEST_SHARDS=${shards})
endfunction()

if(TARGET rubus)
  add_callout_test(callout process $<TARGET_FILE:rubus> 1)
  add_callout_test(callout_2_shards process $<TARGET_FILE:rubus> 2 -k every -k describes)
endif()
if(RUBUS_NATS_SERVER)
  add_callout_test(control_callout control ${RUBUS_NATS_SERVER} 1)
endif()
