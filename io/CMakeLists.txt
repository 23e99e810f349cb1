# The production shell: configuration, sockets, threads, clocks, files.
#
# rubus_config (configuration grammar and command line) and rubus_io (everything else) are
# libraries for the tests; `rubus` is the server.
set(THREADS_PREFER_PTHREAD_FLAG ON)
find_package(Threads REQUIRED)

# Static archives shrink resident memory, start-up and surprises; Debian ships all of them. The
# server is linked without PIE: relocating OpenSSL's tables would make 300 KiB of pages private.
option(RUBUS_STATIC "link OpenSSL, Boost.JSON, libstdc++ and libgcc statically" ON)
if(RUBUS_STATIC AND NOT RUBUS_SANITIZE)
  set(saved_suffixes ${CMAKE_FIND_LIBRARY_SUFFIXES})
  set(CMAKE_FIND_LIBRARY_SUFFIXES .a .so)
endif()
set(OPENSSL_USE_STATIC_LIBS ${RUBUS_STATIC})
set(Boost_USE_STATIC_LIBS ${RUBUS_STATIC})
find_package(Boost 1.81 CONFIG REQUIRED COMPONENTS json)
find_package(OpenSSL 3.0 REQUIRED)
find_library(sodium_library sodium REQUIRED)
if(saved_suffixes)
  set(CMAKE_FIND_LIBRARY_SUFFIXES ${saved_suffixes})
endif()

# libxcrypt is under the LGPL, like the C library: both are always linked dynamically.
find_library(crypt_shared_library libcrypt.so REQUIRED)

add_subdirectory(config)
add_subdirectory(websocket)

