# The event history, timelines, written scenarios and recordings.
find_package(GTest REQUIRED)

add_executable(incident_unit_test encoding_test.cc history_test.cc script_test.cc timeline_test.cc)
target_link_libraries(incident_unit_test PRIVATE rubus_engine_test_support rubus_sim_formats
                      GTest::gtest_main)
add_test(NAME incident_unit_test COMMAND incident_unit_test)
set_tests_properties(incident_unit_test PROPERTIES LABELS unit TIMEOUT 120)

function(add_incident_test part label)
  add_test(NAME incident_${part}
           COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/${part}_test.py ${ARGN})
  set_tests_properties(incident_${part} PROPERTIES LABELS ${label} TIMEOUT 300
                       ENVIRONMENT RUBUS_SIM=$<TARGET_FILE:rubus_sim>)
endfunction()

add_incident_test(scenarios sim)
set_property(TEST incident_scenarios APPEND PROPERTY LABELS realtime)
if(TARGET rubus)
  add_incident_test(page process)
  if(NOT RUBUS_SANITIZE)  # the test limits the address space
    add_incident_test(wrong_files process --servers $<TARGET_FILE:rubus>)
  endif()
  add_incident_test(cluster cluster --servers $<TARGET_FILE:rubus>)
  add_incident_test(recordings cluster --servers $<TARGET_FILE:rubus>)
  set_tests_properties(incident_page incident_cluster PROPERTIES
                       FIXTURES_REQUIRED dashboard_browser)
endif()
