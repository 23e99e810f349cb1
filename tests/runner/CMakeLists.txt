add_test(NAME runner_test COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/runner_test.py)
set_tests_properties(runner_test PROPERTIES LABELS process TIMEOUT 120)
