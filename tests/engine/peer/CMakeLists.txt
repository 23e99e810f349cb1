# Route and leaf connections. captures/ holds what nats-server said, recorded.
add_library(rubus_peer_test_support STATIC
  capture.cc naive_peer_grammar.cc peer_events.cc)
target_compile_definitions(rubus_peer_test_support PRIVATE
  RUBUS_SOURCE_DIR="${CMAKE_SOURCE_DIR}")
target_link_libraries(rubus_peer_test_support PUBLIC rubus_engine_test_support GTest::gtest)

rubus_engine_test(peer_parser_test unit
  leaf_info_test.cc leaf_rules_test.cc peer_parser_test.cc)
target_link_libraries(peer_parser_test PRIVATE rubus_peer_test_support)
rubus_engine_test(peer_parser_prop prop peer_parser_prop.cc)
target_link_libraries(peer_parser_prop PRIVATE rubus_peer_test_support)
rubus_engine_test(leaf_test unit
  leaf_account_test.cc leaf_remote_test.cc leaf_request_info_test.cc leaf_session_test.cc)
target_link_libraries(leaf_test PRIVATE rubus_peer_test_support)
rubus_engine_test(route_session_test unit
  many_subscriptions_test.cc neighbours_test.cc route_address_test.cc route_duplicate_test.cc
  route_session_test.cc)
rubus_engine_test(member_links_test unit member_links_test.cc member_stage.cc)
