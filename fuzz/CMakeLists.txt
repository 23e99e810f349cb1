# Fuzz targets. With RUBUS_FUZZ (clang, preset fuzz-clang) each NAME_fuzz.cc becomes the libFuzzer
# binary NAME_fuzz; otherwise it becomes NAME_fuzz_replay, which runs the committed corpus as a test
# with any compiler.
set(fuzz_targets schedule_counter_fuzz
  mqtt_state_fuzz
  incident_fuzz scenario_fuzz archive_fuzz nats_store_fuzz sourcing_fuzz
  client_parser_fuzz header_block_fuzz jetstream_fuzz json_fuzz leaf_protocol_fuzz mqtt_fuzz
  nkey_fuzz peer_inputs_fuzz peer_json_fuzz raft_frame_fuzz route_protocol_fuzz server_words_fuzz
  repair_fuzz shard_inputs_fuzz store_fuzz subject_fuzz metadata_fuzz subject_mapping_fuzz
  trace_callout_fuzz jwt_fuzz)
if(RUBUS_IO)
  list(APPEND fuzz_targets config_fuzz websocket_fuzz)
endif()

if(NOT RUBUS_FUZZ AND NOT RUBUS_TESTS)
  return()
endif()
if(RUBUS_FUZZ AND NOT CMAKE_CXX_COMPILER_ID MATCHES "Clang")
  message(FATAL_ERROR "RUBUS_FUZZ needs clang (preset fuzz-clang)")
endif()

set(main replay_main.cc)
if(RUBUS_FUZZ)
  set(main target_main.cc)
endif()

# Parts of the tests and of the simulator judge here too; they are compiled again, because a fuzz
# build has no GoogleTest and so none of the test libraries. Objects, not an archive: the engine
# calls ensure_failed(), so it must be linked whatever the order.
set(support_sources
  ${main}
  naive_json.cc
  peer_laws.cc
  shard_options.cc
  shard_story.cc
  target.cc
  ../sim/model/naive_subject.cc
  ../sim/client/server_frames.cc
  ../tests/engine/client/naive_grammar.cc
  ../tests/engine/peer/naive_peer_grammar.cc
  ../tests/engine/peer/peer_events.cc
  ../tests/engine/raft/memory_store.cc
  ../tests/engine/ensure_print.cc
  ../tests/engine/shard_harness.cc)
add_library(rubus_fuzz_support OBJECT ${support_sources})
if(RUBUS_FUZZ)
  # Only what is judged is traced: coverage of the judges would cost time and lead nowhere.
  list(TRANSFORM fuzz_targets APPEND .cc OUTPUT_VARIABLE target_sources)
  set_source_files_properties(${support_sources} ${target_sources}
    PROPERTIES COMPILE_OPTIONS -fno-sanitize=fuzzer-no-link)
endif()
target_link_libraries(rubus_fuzz_support PUBLIC rubus_shard rubus_sim_disk)

foreach(target IN LISTS fuzz_targets)
  string(REPLACE "_fuzz" "" name ${target})
  file(GLOB source ${target}.cc formats/${target}.cc)
  if(RUBUS_FUZZ)
    set(program ${target})
    add_executable(${program} ${source})
    target_link_options(${program} PRIVATE -fsanitize=fuzzer)
  else()
    set(program ${target}_replay)
    add_executable(${program} ${source})
    add_test(NAME ${program}
             COMMAND ${program} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
    set_tests_properties(${program} PROPERTIES LABELS fuzz TIMEOUT 120)
  endif()
  target_link_libraries(${program} PRIVATE rubus_fuzz_support)
  if(name STREQUAL "config")
    target_link_libraries(${program} PRIVATE rubus_config)
  elseif(name MATCHES "^(incident|scenario)$")
    target_link_libraries(${program} PRIVATE rubus_sim_formats)
  elseif(name STREQUAL "websocket")
    target_link_libraries(${program} PRIVATE rubus_websocket)
  elseif(name STREQUAL "repair")
    target_sources(${program} PRIVATE ../io/repair/journal_salvage.cc ../io/repair/offline_stream.cc
                   ../io/repair/store_repair.cc ../io/repair/stream_salvage.cc)
  elseif(name STREQUAL "nats_store")
    target_sources(${program} PRIVATE ../io/import/inventory.cc)
  elseif(name STREQUAL "server_words")  # pure, though it stands in io/
    target_sources(${program} PRIVATE ../io/client/server_words.cc)
  endif()
endforeach()
