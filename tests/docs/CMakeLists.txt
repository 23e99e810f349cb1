# The manual against the sources (docs_pages) and against the running server (docs_server),
# and its examples (docs_examples, docs_coverage).
add_test(NAME docs_pages COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/pages_test.py)
set_tests_properties(docs_pages PROPERTIES LABELS tidy TIMEOUT 300)

add_test(NAME docs_coverage COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/coverage_test.py)
set_tests_properties(docs_coverage PROPERTIES LABELS tidy TIMEOUT 300)

if(TARGET rubus AND TARGET rubus-sim)
  add_test(NAME docs_examples COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/examples_test.py
                                      --server $<TARGET_FILE:rubus>)
  set_tests_properties(docs_examples PROPERTIES LABELS process TIMEOUT 300
    FIXTURES_REQUIRED mqtt_tools ENVIRONMENT RUBUS_SIM=$<TARGET_FILE:rubus-sim>)
endif()
if(TARGET rubus)
  add_test(NAME docs_tutorial COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/tutorial_test.py
                                      --server $<TARGET_FILE:rubus>)
  set_tests_properties(docs_tutorial PROPERTIES LABELS process TIMEOUT 300
    FIXTURES_REQUIRED "mqtt_tools;dashboard_browser;deploy_tools")
  add_test(NAME docs_server
           COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/server_test.py --server $<TARGET_FILE:rubus>)
  set_tests_properties(docs_server PROPERTIES LABELS process TIMEOUT 300)
endif()
