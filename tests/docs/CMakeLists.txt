# The manual against the sources (docs_pages) and against the running server (docs_server).
add_test(NAME docs_pages COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/pages_test.py)
set_tests_properties(docs_pages PROPERTIES LABELS tidy TIMEOUT 300)

if(TARGET rubus)
  add_test(NAME docs_server
           COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/server_test.py --server $<TARGET_FILE:rubus>)
  set_tests_properties(docs_server PROPERTIES LABELS process TIMEOUT 300)
endif()
