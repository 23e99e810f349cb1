# The dashboard and the console in Debian's chromium and chromium-driver, label "process".
#
# The set-up installs the packages where they are missing. nats-server has no dashboard, so there is
# no control; what the page reads are the documents that monitoring_test compares with nats-server.
if(TARGET rubus)
  add_test(NAME dashboard_setup
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/../interop/setup.sh browser)
  set_tests_properties(dashboard_setup PROPERTIES
    FIXTURES_SETUP dashboard_browser LABELS process TIMEOUT 1500)
  add_test(NAME console_redrive
           COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/redrive_test.py
                   --server $<TARGET_FILE:rubus>)
  add_test(NAME dashboard
           COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/dashboard_test.py
                   --server $<TARGET_FILE:rubus>)
  set_tests_properties(console_redrive dashboard PROPERTIES
    FIXTURES_REQUIRED dashboard_browser LABELS process TIMEOUT 300)
  add_test(NAME console
           COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/console_test.py
                   --server $<TARGET_FILE:rubus>)
  add_test(NAME console_sensors
           COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/sensors_test.py
                   --server $<TARGET_FILE:rubus>)
  add_test(NAME console_limits
           COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/limits_test.py
                   --server $<TARGET_FILE:rubus>)
  set_tests_properties(console console_limits console_sensors PROPERTIES
    FIXTURES_REQUIRED dashboard_browser LABELS process TIMEOUT 300)
endif()
