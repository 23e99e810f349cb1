# Tests of the pure folders, mirroring their paths. *_test.cc: GoogleTest; *_prop.cc: laws.
find_package(GTest REQUIRED)
find_library(rapidcheck_library rapidcheck REQUIRED)

# Objects and no archive: the engine asks for ensure_failed(), whatever the order.
add_library(rubus_engine_test_support OBJECT
  ensure_print.cc shard_harness.cc client/naive_grammar.cc client/parser_events.cc)
target_link_libraries(rubus_engine_test_support PUBLIC rubus_shard rubus_sim_disk GTest::gtest)

function(rubus_engine_test name label)
  add_executable(${name} ${ARGN})
  target_link_libraries(${name} PRIVATE rubus_engine_test_support GTest::gtest_main
                        ${rapidcheck_library})
  add_test(NAME ${name} COMMAND ${name})
  # More cases than the default 100: the laws are cheap, the corners are rare.
  set_tests_properties(${name} PROPERTIES LABELS ${label} TIMEOUT 300
                       ENVIRONMENT "RC_PARAMS=seed=1 max_success=2000")
endfunction()

rubus_engine_test(engine_test unit
  auth/nkey_test.cc auth/permissions_test.cc
  base/block_test.cc base/byte_queue_test.cc base/json_reader_test.cc base/lookup_test.cc
  base/sequence_map_test.cc base/short_text_test.cc base/slice_queue_test.cc
  base/text_number_test.cc
  client/client_parser_test.cc client/client_session_test.cc
  consumer/ack_test.cc consumer/key_order_test.cc consumer/pending_messages_test.cc
  jetstream/held_answers_test.cc
  routing/interest_test.cc routing/match_cache_test.cc routing/subject_test.cc)
rubus_engine_test(engine_prop prop
  auth/permissions_prop.cc
  base/byte_queue_prop.cc base/slim_deque_prop.cc
  client/client_parser_prop.cc
  routing/pattern_set_prop.cc routing/subject_index_prop.cc)

foreach(folder accounts archive jetstream meta monitor mqtt mqtt_state peer raft seam stream system)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()
