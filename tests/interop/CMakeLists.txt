# Interoperability: official clients and the nats tool against the server of this build.
#
# `ctest -L interop` works by itself: the set-up runs first as a fixture (it takes no time when
# the tools are there). The same checks are registered against nats-server as the control where
# one is at hand, under the label "control".

find_program(RUBUS_NATS_SERVER nats-server
             HINTS $ENV{RUBUS_TOOLS}/bin $ENV{HOME}/.cache/rubus/bin /opt/nats/bin)

add_test(NAME interop_setup COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/setup.sh)
set_tests_properties(interop_setup PROPERTIES
  FIXTURES_SETUP interop_tools LABELS interop TIMEOUT 1500)

function(add_interop_tests prefix label server)
  foreach(language go python javascript c)
    add_test(NAME ${prefix}_${language}
             COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/interop_test.py
                     --server ${server} --language ${language})
  endforeach()
  add_test(NAME ${prefix}_nats_tool
           COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/cli_test.py --server ${server})
  add_test(NAME ${prefix}_metrics
           COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/metrics_test.py --server ${server})
  add_test(NAME ${prefix}_stream_report
           COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/stream_report_test.py --server ${server})
  add_test(NAME ${prefix}_system_user
           COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/system_test.py --servers ${server})
  foreach(part go python javascript c nats_tool metrics stream_report system_user)
    set_tests_properties(${prefix}_${part} PROPERTIES
      FIXTURES_REQUIRED interop_tools LABELS ${label} TIMEOUT 600)
  endforeach()
endfunction()

if(TARGET rubus)
  add_interop_tests(interop interop $<TARGET_FILE:rubus>)
endif()
function(add_mixed_system_test name servers)
  add_test(NAME ${name}
           COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/system_test.py --servers ${servers})
  set_tests_properties(${name} PROPERTIES
    FIXTURES_REQUIRED interop_tools LABELS interop TIMEOUT 300)
endfunction()

if(TARGET rubus AND RUBUS_NATS_SERVER)
  add_test(NAME interop_stream_copy
           COMMAND python3 ${CMAKE_SOURCE_DIR}/tests/process/client_streams_test.py
                   --server $<TARGET_FILE:rubus> Copy)
  set_tests_properties(interop_stream_copy PROPERTIES
    FIXTURES_REQUIRED interop_tools LABELS interop TIMEOUT 300
    ENVIRONMENT RUBUS_COPY_FROM=${RUBUS_NATS_SERVER})
  add_mixed_system_test(interop_system_user_rubus_first $<TARGET_FILE:rubus>,${RUBUS_NATS_SERVER})
  add_mixed_system_test(interop_system_user_nats_first ${RUBUS_NATS_SERVER},$<TARGET_FILE:rubus>)
endif()
if(RUBUS_NATS_SERVER)
  add_interop_tests(control_interop control ${RUBUS_NATS_SERVER})
endif()
