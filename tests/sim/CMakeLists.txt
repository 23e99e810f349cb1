# Tests of the simulator's own parts, the canaries, and the named scenarios.
find_package(GTest REQUIRED)
find_library(rapidcheck_library rapidcheck REQUIRED)

add_executable(sim_test
  bootstrap_test.cc
  canary_test.cc cluster_model_test.cc cluster_parts_test.cc cluster_world_test.cc
  describe_difference_test.cc disk_world_test.cc naive_subject_test.cc pipe_test.cc
  pubsub_model_test.cc scenario_test.cc scenarios_test.cc server_frames_test.cc
  request_history_test.cc work_knob_test.cc
  heap_meter_test.cc load_test.cc mqtt_model_test.cc stream_model_test.cc stream_world_test.cc)
target_link_libraries(sim_test PRIVATE rubus_sim_tasks rubus_hostile_heap GTest::gtest_main)
target_compile_definitions(sim_test PRIVATE
  RUBUS_SCENARIOS="${CMAKE_SOURCE_DIR}/tests/scenarios")
add_test(NAME sim_test COMMAND sim_test)
set_tests_properties(sim_test PROPERTIES LABELS sim TIMEOUT 120)

add_executable(step_meter_test metered_work.cc step_meter_test.cc)
# The definition keeps the file out of unity groups.
set_source_files_properties(metered_work.cc PROPERTIES COMPILE_DEFINITIONS RUBUS_METERED_WORK
  COMPILE_OPTIONS -fsanitize-coverage=trace-pc SKIP_PRECOMPILE_HEADERS ON)
target_link_libraries(step_meter_test PRIVATE rubus_sim_world rubus_library_counter
                      rubus_hostile_heap GTest::gtest_main)
set_target_properties(step_meter_test PROPERTIES KEEPS_SYMBOLS ON)
add_test(NAME step_meter_test COMMAND step_meter_test)
set_tests_properties(step_meter_test PROPERTIES LABELS sim TIMEOUT 120)

add_executable(sim_prop world_prop.cc)
target_link_libraries(sim_prop PRIVATE rubus_sim_world rubus_hostile_heap GTest::gtest_main
                      ${rapidcheck_library})
add_test(NAME sim_prop COMMAND sim_prop)
set_tests_properties(sim_prop PROPERTIES LABELS sim TIMEOUT 300)

if(TARGET rubus_io)
  add_executable(component_simulation
    components_main.cc raft_component.cc recover_tasks.cc store_component.cc)
  target_link_libraries(component_simulation PRIVATE rubus_raft_world rubus_store_test_support
                        rubus_io rubus_commit rubus_sim_tasks rubus_hostile_heap)
  add_test(NAME raft_simulation COMMAND component_simulation raft 1000)
  add_test(NAME raft_damaged_follower COMMAND component_simulation raft 1 363000194)
  add_test(NAME store_simulation COMMAND component_simulation store 1000)
  add_test(NAME recover_simulation COMMAND component_simulation recover 9)
  # A restart interrupts a compaction, and then the copy of a message is erased.
  foreach(seed 1005821 2006466)
    add_test(NAME store_simulation_${seed} COMMAND component_simulation store 1 ${seed})
    set_tests_properties(store_simulation_${seed} PROPERTIES LABELS sim TIMEOUT 60)
  endforeach()
  set_tests_properties(raft_simulation raft_damaged_follower store_simulation recover_simulation
                       PROPERTIES LABELS sim TIMEOUT 300)
endif()

function(rubus_task_test name word seeds)
  add_test(NAME sim_${name} COMMAND rubus_sim run --tasks ${word} --quick --survey --seeds ${seeds})
  set_tests_properties(sim_${name} PROPERTIES LABELS sim TIMEOUT 300)
