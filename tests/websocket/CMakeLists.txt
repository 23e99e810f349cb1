# The WebSocket listener from outside. protocol_test also runs against nats-server, as the control.
find_program(RUBUS_NATS_SERVER nats-server
             HINTS $ENV{RUBUS_TOOLS}/bin $ENV{HOME}/.cache/rubus/bin /opt/nats/bin)

function(add_websocket_test name part label server)
  add_test(NAME ${name}
           COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/${part}_test.py --server ${server})
  set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT 300
                       ENVIRONMENT RUBUS_PEER=${RUBUS_NATS_SERVER})
endfunction()

if(TARGET rubus)
  foreach(part protocol limits)
    add_websocket_test(websocket_${part} ${part} process $<TARGET_FILE:rubus>)
  endforeach()
  add_test(NAME websocket_setup COMMAND ${CMAKE_SOURCE_DIR}/tests/interop/setup.sh
                                        go python javascript browser websocket)
  set_tests_properties(websocket_setup PROPERTIES
    FIXTURES_SETUP websocket_tools LABELS interop TIMEOUT 1500)
  add_websocket_test(websocket_clients clients interop $<TARGET_FILE:rubus>)
  set_tests_properties(websocket_clients PROPERTIES FIXTURES_REQUIRED websocket_tools)
  if(RUBUS_NATS_SERVER)
    add_websocket_test(websocket_peers peers interop $<TARGET_FILE:rubus>)
  endif()
endif()
if(RUBUS_NATS_SERVER)
  add_websocket_test(control_websocket_protocol protocol control ${RUBUS_NATS_SERVER})
endif()
