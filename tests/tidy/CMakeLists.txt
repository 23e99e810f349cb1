# The rules that a machine can hold the tree to, and the proof that they catch what they say.
# Only in plain builds: sanitizers and coverage change what the archives hold.
if(RUBUS_SANITIZE OR RUBUS_COVERAGE)
  return()
endif()
find_package(Python3 REQUIRED COMPONENTS Interpreter)

set(archives "")
foreach(target rubus_base rubus_seam rubus_raft rubus_engine rubus_compression rubus_store
        rubus_shard)
  if(TARGET ${target})
    get_target_property(kind ${target} TYPE)
    if(kind STREQUAL "STATIC_LIBRARY")
      list(APPEND archives --archive $<TARGET_FILE:${target}>)
    endif()
  endif()
endforeach()
# With no archive at all the test fails: --need-archives says that purity must be checked.
add_test(NAME tidy
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/tidy.py --need-archives
                 ${archives})
add_test(NAME planted_sins
         COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/planted_sins_test.py)
set_tests_properties(tidy planted_sins PROPERTIES LABELS tidy TIMEOUT 600)
add_test(NAME lint COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/lint.py
                           --build ${CMAKE_BINARY_DIR})
add_test(NAME lint_test COMMAND ${Python3_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/lint_test.py)
set_tests_properties(lint lint_test PROPERTIES LABELS tidy TIMEOUT 1800)

# Each header stands alone: x.cc includes x.h first (headers_alone.py sees to it), and what has no
# such file is compiled by itself here. The nightly workflow builds the target headers_alone.
file(GLOB_RECURSE headers RELATIVE ${CMAKE_SOURCE_DIR} CONFIGURE_DEPENDS
     ${CMAKE_SOURCE_DIR}/engine/*.h ${CMAKE_SOURCE_DIR}/storage/*.h ${CMAKE_SOURCE_DIR}/io/*.h
     ${CMAKE_SOURCE_DIR}/sim/*.h ${CMAKE_SOURCE_DIR}/tests/*.h ${CMAKE_SOURCE_DIR}/bench/*.h
     ${CMAKE_SOURCE_DIR}/fuzz/*.h)
# Those of the client in C need a package that the tests install when they run.
list(FILTER headers EXCLUDE REGEX "^tests/interop/")
foreach(header IN LISTS headers)
  string(REGEX REPLACE "h$" "cc" source ${header})
  if(NOT EXISTS ${CMAKE_SOURCE_DIR}/${source})
    file(CONFIGURE OUTPUT ${source} CONTENT "#include \"${header}\"\n")
    string(REGEX MATCH "^(io|tests)" kind ${header})
    list(APPEND sources_${kind} ${CMAKE_CURRENT_BINARY_DIR}/${source})
  endif()
endforeach()
# By what they include, so that each takes the smallest set of precompiled headers that helps it.
if(TARGET rubus_io)
  find_package(GTest REQUIRED)
  set(linked_ rubus_engine)
  set(linked_io rubus_io)
  set(linked_tests rubus_engine GTest::gtest)
  add_custom_target(headers_alone)
  foreach(kind IN ITEMS "" io tests)
    add_library(headers_alone_${kind} OBJECT EXCLUDE_FROM_ALL ${sources_${kind}})
    add_dependencies(headers_alone headers_alone_${kind})
    target_link_libraries(headers_alone_${kind} PRIVATE ${linked_${kind}})
  endforeach()
endif()
