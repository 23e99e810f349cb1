# Fuzz targets. With RUBUS_FUZZ (clang, presets fuzz-*) they form one libFuzzer program, and each
# NAME_fuzz is a link to it. Otherwise each NAME_fuzz.cc becomes NAME_fuzz_replay, which runs the
# committed corpus as a test with any compiler.
set(fuzz_targets schedule_counter_fuzz
  mqtt_state_fuzz index_fuzz
  saved_sessions_fuzz generation_fuzz distinguished_name_fuzz
  incident_fuzz scenario_fuzz archive_fuzz nats_store_fuzz sourcing_fuzz
  client_parser_fuzz header_block_fuzz jetstream_fuzz json_fuzz leaf_protocol_fuzz mqtt_fuzz
  nkey_fuzz peer_inputs_fuzz peer_json_fuzz raft_frame_fuzz route_protocol_fuzz server_words_fuzz
  repair_fuzz shard_inputs_fuzz store_fuzz subject_fuzz metadata_fuzz subject_mapping_fuzz
  leader_notice_fuzz pacer_fuzz trace_callout_fuzz jwt_fuzz dead_letter_fuzz ack_subject_fuzz)
if(RUBUS_IO)
  list(APPEND fuzz_targets config_fuzz declarations_fuzz mosquitto_fuzz websocket_fuzz)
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
target_link_libraries(rubus_fuzz_support PUBLIC rubus_shard rubus_sim_disk)

if(RUBUS_FUZZ)
  # One program, because each link of the instrumented engine writes over 100 MB.
  list(JOIN fuzz_targets ") TARGET(" listed)
  file(CONFIGURE OUTPUT targets.cc CONTENT [[
#include "fuzz/target.h"
namespace rubus::fuzz {
#define TARGET(name) void run_##name(std::string_view input);
TARGET(@listed@)
#undef TARGET
Target find_target(std::string_view program) {
#define TARGET(name) if (program == #name) return run_##name;
  TARGET(@listed@)
  return nullptr;
}
}
]] @ONLY)
  add_executable(fuzz_program ${CMAKE_CURRENT_BINARY_DIR}/targets.cc)
  target_link_options(fuzz_program PRIVATE -fsanitize=fuzzer)
elseif(RUBUS_FUZZ_TESTS)
  add_test(NAME libfuzzer_build COMMAND ${CMAKE_SOURCE_DIR}/dev build fuzz-quick fuzz_program)
  set_tests_properties(libfuzzer_build PROPERTIES
    FIXTURES_SETUP fuzz_program LABELS libfuzzer TIMEOUT 3600)
endif()

foreach(target IN LISTS fuzz_targets)
  string(REPLACE "_fuzz" "" name ${target})
  file(GLOB source ${target}.cc formats/${target}.cc)
  if(RUBUS_FUZZ)
    set(program fuzz_program)
    target_sources(${program} PRIVATE ${source})
    # Coverage of the checks themselves would cost time and guide the fuzzer nowhere.
    set(coverage inline-8bit-counters,indirect-calls,trace-cmp,pc-table,stack-depth)
    set_source_files_properties(${source} PROPERTIES COMPILE_DEFINITIONS run_target=run_${target}
      COMPILE_OPTIONS "-fno-sanitize-coverage=${coverage};-Wno-unused-command-line-argument")
    file(CREATE_LINK ${program} ${CMAKE_BINARY_DIR}/${target} SYMBOLIC)
  else()
    set(program ${target}_replay)
    add_executable(${program} ${source})
    add_test(NAME ${program}
             COMMAND ${program} ${CMAKE_CURRENT_SOURCE_DIR}/corpus/${name})
    set_tests_properties(${program} PROPERTIES LABELS fuzz TIMEOUT 120)
    if(RUBUS_FUZZ_TESTS)
      add_test(NAME libfuzzer_${name} COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/run.sh quick ${name})
      set_tests_properties(libfuzzer_${name} PROPERTIES
        FIXTURES_REQUIRED fuzz_program LABELS libfuzzer TIMEOUT 3600)
    endif()
  endif()
  target_link_libraries(${program} PRIVATE rubus_fuzz_support)
  if(name MATCHES "^(config|mosquitto)$")
    target_link_libraries(${program} PRIVATE rubus_config)
  elseif(name MATCHES "^(incident|scenario)$")
    target_link_libraries(${program} PRIVATE rubus_sim_formats)
  elseif(name STREQUAL "declarations")
    target_sources(${program} PRIVATE ../io/client/json_view.cc)
    target_link_libraries(${program} PRIVATE rubus_declarations)
  elseif(name STREQUAL "websocket")
    target_link_libraries(${program} PRIVATE rubus_websocket)
  elseif(name STREQUAL "repair")
    target_sources(${program} PRIVATE ../io/repair/journal_salvage.cc ../io/repair/offline_stream.cc
                   ../io/repair/store_repair.cc ../io/repair/stream_salvage.cc)
  elseif(name STREQUAL "generation")
    target_sources(${program} PRIVATE ../io/backup/backup_checksum.cc ../io/backup/generation.cc
                   ../io/backup/lineage.cc ../io/backup/retention.cc)
  elseif(name STREQUAL "nats_store")
    target_sources(${program} PRIVATE ../io/import/inventory.cc)
  elseif(name STREQUAL "server_words")  # pure, though it stands in io/
    target_sources(${program} PRIVATE ../io/client/server_words.cc)
  endif()
endforeach()