# The dashboard's page, as bytes.
set(dashboard_source ${CMAKE_CURRENT_BINARY_DIR}/dashboard_page.cc)
file(GLOB dashboard_parts CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/monitor/dashboard/*)
add_custom_command(OUTPUT ${dashboard_source}
  COMMAND ${CMAKE_COMMAND} -DOUTPUT=${dashboard_source}
          -P ${CMAKE_CURRENT_SOURCE_DIR}/monitor/dashboard/embed.cmake
  DEPENDS ${dashboard_parts}
  COMMENT "Embedding the dashboard" VERBATIM)
# A library of its own: whatever else a target with a made source holds waits for all that it links.
add_library(rubus_dashboard_page STATIC ${dashboard_source})
target_link_libraries(rubus_dashboard_page PRIVATE rubus_flags)

add_library(rubus_io STATIC
  socket/dialer.cc
  socket/handshake.cc
  socket/handshake_pool.cc
  socket/host_resolver.cc
  socket/listener.cc
  socket/socket_address.cc
  socket/socket_buffers.cc
  socket/tls_context.cc
  socket/trust_store.cc
  socket/tls_stream.cc
  process/config_watch.cc
  process/entropy_source.cc
  process/machine_pace.cc
  process/memory_limit.cc
  process/process_facts.cc
  process/process_files.cc
  process/process_signal.cc
  process/server_identity.cc
  process/server_secrets.cc
  process/start_pages.cc
  process/time_zones.cc
  log/log_queue.cc
  log/log_sink.cc
  log/log_syslog.cc
  disk/data_directory.cc
  disk/disk_files.cc
  disk/disk_threads.cc
  disk/file_system.cc
  disk/folder_listing.cc
  disk/offline_disk.cc
  disk/shard_folder.cc
  disk/stored_logs.cc
  history/history_files.cc
  history/history_writer.cc
  shard/callout_jobs.cc
  shard/closing_sockets.cc
  shard/flight_recorder.cc
  shard/job_pool.cc
  shard/poller.cc
  shard/verified_passwords.cc
  shard/recording_files.cc
  shard/shard_group.cc
  shard/shard_loop.cc
  shard/next_batch.cc
  shard/sibling_links.cc
  shard/socket_reader.cc
  shard/socket_table.cc
  shard/socket_writer.cc
  shard/tls_layer.cc
  shard/sibling_pipe.cc
  shard/refused_sockets.cc
  shard/step_times.cc
  shard/step_watch.cc
  shard/tcp_socket.cc
  shard/websocket_link.cc
  monitor/dashboard.cc
  monitor/monitor_http.cc
  monitor/monitor_session.cc
  client/client_command.cc
  client/command_flags.cc
  client/json_view.cc
  client/server_connection.cc
  client/server_login.cc
  client/server_wire.cc
  client/server_words.cc
  client/stream_api.cc
  client/stream_reader.cc
  client/user_key.cc
  commands/bench_command.cc
  commands/bench_report.cc
  commands/bench_runs.cc
  commands/export_format.cc
  commands/incident_command.cc
  commands/message_commands.cc
  commands/message_text.cc
  commands/mqtt_commands.cc
  commands/stored_stream.cc
  commands/stream_commands.cc
  commands/stream_copy.cc
  commands/stream_export.cc
  commands/stream_redrive.cc
  commands/stream_text.cc
  backup/archive_check.cc
  backup/backup_checksum.cc
  backup/backup_client.cc
  backup/backup_command.cc
  backup/backup_directory.cc
  backup/backup_file.cc
  backup/backup_report.cc
  backup/backup_run.cc
  backup/generation.cc
  backup/job_step.cc
  backup/lineage.cc
  backup/origin_holds.cc
  backup/replacement_check.cc
  backup/restore_command.cc
  backup/restore_run.cc
  backup/retention.cc
  backup/save_order.cc
  backup/spare_copies.cc
  backup/stream_history.cc
  backup/stream_restore.cc
  backup/stream_save.cc
  backup/stream_survey.cc
  doctor/cluster_check.cc
  doctor/config_check.cc
  doctor/disk_probe.cc
  doctor/disk_verdict.cc
  doctor/doctor_command.cc
  doctor/findings.cc
  doctor/machine_check.cc
  doctor/store_survey.cc
  import/import_client.cc
  import/import_command.cc
  import/inventory.cc
  import/peer_exchange.cc
  import/source_files.cc
  import/source_stream.cc
  import/stream_upload.cc
  repair/journal_salvage.cc
  repair/offline_stream.cc
  repair/quorum_recovery.cc
  repair/recover_command.cc
  repair/repair_command.cc
  repair/store_files.cc
  repair/store_repair.cc
  repair/stream_salvage.cc
  repair/stream_tail.cc
  resolver/account_files.cc
  resolver/account_store.cc
  resolver/account_url.cc
  resolver/credential_jobs.cc
  top/top_client.cc
  top/top_command.cc
  top/top_options.cc
  top/top_sample.cc
  top/top_terminal.cc
  top/top_view.cc
  server_process.cc
  server_process_ports.cc
  server_process_signals.cc
  server_process_streams.cc
  transport_ports.cc)
target_compile_definitions(rubus_io PUBLIC
  BOOST_ASIO_NO_DEPRECATED BOOST_ASIO_DISABLE_VISIBILITY
  # Every io_context has one thread and other threads come in through a mutex and an eventfd, so the
  # fence around each handler protects nothing (and the thread sanitizer does not support it).
  BOOST_ASIO_DISABLE_FENCED_BLOCK)
target_link_libraries(rubus_io PUBLIC
  rubus_flags rubus_config rubus_shard rubus_compression rubus_dashboard_page rubus_websocket
  rubus_absl_time Boost::headers Boost::json OpenSSL::SSL OpenSSL::Crypto ${sodium_library}
  ${crypt_shared_library} Threads::Threads)

add_subdirectory(apply)

# Linked into executables, not into the library: tests may choose otherwise.
add_library(rubus_ensure_abort OBJECT process/ensure_abort.cc)
target_link_libraries(rubus_ensure_abort PRIVATE rubus_flags)
# Only the executable links the commit, so a new commit recompiles one line and relinks one file.
set(commit_source ${CMAKE_CURRENT_BINARY_DIR}/git_commit.cc)
add_custom_target(rubus_find_commit BYPRODUCTS ${commit_source}
  COMMAND ${CMAKE_COMMAND} -DSOURCE=${CMAKE_SOURCE_DIR} -DOUTPUT=${commit_source}
          -P ${CMAKE_CURRENT_SOURCE_DIR}/git_commit.cmake
  COMMENT "Reading the Git commit" VERBATIM)
add_library(rubus_commit STATIC ${commit_source})
target_link_libraries(rubus_commit PRIVATE rubus_flags)
add_dependencies(rubus_commit rubus_find_commit)
add_executable(rubus main.cc)
set_target_properties(rubus PROPERTIES KEEPS_SYMBOLS ON)
target_link_libraries(rubus PRIVATE rubus_apply rubus_io rubus_commit rubus_ensure_abort)
if(RUBUS_STATIC AND NOT RUBUS_SANITIZE)
  target_link_options(rubus PRIVATE -static-libgcc -static-libstdc++ -no-pie -Wl,--gc-sections)
endif()
