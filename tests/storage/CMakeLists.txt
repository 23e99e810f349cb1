# Tests of the journal against a simulated disk. *_test.cc: GoogleTest; *_prop.cc: laws.
find_package(GTest REQUIRED)
find_library(rapidcheck_library rapidcheck REQUIRED)

add_library(rubus_store_test_support OBJECT log_model.cc store_moves.cc store_story.cc
            store_world.cc store_world_erased.cc store_world_events.cc
            store_world_start.cc)
target_link_libraries(rubus_store_test_support PUBLIC rubus_store rubus_sim_disk GTest::gtest)

function(rubus_store_test name label)
  add_executable(${name} ../engine/ensure_print.cc ${ARGN})
  target_link_libraries(${name} PRIVATE rubus_store_test_support GTest::gtest_main
                        ${rapidcheck_library})
  add_test(NAME ${name} COMMAND ${name})
  set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT 300
                       ENVIRONMENT "RC_PARAMS=seed=1 noshrink=1 max_success=3000 max_size=400")
endfunction()

# storage/format.md, read by somebody else.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_executable(store_sample ../engine/ensure_print.cc store_sample.cc)
target_link_libraries(store_sample PRIVATE rubus_store_test_support)
add_test(NAME store_reader
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/reader_test.py
                 $<TARGET_FILE:store_sample>)
set_tests_properties(store_reader PROPERTIES LABELS unit TIMEOUT 60)

rubus_store_test(store_test unit erase_test.cc pack_test.cc recovery_table_test.cc
                 ledger_memory_test.cc live_scan_test.cc packed_map_test.cc packed_number_test.cc
                 sequence_set_test.cc shared_log_test.cc store_test.cc turned_bit_test.cc
                 journal_modes_test.cc point_read_test.cc regression_test.cc space_test.cc
                 memory_log_test.cc)
rubus_store_test(store_prop prop store_prop.cc)
if(RUBUS_SANITIZE)
  set_tests_properties(store_prop PROPERTIES TIMEOUT 1500)
endif()
