# The server as a process: command line, life cycle, reload, logs, bad neighbours, monitoring.
#
# Each script is a test of the server of this build (label "process") and, where a nats-server is
# at hand, of that one as the control (label "control"): what it does not pass is no requirement.

find_program(RUBUS_NATS_SERVER nats-server
             HINTS $ENV{RUBUS_TOOLS}/bin $ENV{HOME}/.cache/rubus/bin /opt/nats/bin)

add_test(NAME process_ports COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/ports_test.py)
set_tests_properties(process_ports PROPERTIES LABELS process TIMEOUT 60)

function(add_process_tests prefix label server)
  foreach(part command_line lifecycle reload logging unharmed tls monitoring system)
    add_test(NAME ${prefix}_${part}
             COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/${part}_test.py --server ${server})
    set_tests_properties(${prefix}_${part} PROPERTIES LABELS ${label} TIMEOUT 300)
  endforeach()
endfunction()

if(TARGET rubus)
  add_process_tests(process process $<TARGET_FILE:rubus>)
  # What nats-server does not have: no control.
  foreach(part watch shards starts store repair top random_streams unharmed_streams time_zones
               costs)
    add_test(NAME process_${part}
             COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/${part}_test.py
                     --server $<TARGET_FILE:rubus>)
    set_tests_properties(process_${part} PROPERTIES LABELS process TIMEOUT 300)
  endforeach()
endif()
# Commands of Rubus that are clients of any server: of Rubus, and of nats-server.
if(TARGET rubus)
  foreach(part client client_streams doctor)
    add_test(NAME process_${part}
             COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/${part}_test.py
                     --server $<TARGET_FILE:rubus>)
    set_tests_properties(process_${part} PROPERTIES LABELS process TIMEOUT 300)
    if(RUBUS_NATS_SERVER)
      add_test(NAME control_process_${part}
               COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/${part}_test.py
                       --server ${RUBUS_NATS_SERVER})
      set_tests_properties(control_process_${part} PROPERTIES LABELS control TIMEOUT 300
                           ENVIRONMENT RUBUS_TOOL=$<TARGET_FILE:rubus>)
    endif()
  endforeach()
endif()
if(RUBUS_NATS_SERVER)
  add_process_tests(control_process control ${RUBUS_NATS_SERVER})
endif()
