# Message tracing and service latency between real processes.

find_program(RUBUS_NATS_SERVER nats-server
             HINTS $ENV{RUBUS_TOOLS}/bin $ENV{HOME}/.cache/rubus/bin /opt/nats/bin)

function(add_trace_test name label first second)
  add_test(NAME ${name} COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/trace_test.py
                                --hub ${first} --leaf ${second} ${ARGN})
  set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT 240
                       FIXTURES_REQUIRED interop_tools)
endfunction()

function(add_trace_claims_test name label server)
  add_test(NAME ${name} COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/operator_test.py
                                --server ${server})
  set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT 120)
endfunction()

if(TARGET rubus)
  add_trace_claims_test(trace_claims process $<TARGET_FILE:rubus>)
  add_trace_test(trace cluster $<TARGET_FILE:rubus> $<TARGET_FILE:rubus>)
  add_trace_test(trace_3_shards cluster $<TARGET_FILE:rubus> $<TARGET_FILE:rubus> --shards 3)
  if(RUBUS_NATS_SERVER)
    set(mixed -k SeveralServers -k any_server)
    add_trace_test(trace_to_nats cluster $<TARGET_FILE:rubus> ${RUBUS_NATS_SERVER} ${mixed})
    add_trace_test(trace_from_nats cluster ${RUBUS_NATS_SERVER} $<TARGET_FILE:rubus> ${mixed})
  endif()
endif()
if(RUBUS_NATS_SERVER)
  add_trace_claims_test(control_trace_claims control ${RUBUS_NATS_SERVER})
  add_trace_test(control_trace control ${RUBUS_NATS_SERVER} ${RUBUS_NATS_SERVER})
endif()
