# rubus-load: the wire-level load generator. Standard library and Linux only.
add_executable(rubus_load
  load_main.cc campaign.cc child_process.cc cluster_runs.cc connection.cc footprint.cc frame.cc
  frame_counter.cc interest.cc load_options.cc loopback_limit.cc machine.cc mode.cc report.cc
  request_reply.cc server_group.cc stream/stream_api.cc stream/stream_publish.cc
  stream/stream_read.cc tcp_pipe.cc traffic.cc)
set_target_properties(rubus_load PROPERTIES OUTPUT_NAME rubus-load)
target_link_libraries(rubus_load PRIVATE rubus_flags)

# Google Benchmark: one program for each noun, run by `./dev bench NAME`.
find_package(benchmark REQUIRED)
# Objects and no archive: ensure_failed() is asked for by archives that are linked behind it.
add_library(rubus_bench_support OBJECT
  shard_driver.cc ${CMAKE_SOURCE_DIR}/tests/engine/ensure_print.cc)
target_link_libraries(rubus_bench_support PUBLIC rubus_shard)
foreach(noun fanout match parser peer_parser step)
  add_executable(${noun}_bench ${noun}_bench.cc)
  target_link_libraries(${noun}_bench PRIVATE rubus_bench_support benchmark::benchmark_main)
endforeach()

if(RUBUS_TESTS)
  # ENABLE_EXPORTS: so that a failure can name the functions that allocated.
  find_package(GTest REQUIRED)
  add_executable(alloc_budget_test alloc_budget_test.cc ../tests/engine/shard_harness.cc)
  set_target_properties(alloc_budget_test PROPERTIES ENABLE_EXPORTS ON)
  target_link_libraries(alloc_budget_test PRIVATE
    rubus_bench_support rubus_sim_disk GTest::gtest_main)
  # These operators are each other's counterpart, which g++ 12 does not see once it inlines one.
  target_compile_options(alloc_budget_test PRIVATE
    $<$<CXX_COMPILER_ID:GNU>:-Wno-mismatched-new-delete>)
  add_test(NAME alloc_budget COMMAND alloc_budget_test)
  set_tests_properties(alloc_budget PROPERTIES LABELS unit TIMEOUT 120)

  find_program(RUBUS_NATS_SERVER nats-server
               HINTS $ENV{RUBUS_TOOLS}/bin $ENV{HOME}/.cache/rubus/bin /opt/nats/bin)
  # io comes before bench in the root list, so its target is known here when it is built at all.
  set(load_servers loopback)
  set(load_command_loopback "")
  set(load_label_loopback process)
  if(TARGET rubus)
    list(APPEND load_servers rubus)
    set(load_command_rubus "$<TARGET_FILE:rubus> -a 127.0.0.1 -p {port}")
    set(load_label_rubus process)
  endif()
  if(RUBUS_NATS_SERVER)
    list(APPEND load_servers nats_server)
    set(load_command_nats_server "${RUBUS_NATS_SERVER} -a 127.0.0.1 -p {port}")
    set(load_label_nats_server control)
  endif()
  foreach(server IN LISTS load_servers)
    add_test(NAME load_smoke_${server}
             COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/load_smoke_test.py
                     $<TARGET_FILE:rubus_load> ${load_command_${server}})
    set_tests_properties(load_smoke_${server} PROPERTIES
      LABELS ${load_label_${server}} TIMEOUT 300 RUN_SERIAL TRUE)
  endforeach()
endif()
