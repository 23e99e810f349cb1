# The simulator: a world in one thread around the same DurableShard that production runs.
# Must not link io, Boost or threads. RapidCheck is used by the tests' generators alone.
add_library(rubus_sim_disk STATIC disk/sim_disk.cc)
target_link_libraries(rubus_sim_disk PUBLIC rubus_base PRIVATE rubus_compression)

# What counts real work (ADR 142). Only the metered build and the meter's test wrap library calls.
add_library(rubus_block_counter STATIC meter/block_counter.cc meter/repeatable_heap.cc)
target_link_libraries(rubus_block_counter PUBLIC rubus_flags)
add_library(rubus_library_counter STATIC meter/library_counter.cc)
target_link_libraries(rubus_library_counter PUBLIC rubus_block_counter PRIVATE ${zstd_library})
target_link_options(rubus_library_counter INTERFACE
  LINKER:--wrap=memcpy,--wrap=memmove,--wrap=ZSTD_compress,--wrap=ZSTD_decompress)
if(RUBUS_METERED)
  foreach(target rubus_base rubus_raft rubus_engine rubus_compression rubus_store rubus_shard)
    target_compile_options(${target} PRIVATE -fsanitize-coverage=trace-pc)
  endforeach()
  target_link_libraries(rubus_base PUBLIC rubus_library_counter)
endif()