endfunction()
rubus_task_test(access_tasks access/ 1..6)
rubus_task_test(aged_tasks aged/ 1..3)
rubus_task_test(copy_tasks copies/ 1..6)
rubus_task_test(durability_tasks durability/ 1..4)
rubus_task_test(feature_tasks features/ 1..8)
rubus_task_test(flush_tasks flushes/ 1..4)
rubus_task_test(leader_tasks leaders/ 1..6)
rubus_task_test(network_tasks networks/ 1..12)
rubus_task_test(detour_beside_another_import networks/two_imports 32..117)
rubus_task_test(operator_tasks operations/ 1..9)
rubus_task_test(crash_after_a_snapshot operations/replace_disk 372000000..372000000)
rubus_task_test(slow_first_election operations/early_requests 10..100)
rubus_task_test(outage_tasks outages/ 1..9)
rubus_task_test(read_tasks reads/ 1..8)
rubus_task_test(restore_tasks restores/ 1..4)
rubus_task_test(setting_tasks settings/ 1..8)
rubus_task_test(traffic_tasks traffic/ 1..2)
rubus_task_test(trim_tasks trims/ 1..4)
rubus_task_test(settings_behind_metadata settings/order_by 15..21)
rubus_task_test(space_tasks space/ 1..2)
rubus_task_test(space_without_index_cache space/mixed_lifetimes 3..6)
rubus_task_test(space_with_absent_follower space/whole_store_ring 364000003..364000003)
rubus_task_test(compaction_of_a_full_append_only_disk space/packed_ 3..3)
rubus_task_test(memory_of_scattered_reads memory/fair_to_live_devices 378000001..378000001)
rubus_task_test(memory_of_a_snapshot memory/mqtt_sessions 363000000..363000000)
rubus_task_test(restart_with_pinned_last_message reads/one_moment 365000005..365000005)
rubus_task_test(removal_from_a_counted_span reads/one_moment 373000001..373000001)
rubus_task_test(termination_during_checkpoint restores/account 365000079..365000079)
rubus_task_test(commit_beside_snapshot leaders/planned 366000062..366000066)
rubus_task_test(deposed_leader leaders/deposed 7..30)
foreach(task sensors full_bucket full_follower old_keys dead_letters watchers waiting_copies
             unacknowledged many_consumers configurations ttls mqtt_sessions lowered_limit
             estimates absent_replica fair_to_small_users fair_to_live_devices busy_ring
             busy_bucket thin_survivor lost_sequence)
  rubus_task_test(memory_${task} memory/${task} 1..2)
endforeach()

# A fixed range of seeds, so that a failure here is a failure everywhere.
add_test(NAME sim_seeds COMMAND rubus_sim run --seeds 1..3000)
set_tests_properties(sim_seeds PROPERTIES LABELS sim TIMEOUT 300)
add_test(NAME sim_cluster_seeds COMMAND rubus_sim run --clusters --seeds 1000..1150)
set_tests_properties(sim_cluster_seeds PROPERTIES LABELS sim TIMEOUT 300)
add_test(NAME sim_stream_seeds COMMAND rubus_sim run --streams --seeds 1000..1080)
set_tests_properties(sim_stream_seeds PROPERTIES LABELS sim TIMEOUT 300)
add_test(NAME sim_cluster_stream_seeds
         COMMAND rubus_sim run --streams --nodes 3 --seeds 1000..1080)
set_tests_properties(sim_cluster_stream_seeds PROPERTIES LABELS sim TIMEOUT 300)
add_test(NAME sim_lifetime_seeds COMMAND rubus_sim run --lifetimes --seeds 1..30)
add_test(NAME sim_upgrade_seeds COMMAND rubus_sim run --lifetimes --nodes 3 --quick --seeds 1..12)
add_test(NAME sim_copy_seeds COMMAND rubus_sim run --copies --quick --seeds 1..10)
add_test(NAME sim_mqtt_seeds COMMAND rubus_sim run --mqtt --quick --seeds 1..10)
set_tests_properties(sim_lifetime_seeds sim_upgrade_seeds sim_copy_seeds sim_mqtt_seeds
                     PROPERTIES LABELS sim TIMEOUT 300)
# A random scenario that has found a fault.
function(rubus_seed_test name seed)
  add_test(NAME sim_${name} COMMAND rubus_sim run ${ARGN} --quick --seed ${seed})
  set_tests_properties(sim_${name} PROPERTIES LABELS sim TIMEOUT 300)
