# Rubus against nats-server. The long run is ./dev differential.
set(tool_folders $ENV{RUBUS_TOOLS}/bin $ENV{HOME}/.cache/rubus/bin /opt/nats/bin)
find_program(RUBUS_NATS_SERVER nats-server HINTS ${tool_folders})
find_program(RUBUS_NATS_TOOL nats HINTS ${tool_folders})
set(here ${CMAKE_CURRENT_SOURCE_DIR})

add_test(NAME differential_compare COMMAND python3 ${here}/compare_test.py)
set_tests_properties(differential_compare PROPERTIES LABELS unit)
add_test(NAME differential_damage COMMAND python3 ${here}/damage_test.py)
set_tests_properties(differential_damage PROPERTIES LABELS unit)
if(TARGET rubus)
  add_test(NAME differential
           COMMAND python3 ${here}/differential.py --server $<TARGET_FILE:rubus>
                   --reference ${RUBUS_NATS_SERVER} --sequences 200 --jobs 6 --shrink 0
                   --output ${CMAKE_CURRENT_BINARY_DIR})
  set_tests_properties(differential PROPERTIES LABELS interop)
  add_test(NAME differential_networks
           COMMAND python3 ${here}/differential.py --server $<TARGET_FILE:rubus>
                   --reference ${RUBUS_NATS_SERVER} --seed 2 --networks 2
                   --output ${CMAKE_CURRENT_BINARY_DIR})
  set_tests_properties(differential_networks PROPERTIES LABELS interop)
  foreach(name cli regressions cluster_regressions)
    add_test(NAME differential_${name}
             COMMAND python3 ${here}/${name}_test.py --servers $<TARGET_FILE:rubus>)
    set_tests_properties(differential_${name} PROPERTIES
      LABELS cluster ENVIRONMENT NATS=${RUBUS_NATS_TOOL})
  endforeach()
endif()
