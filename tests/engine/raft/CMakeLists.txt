# Consensus: scenarios as text, laws of its parts, and a group under random faults.
find_package(GTest REQUIRED)

add_library(rubus_raft_world OBJECT
  climate.cc failover_drills.cc memory_store.cc node_world.cc raft_judge.cc raft_world.cc
  scenario.cc simulation.cc wires.cc)
target_link_libraries(rubus_raft_world PUBLIC rubus_raft)

add_executable(raft_scenarios scenarios_main.cc ../seam/ensure_throw.cc)
target_link_libraries(raft_scenarios PRIVATE rubus_raft_world)
add_test(NAME raft_scenarios COMMAND raft_scenarios ${CMAKE_CURRENT_SOURCE_DIR}/scenarios)
set_tests_properties(raft_scenarios PROPERTIES LABELS unit TIMEOUT 60)

add_executable(raft_test group_table_test.cc raft_laws_test.cc ../ensure_print.cc)
target_link_libraries(raft_test PRIVATE rubus_raft_world GTest::gtest_main)
add_test(NAME raft_test COMMAND raft_test)
set_tests_properties(raft_test PROPERTIES LABELS unit TIMEOUT 120)