file(GLOB embedded_files CONFIGURE_DEPENDS examples/*.scn timeline/page/*)
add_custom_command(OUTPUT embedded.cc
  COMMAND ${CMAKE_COMMAND} -DOUTPUT=embedded.cc "-DFILES=${embedded_files}"
          -P ${CMAKE_CURRENT_SOURCE_DIR}/timeline/embed.cmake
  DEPENDS ${embedded_files} timeline/embed.cmake
  COMMENT "Embedding the scenarios and the timeline page" VERBATIM)
add_library(rubus_sim_embedded STATIC ${CMAKE_CURRENT_BINARY_DIR}/embedded.cc)
target_link_libraries(rubus_sim_embedded PRIVATE rubus_flags)

# Scenario files and timelines, without a world; fuzz targets link this, too.
add_library(rubus_sim_formats STATIC
  scenario/scenario_reader.cc
  scenario/scenario_writer.cc
  scenario/script.cc
  scenario/source_text.cc
  scenario/word_cursor.cc
  scenario/workload.cc
  timeline/causes.cc
  timeline/clock_alignment.cc
  timeline/downtime.cc
  timeline/leaderships.cc
  timeline/narrative.cc
  timeline/page.cc
  timeline/reconstruction.cc
  timeline/timeline.cc)
target_link_libraries(rubus_sim_formats PUBLIC rubus_engine rubus_sim_embedded)

add_library(rubus_sim_world STATIC
  check/cluster_check.cc
  check/delivery_check.cc
  check/exact_check.cc
  check/json_form.cc
  check/lifetime_check.cc
  check/overheard.cc
  check/request_history.cc
  check/step_time_check.cc
  check/stream_check.cc
  check/stream_set_check.cc
  client/connect_urls.cc
  client/mqtt_client.cc
  client/server_frames.cc
  client/speech.cc
  client/stream_words.cc
  meter/hot_functions.cc
  meter/step_cost.cc
  model/bucket_history.cc
  model/calm.cc
  model/cluster_model.cc
  model/consumer_model.cc
  model/mqtt_convergence.cc
  model/mqtt_model.cc
  model/naive_subject.cc
  model/permission_model.cc
  model/pubsub_model.cc
  model/reading_model.cc
  model/stream_state.cc
  model/stream_worlds.cc
  network/agenda.cc
  network/network.cc
  network/node_address.cc
  network/pipe.cc
  network/resolver.cc
  scenario/cluster_swarm.cc
  scenario/deadlines.cc
  scenario/jepsen.cc
  scenario/copy_swarm.cc
  scenario/lifetime_swarm.cc
  scenario/load_swarm.cc
  scenario/mqtt_swarm.cc
  scenario/shrink.cc
  scenario/stand_ins.cc
  scenario/growth_swarm.cc
  scenario/stream_swarm.cc
  scenario/swarm.cc
  world/canary.cc
  world/clients.cc
  world/cpu_quota.cc
  world/damage.cc
  world/ensure_throw.cc
  world/errands.cc
  world/task/fault_injector.cc
  world/faults.cc
  world/history_capture.cc
  world/load_client.cc
  world/load_connection.cc
  world/mqtt_workload.cc
  world/node.cc
  world/node_options.cc
  world/outage_check.cc
  world/script/read_back.cc
  world/replicas.cc
  world/script/script_faults.cc
  world/script/script_runner.cc
  world/shard_shell.cc
  world/stage.cc
  world/script/steady_publisher.cc
  world/storage_faults.cc
  world/stream_users.cc
  world/task/task_world.cc
  world/trace.cc
  world/copy_workload.cc
  world/requester.cc
  world/workloads.cc
  world/world.cc
  commands/describe_difference.cc
  commands/replay.cc)
target_link_libraries(rubus_sim_world PUBLIC rubus_flags rubus_shard rubus_sim_disk
                      rubus_sim_formats rubus_block_counter)

add_library(rubus_sim_tasks STATIC
  tasks/access_tasks.cc
  tasks/aged_cluster.cc
  tasks/aged_read_tasks.cc
  tasks/aged_removal_tasks.cc
  tasks/aged_table_tasks.cc
  tasks/backup_steps.cc
  tasks/consumer_setting_tasks.cc
  tasks/copy_tasks.cc
  tasks/corruption_tasks.cc
  tasks/durability_tasks.cc
  tasks/fairness_tasks.cc
  tasks/feature_tasks.cc
  tasks/batch_handover_tasks.cc
  tasks/flush_tasks.cc
  tasks/leader_tasks.cc
  tasks/memory_steps.cc
  tasks/memory_tasks.cc
  tasks/mqtt/mqtt_listing_tasks.cc
  tasks/mqtt/mqtt_sleeper_tasks.cc
  tasks/mqtt/mqtt_status_tasks.cc
  tasks/mqtt/mqtt_stream_tasks.cc
  tasks/mqtt/mqtt_tasks.cc
  tasks/networks/address_tasks.cc
  tasks/networks/network_plan.cc
  tasks/networks/network_tasks.cc
  tasks/networks/pause_tasks.cc
  tasks/operator_tasks.cc
  tasks/outage_tasks.cc
  tasks/oversized_tasks.cc
  tasks/read_tasks.cc
  tasks/replicas/placement_tasks.cc
  tasks/replicas/scaling_tasks.cc
  tasks/requests/cumulative_ack_tasks.cc
  tasks/requests/deletion_tasks.cc
  tasks/requests/hiccup_tasks.cc
  tasks/requests/request_burst_tasks.cc
  tasks/requests/steady_traffic_tasks.cc
  tasks/requests/stop_tasks.cc
  tasks/requests/waiting_worker_tasks.cc
  tasks/requests/watcher_tasks.cc
  tasks/restore_tasks.cc
  tasks/space_tasks.cc
  tasks/traffic_tasks.cc
  tasks/trim_tasks.cc
  tasks/strict_client.cc
  tasks/task.cc)
target_link_libraries(rubus_sim_tasks PUBLIC rubus_sim_world)

# Replaces operator new; for executables that run scenarios twice.
add_library(rubus_hostile_heap OBJECT world/hostile_heap.cc)
target_link_libraries(rubus_hostile_heap PUBLIC rubus_block_counter)

add_executable(rubus_train commands/train_main.cc)
set_target_properties(rubus_train PROPERTIES OUTPUT_NAME rubus-train)
target_link_libraries(rubus_train PRIVATE rubus_sim_tasks rubus_hostile_heap)

set(commit_source ${CMAKE_CURRENT_BINARY_DIR}/git_commit.cc)
add_custom_target(rubus_sim_find_commit BYPRODUCTS ${commit_source}
  COMMAND ${CMAKE_COMMAND} -DSOURCE=${CMAKE_SOURCE_DIR} -DOUTPUT=${commit_source}
          -DHEADER=sim/commands/build.h -DFUNCTION=rubus::sim::git_commit
          -P ${CMAKE_SOURCE_DIR}/io/git_commit.cmake VERBATIM)
add_library(rubus_sim_commit STATIC ${commit_source})
target_link_libraries(rubus_sim_commit PRIVATE rubus_flags)
add_dependencies(rubus_sim_commit rubus_sim_find_commit)

add_executable(rubus_sim
  commands/sim_main.cc commands/command_line.cc commands/command_run.cc
  commands/command_replay.cc commands/command_diverge.cc commands/command_speed.cc
  commands/command_jepsen.cc commands/command_timeline.cc commands/recording_set.cc commands/help.cc
  commands/failure.cc commands/totals.cc)
# Both run where only Debian's older libstdc++ is installed: in the package, and under QEMU.
if(CMAKE_BUILD_TYPE STREQUAL "Release" AND NOT RUBUS_SANITIZE)
  target_link_options(rubus_sim PRIVATE -static-libgcc -static-libstdc++)
  target_link_options(rubus_train PRIVATE -static-libgcc -static-libstdc++)
endif()
set_target_properties(rubus_sim PROPERTIES OUTPUT_NAME rubus-sim KEEPS_SYMBOLS ON)
target_link_libraries(rubus_sim PRIVATE rubus_sim_tasks rubus_sim_commit rubus_hostile_heap)
