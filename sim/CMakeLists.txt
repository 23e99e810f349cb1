# The simulator: a world in one thread around the same DurableShard that production runs.
# Must not link io, Boost or threads. RapidCheck is used by the tests' generators alone.
add_library(rubus_sim_disk STATIC disk/sim_disk.cc)
target_link_libraries(rubus_sim_disk PUBLIC rubus_base PRIVATE rubus_compression)

add_library(rubus_sim_world STATIC
  check/cluster_check.cc
  check/delivery_check.cc
  check/exact_check.cc
  check/json_form.cc
  check/lifetime_check.cc
  check/overheard.cc
  check/stream_check.cc
  check/stream_set_check.cc
  client/connect_urls.cc
  client/server_frames.cc
  client/speech.cc
  client/stream_words.cc
  model/calm.cc
  model/cluster_model.cc
  model/consumer_model.cc
  model/naive_subject.cc
  model/permission_model.cc
  model/pubsub_model.cc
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
  scenario/lifetime_swarm.cc
  scenario/load_swarm.cc
  scenario/scenario_reader.cc
  scenario/scenario_writer.cc
  scenario/shrink.cc
  scenario/stand_ins.cc
  scenario/stream_swarm.cc
  scenario/swarm.cc
  scenario/workload.cc
  world/canary.cc
  world/clients.cc
  world/cpu_quota.cc
  world/damage.cc
  world/ensure_throw.cc
  world/errands.cc
  world/faults.cc
  world/load_client.cc
  world/load_connection.cc
  world/node.cc
  world/node_options.cc
  world/replicas.cc
  world/shard_shell.cc
  world/stage.cc
  world/storage_faults.cc
  world/stream_users.cc
  world/trace.cc
  world/workloads.cc
  world/world.cc
  commands/describe_difference.cc
  commands/replay.cc)
target_link_libraries(rubus_sim_world PUBLIC rubus_flags rubus_shard rubus_sim_disk)

# Replaces operator new; for executables that run scenarios twice.
add_library(rubus_hostile_heap OBJECT world/hostile_heap.cc)
target_link_libraries(rubus_hostile_heap PUBLIC rubus_flags)

find_package(Git QUIET)
set(RUBUS_GIT_HASH "unknown")
if(GIT_FOUND)
  execute_process(COMMAND ${GIT_EXECUTABLE} rev-parse --short=12 HEAD
                  WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} OUTPUT_VARIABLE RUBUS_GIT_HASH
                  OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
endif()

add_executable(rubus_sim
  commands/sim_main.cc commands/command_line.cc commands/command_run.cc
  commands/command_replay.cc commands/command_diverge.cc commands/command_speed.cc
  commands/command_jepsen.cc commands/help.cc
  commands/failure.cc commands/totals.cc)
# The Debian package ships it, and depends on no particular libstdc++.
if(CMAKE_BUILD_TYPE STREQUAL "Release" AND NOT RUBUS_SANITIZE)
  target_link_options(rubus_sim PRIVATE -static-libgcc -static-libstdc++)
endif()
set_target_properties(rubus_sim PROPERTIES OUTPUT_NAME rubus-sim)
target_compile_definitions(rubus_sim PRIVATE RUBUS_GIT_HASH="${RUBUS_GIT_HASH}")
target_link_libraries(rubus_sim PRIVATE rubus_sim_world rubus_hostile_heap)
