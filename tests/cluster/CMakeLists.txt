# Clusters of real processes: Rubus alone, nats-server alone (the control, what it does not pass is
# no requirement), and both together, each in the place of the seed once.

find_program(RUBUS_NATS_SERVER nats-server
             HINTS $ENV{RUBUS_TOOLS}/bin $ENV{HOME}/.cache/rubus/bin /opt/nats/bin)

function(add_cluster_tests prefix label servers)
  foreach(part traffic membership failure options netns)
    add_test(NAME ${prefix}_${part}
             COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/${part}_test.py --servers ${servers}
                     ${ARGN})
    set_tests_properties(${prefix}_${part} PROPERTIES
      LABELS "${label}" TIMEOUT 240 FIXTURES_REQUIRED interop_tools)
  endforeach()
endfunction()

# Official clients on three servers; they come from the interoperability set-up.
function(add_mixed_test name label servers)
  add_test(NAME ${name} COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/mixed_test.py
                                --servers ${servers} ${ARGN})
  set_tests_properties(${name} PROPERTIES
    LABELS "${label}" TIMEOUT 180 FIXTURES_REQUIRED interop_tools)
endfunction()

if(TARGET rubus)
  add_mixed_test(cluster_clients cluster $<TARGET_FILE:rubus>)
  add_mixed_test(cluster_clients_2_shards cluster $<TARGET_FILE:rubus> --shards 2)
  if(RUBUS_NATS_SERVER)
    add_mixed_test(cluster_clients_mixed cluster
                   ${RUBUS_NATS_SERVER},$<TARGET_FILE:rubus>,${RUBUS_NATS_SERVER})
  endif()
endif()
if(RUBUS_NATS_SERVER)
  add_mixed_test(control_cluster_clients control ${RUBUS_NATS_SERVER})
endif()

# Streams that three servers keep.
function(add_stream_test name part)
  add_test(NAME ${name} COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/${part}_test.py
                                --servers $<TARGET_FILE:rubus> ${ARGN})
  set_tests_properties(${name} PROPERTIES
    LABELS cluster TIMEOUT 300)
endfunction()
if(TARGET rubus)
  add_stream_test(cluster_streams streams)
  add_stream_test(cluster_streams_trouble streams_trouble)
  add_stream_test(cluster_leader_change leader_change)
  add_stream_test(cluster_leader_change_2_shards leader_change --shards 2 -k account -k election)
  add_stream_test(cluster_interest interest)
  add_stream_test(cluster_interest_2_shards interest --shards 2 -k paced -k observer -k imported)
  add_stream_test(cluster_waiting_stream waiting_stream)
  add_stream_test(cluster_stopping stopping)
  add_stream_test(cluster_healing healing)
  add_stream_test(cluster_limits_and_health limits_and_health)
  add_stream_test(cluster_mirrors mirrors)
  if(RUBUS_NATS_SERVER)
    add_test(NAME control_cluster_interest COMMAND python3
             ${CMAKE_CURRENT_SOURCE_DIR}/interest_test.py Interest --servers ${RUBUS_NATS_SERVER})
    set_tests_properties(control_cluster_interest PROPERTIES LABELS control TIMEOUT 300)
    add_test(NAME cluster_mirrors_to_nats COMMAND python3 mirrors_test.py Domains
             --servers $<TARGET_FILE:rubus>,${RUBUS_NATS_SERVER})
    add_test(NAME cluster_mirrors_from_nats COMMAND python3 mirrors_test.py Domains
             --servers ${RUBUS_NATS_SERVER},$<TARGET_FILE:rubus>)
    set_tests_properties(cluster_mirrors_to_nats cluster_mirrors_from_nats PROPERTIES
      LABELS cluster TIMEOUT 300
      WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR})
  endif()
  add_stream_test(cluster_placement placement)
  add_stream_test(cluster_settings settings)
  add_stream_test(cluster_consumer_settings consumer_settings)
  add_stream_test(cluster_dead_letters dead_letters)
  add_stream_test(cluster_workers workers)
  set_tests_properties(cluster_consumer_settings cluster_dead_letters cluster_workers PROPERTIES
    FIXTURES_REQUIRED interop_tools)
  add_stream_test(cluster_accounts accounts)
  add_stream_test(cluster_accounts_2_shards accounts --shards 2 ReloadedLimits Messages
                  -k limit -k pong -k consumes -k puts -k trace -k abandoned)
  add_stream_test(cluster_back_pressure back_pressure)
  add_stream_test(cluster_replica_memory replica_memory)
  add_stream_test(cluster_large_state large_state)
  add_stream_test(cluster_full_disk full_disk)
  set_tests_properties(cluster_full_disk PROPERTIES SKIP_RETURN_CODE 77)
  add_stream_test(cluster_registers registers)
  add_stream_test(cluster_stream_clients stream_clients)
  set_tests_properties(cluster_registers cluster_stream_clients PROPERTIES
    FIXTURES_REQUIRED interop_tools)
  # Random work and faults, for as long as RUBUS_SECONDS says: by hand, and for nights.
  add_custom_target(upheaval COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/upheaval_test.py
                                     --servers $<TARGET_FILE:rubus> USES_TERMINAL)
  # 77: this machine has no root, no FUSE or no loop devices.
  add_stream_test(cluster_power power)
  set_tests_properties(cluster_power PROPERTIES SKIP_RETURN_CODE 77)
  add_custom_target(power_cuts COMMAND ${CMAKE_COMMAND} -E env RUBUS_POWERED=5 python3
                                       ${CMAKE_CURRENT_SOURCE_DIR}/power_test.py
                                       --servers $<TARGET_FILE:rubus> SeveralServers USES_TERMINAL)
endif()

# What is said of them; the `nats` tool comes from the interoperability set-up.
function(add_operators_test name label server)
  add_test(NAME ${name} COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/operators_test.py
                                --servers ${server})
  set_tests_properties(${name} PROPERTIES
    LABELS ${label} TIMEOUT 300 FIXTURES_REQUIRED interop_tools)
endfunction()
if(TARGET rubus)
  add_operators_test(cluster_operators cluster $<TARGET_FILE:rubus>)
endif()
if(RUBUS_NATS_SERVER)
  add_operators_test(control_cluster_operators control ${RUBUS_NATS_SERVER})
endif()

if(TARGET rubus)
  add_cluster_tests(cluster cluster $<TARGET_FILE:rubus>)
  add_cluster_tests(cluster_2_shards cluster $<TARGET_FILE:rubus> --shards 2)
  if(RUBUS_NATS_SERVER)
    add_cluster_tests(cluster_rubus_first cluster $<TARGET_FILE:rubus>,${RUBUS_NATS_SERVER})
    add_cluster_tests(cluster_nats_first cluster ${RUBUS_NATS_SERVER},$<TARGET_FILE:rubus>)
  endif()
endif()
if(RUBUS_NATS_SERVER)
  add_cluster_tests(control_cluster control ${RUBUS_NATS_SERVER})
endif()
