# Tests of the production shell: real loopback sockets, real files, no sleeps.
find_package(GTest REQUIRED)

add_subdirectory(config)

add_executable(io_test
  socket/dialer_test.cc
  socket/held_look_up.cc
  socket/host_resolver_test.cc
  socket/listener_test.cc
  socket/socket_buffers_test.cc
  socket/tls_stream_test.cc
  process/machine_pace_test.cc
  process/server_identity_test.cc
  process/time_zones_test.cc
  client/command_flags_test.cc
  client/server_words_test.cc
  import/inventory_test.cc
  log/log_sink_test.cc
  doctor/cluster_check_test.cc
  doctor/disk_verdict_test.cc
  disk/data_directory_test.cc
  disk/disk_files_test.cc
  disk/disk_threads_test.cc
  disk/file_system_test.cc
  disk/shard_folder_test.cc
  repair/offline_stream_test.cc
  shard/job_pool_test.cc
  shard/poller_test.cc
  shard/shard_group_test.cc
  shard/shard_loop_test.cc
  shard/sibling_pipe_test.cc
  shard/step_watch_test.cc
  monitor/monitor_http_test.cc
  top/top_client_test.cc)
target_link_libraries(io_test PRIVATE
  rubus_ensure_abort rubus_io GTest::gtest_main ${CMAKE_DL_LIBS})
add_test(NAME io_test COMMAND io_test)
set_tests_properties(io_test PROPERTIES LABELS "unit;realtime" TIMEOUT 120)
