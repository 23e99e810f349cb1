# The same scenario gives the same decisions: on any heap, in any batching, in any chunking, from a
# recording, and on another machine (./dev cross, or two_machines.sh by hand).
find_package(GTest REQUIRED)

add_executable(determinism_test
  batch_split_test.cc chunk_split_test.cc cluster_test.cc double_run_test.cc replay_test.cc)
target_link_libraries(determinism_test PRIVATE rubus_sim_world rubus_hostile_heap
                      GTest::gtest_main)
add_test(NAME determinism_test COMMAND determinism_test)
set_tests_properties(determinism_test PROPERTIES LABELS sim TIMEOUT 300)