endfunction()
rubus_seed_test(session_freed_in_slices 373004450)
rubus_seed_test(mqtt_start_in_outage 363000015 --mqtt)
rubus_seed_test(mqtt_backfill_after_election 366000128 --mqtt)
rubus_seed_test(mqtt_subscribe_before_adoption 366000323 --mqtt)
rubus_seed_test(mqtt_subscribe_after_missed 375000031 --mqtt)
rubus_seed_test(mqtt_unstored_value_is_lost 375000093 --mqtt)
rubus_seed_test(mqtt_will_after_a_pause 380000717 --mqtt)
rubus_seed_test(two_snapshots_in_one_step 376000189 --streams --nodes 3)
rubus_seed_test(request_after_reopening 376000269 --streams --nodes 3)
rubus_seed_test(stop_with_retiring_subscriptions 522 --clusters)
rubus_seed_test(queue_member_reuses_a_sid 381000336 --clusters)
rubus_seed_test(queue_member_keeps_its_sid 413000358 --clusters)
rubus_seed_test(mqtt_value_before_first_subscribe 413000354 --mqtt)
rubus_seed_test(mqtt_backfill_behind_first_subscribe 414000219 --mqtt)
rubus_seed_test(slow_disk_keeps_its_leader 4 slow-sd-card)
rubus_seed_test(restart_during_adoption 364000089 --streams --nodes 3)
rubus_seed_test(create_before_adoption 365000549 --streams --nodes 3)
rubus_seed_test(outage_during_adoption 377001069 --streams --nodes 3)
rubus_seed_test(deleted_during_outage 382000749 --streams --nodes 3)
rubus_seed_test(compaction_near_the_margin 381000002 --tasks space/tiny)
rubus_seed_test(mqtt_refusals_in_a_row 380001909 --mqtt)
rubus_seed_test(close_inside_a_payload 383002222)
rubus_seed_test(close_frees_a_connection_slot 432001885)
rubus_seed_test(mqtt_last_registered_leaves 384000297 --mqtt)
rubus_seed_test(half_closed_route 365000591 --streams --nodes 3)
rubus_seed_test(publish_after_deletion 367000669 --streams --nodes 3)
rubus_seed_test(request_during_deletion 365000404 --streams --nodes 3)
rubus_seed_test(reordered_around_deletion 365000793 --streams)
rubus_seed_test(deletion_overtakes_a_publish 365000406 --streams)
rubus_seed_test(progress_after_the_deadline 424000160 --streams)
rubus_seed_test(pull_expires_on_a_hung_disk 380004074 --streams)
rubus_seed_test(publish_as_the_store_reopens 292 --streams)
rubus_seed_test(small_store_on_a_slow_disk 366000341 --mqtt)
rubus_seed_test(floods_on_a_slow_cpu 367000030 --load)
# A core flood towards a throttled server must not close the route.
add_test(NAME sim_route_backlog COMMAND rubus_sim run --load --quick --seeds 24..24)
set_tests_properties(sim_route_backlog PROPERTIES LABELS sim TIMEOUT 300)
add_test(NAME sim_load_seeds COMMAND rubus_sim run --load --quick --seeds 1..6)
set_tests_properties(sim_load_seeds PROPERTIES LABELS sim TIMEOUT 300)
find_package(Python3 REQUIRED COMPONENTS Interpreter)
add_test(NAME sim_command_line COMMAND ${Python3_EXECUTABLE}
         ${CMAKE_CURRENT_SOURCE_DIR}/command_line_test.py $<TARGET_FILE:rubus_sim>)
set_tests_properties(sim_command_line PROPERTIES LABELS sim TIMEOUT 120)
if(TARGET component_simulation)
  add_test(NAME sim_kinds COMMAND ${Python3_EXECUTABLE}
           ${CMAKE_CURRENT_SOURCE_DIR}/seeds_test.py ${CMAKE_BINARY_DIR})
  set_tests_properties(sim_kinds PROPERTIES LABELS sim TIMEOUT 120)
endif()
add_test(NAME sim_jepsen COMMAND rubus_sim jepsen --seconds 30 --rate 50 --quick)
set_tests_properties(sim_jepsen PROPERTIES LABELS sim TIMEOUT 300)
