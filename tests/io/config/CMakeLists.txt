# Tests of the configuration: language, directives, command line, reload.
find_package(GTest REQUIRED)
find_library(rapidcheck_library rapidcheck REQUIRED)

add_executable(config_test
  command_line_test.cc config_accounts_test.cc config_jetstream_test.cc config_parser_test.cc
  config_peers_test.cc config_reader_test.cc config_reload_test.cc config_text_test.cc)
target_link_libraries(config_test PRIVATE rubus_ensure_abort rubus_config GTest::gtest_main)
add_test(NAME config_test COMMAND config_test)
set_tests_properties(config_test PROPERTIES LABELS unit TIMEOUT 60)

add_executable(config_prop config_language_prop.cc)
target_link_libraries(config_prop PRIVATE
  rubus_ensure_abort rubus_config GTest::gtest_main ${rapidcheck_library})
add_test(NAME config_prop COMMAND config_prop)
set_tests_properties(config_prop PROPERTIES LABELS prop TIMEOUT 300
                     ENVIRONMENT "RC_PARAMS=seed=1 max_success=2000")

# The command line without a server behind it, to compare verdicts by hand.
add_executable(rubus_config_check config_check_main.cc)
target_link_libraries(rubus_config_check PRIVATE rubus_ensure_abort rubus_config)
