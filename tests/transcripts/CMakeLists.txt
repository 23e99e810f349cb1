# One ctest per recorded conversation and way of playing it; README.md lists the exceptions.
# As io/ does: a static libcrypto brings what it needs itself.
set(OPENSSL_USE_STATIC_LIBS ${RUBUS_STATIC})
find_package(OpenSSL REQUIRED)

add_library(transcript_player STATIC
  nkey_pair.cc transcript.cc transcript_match.cc transcript_player.cc)
target_link_libraries(transcript_player PUBLIC rubus_flags OpenSSL::Crypto)

add_executable(transcript_process_test
  process_stage.cc spawned_server.cc tls_client.cc transcript_process_test.cc)
target_link_libraries(transcript_process_test PRIVATE transcript_player OpenSSL::SSL)

# The stage of the simulator; the configuration language and the jobs are those of the shell.
if(TARGET rubus_io)
  add_executable(transcript_simulator_test shard_stage.cc transcript_simulator_test.cc
                 ../engine/shard_harness.cc)
  target_link_libraries(transcript_simulator_test PRIVATE
    rubus_ensure_abort transcript_player rubus_io rubus_sim_disk)
endif()

find_package(GTest REQUIRED)
add_executable(transcript_match_test transcript_match_test.cc)
target_link_libraries(transcript_match_test PRIVATE transcript_player GTest::gtest_main)
add_test(NAME transcript_match_test COMMAND transcript_match_test)
set_tests_properties(transcript_match_test PROPERTIES LABELS "unit")

# The control is any nats-server at hand; without one its tests are left out.
set(tools $ENV{RUBUS_TOOLS})
if(NOT tools)
  set(tools $ENV{HOME}/.cache/rubus)
endif()
set(control $ENV{NATS_SERVER})
if(NOT control)
  find_program(control_program nats-server PATHS ${tools}/bin /opt/nats/bin NO_DEFAULT_PATH)
  if(control_program)
    set(control ${control_program})
  endif()
endif()
if(NOT control)
  message(STATUS "no nats-server found: conversations are not played on a control")
endif()

set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS README.md)
file(GLOB_RECURSE present RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} CONFIGURE_DEPENDS
     ${CMAKE_CURRENT_SOURCE_DIR}/*.txt)
list(FILTER present EXCLUDE REGEX "^(CMakeLists.txt$|jetstream/)")
file(STRINGS README.md rows REGEX "^\\| [a-z_]+/[a-z0-9_]+\\.txt \\|")
foreach(path IN LISTS present)
  if(NOT rows MATCHES "\\| ${path} \\|")
    list(APPEND rows "| ${path} | process simulator control | |")
  endif()
endforeach()

foreach(row IN LISTS rows)
  string(REGEX MATCH "^\\| ([a-z_]+/[a-z0-9_]+)\\.txt \\| ([a-z ]+) \\|(.*)\\|$" matched "${row}")
  if(NOT matched)
    message(FATAL_ERROR "tests/transcripts/README.md: cannot read the row ${row}")
  endif()
  set(name ${CMAKE_MATCH_1})
  string(STRIP "${CMAKE_MATCH_3}" reason)
  string(REPLACE " " ";" ways "${CMAKE_MATCH_2}")
  list(SORT ways)
  if(NOT ways STREQUAL "control;process;simulator" AND reason STREQUAL "")
    message(FATAL_ERROR "tests/transcripts/README.md: ${name} is not played everywhere: say why")
  endif()
  set(file ${CMAKE_CURRENT_SOURCE_DIR}/${name}.txt)
  if(ways STREQUAL "nowhere")
    if(EXISTS ${file})
      message(FATAL_ERROR "tests/transcripts/README.md says ${name} is played nowhere; remove it")
    endif()
    continue()
  endif()
  if(NOT EXISTS ${file})
    message(FATAL_ERROR "tests/transcripts/README.md lists ${name}, which does not exist")
  endif()
  foreach(way IN LISTS ways)
    if(way STREQUAL "process")
      if(TARGET rubus)
        set(test process:${name})
        add_test(NAME ${test} COMMAND transcript_process_test --server $<TARGET_FILE:rubus> ${file})
        set_tests_properties(${test} PROPERTIES LABELS "transcript;process" TIMEOUT 60)
      endif()
    elseif(way STREQUAL "simulator")
      if(TARGET transcript_simulator_test)
        set(test simulator:${name})
        add_test(NAME ${test} COMMAND transcript_simulator_test ${file})
        set_tests_properties(${test} PROPERTIES LABELS "transcript;sim" TIMEOUT 60)
      endif()
    elseif(way STREQUAL "control")
      if(control)
        set(test control:${name})
        add_test(NAME ${test} COMMAND transcript_process_test --server ${control} ${file})
        set_tests_properties(${test} PROPERTIES LABELS "transcript;control" TIMEOUT 60)
      endif()
    else()
      message(FATAL_ERROR "tests/transcripts/README.md: ${name}: unknown way '${way}'")
    endif()
  endforeach()
endforeach()
# Verdicts on configuration files: config/*.tsv.
find_package(Python3 REQUIRED COMPONENTS Interpreter)
foreach(table test start)
  set(cases ${CMAKE_CURRENT_SOURCE_DIR}/config/config_cases_test.py)
  if(TARGET rubus)
    add_test(NAME process:config/${table}_cases
             COMMAND ${Python3_EXECUTABLE} ${cases} --table ${table} --deviations
                     --server $<TARGET_FILE:rubus>)
    set_tests_properties(process:config/${table}_cases PROPERTIES
                         LABELS "transcript;process" TIMEOUT 120)
  endif()
  if(control)
    add_test(NAME control:config/${table}_cases
             COMMAND ${Python3_EXECUTABLE} ${cases} --table ${table} --server ${control})
    set_tests_properties(control:config/${table}_cases PROPERTIES
                         LABELS "transcript;control" TIMEOUT 120)
  endif()
endforeach()

# These two choose ports without reserving them.
if(TARGET rubus AND control)
  set_tests_properties(process:config/start_cases control:config/start_cases PROPERTIES
                       RESOURCE_LOCK config_ports)
endif()

# Conversations with streams have a text form, a player and a table of their own.
add_subdirectory(jetstream)
