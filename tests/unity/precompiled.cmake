# Parsing the standard library, Abseil, Asio and GoogleTest anew for each file was most of the
# build. Own headers are in none of the sets, so that a change rebuilds only what includes it.
# Each header still includes what it uses: tests/tidy checks that.
set(precompiled_std
  <algorithm> <array> <cstdint> <cstring> <deque> <functional> <limits> <map> <memory> <optional>
  <span> <string> <string_view> <tuple> <type_traits> <utility> <variant> <vector>
  <absl/container/btree_map.h> <absl/container/btree_set.h> <absl/container/flat_hash_map.h>
  <absl/container/flat_hash_set.h>)
set(precompiled_asio ${precompiled_std}
  <boost/asio/io_context.hpp> <boost/asio/ip/tcp.hpp> <boost/asio/post.hpp>
  <boost/asio/steady_timer.hpp>)
set(precompiled_test ${precompiled_std} <gtest/gtest.h>)
set(precompiled_unit ${precompiled_test})
file(CONFIGURE OUTPUT precompiled.cc CONTENT "")

function(rubus_precompile_for_gcc targets)  # each target takes the set that fits it
  foreach(target IN LISTS targets)
    get_target_property(linked ${target} LINK_LIBRARIES)
    # With what such targets define: otherwise the compiler would not take the set.
    set(set std)
    set(definitions "")
    if(linked MATCHES "Boost::headers|rubus_io")
      set(set asio)
      set(definitions $<TARGET_PROPERTY:rubus_io,INTERFACE_COMPILE_DEFINITIONS>)
    elseif(linked MATCHES "GTest::|test_support")
      set(set test)
      set(definitions GTEST_HAS_PTHREAD=1)
      # Optimising a unit test takes longer than running it, unless it drives a simulation.
      if(target MATCHES "_test$" AND NOT linked MATCHES "_world|_tasks|store_test_support|bench")
        set(set unit)
      endif()
    endif()
    if(NOT TARGET precompiled_${set})
      add_library(precompiled_${set} OBJECT ${CMAKE_BINARY_DIR}/precompiled.cc)
      target_link_libraries(precompiled_${set} PRIVATE rubus_flags)
      target_compile_definitions(precompiled_${set} PRIVATE ${definitions})
      target_precompile_headers(precompiled_${set} PRIVATE ${precompiled_${set}})
      set_target_properties(precompiled_${set} PROPERTIES
        CXX_COMPILER_LAUNCHER ${CMAKE_SOURCE_DIR}/tests/unity/precompile.sh)
    endif()
    target_precompile_headers(${target} REUSE_FROM precompiled_${set})
    # Optimising instrumented code is slow, so only the engine, store and simulator get it.
    if(set STREQUAL "unit" OR (RUBUS_SANITIZE AND NOT set STREQUAL "std"))
      target_compile_options(precompiled_${set} PRIVATE -O0)
      target_compile_options(${target} PRIVATE -O0)
    endif()
  endforeach()
endfunction()

# CMake's own support would write the clone's path into the result, so that ccache could share
# nothing between clones. Here no input or output of the compiler lies in the clone.
function(rubus_precompile_for_clang targets)
  set(header ${CMAKE_BINARY_DIR}/precompiled.pch)
  string(TOUPPER ${CMAKE_BUILD_TYPE} type)
  separate_arguments(flags UNIX_COMMAND "${CMAKE_CXX_FLAGS} ${CMAKE_CXX_FLAGS_${type}}")
  list(TRANSFORM precompiled_std REPLACE "<(.*)>" "--include=\\1" OUTPUT_VARIABLE includes)
  get_target_property(definitions rubus_flags INTERFACE_COMPILE_DEFINITIONS)
  list(TRANSFORM definitions PREPEND -D)
  get_target_property(options rubus_flags INTERFACE_COMPILE_OPTIONS)
  list(FILTER options INCLUDE REGEX "^-([fO]|Wno-cpp)")
  # An upgraded system header keeps its package's old time, and Clang then rejects the result.
  file(GLOB installed_packages /var/lib/dpkg/status)
  add_custom_command(OUTPUT ${header} DEPFILE ${header}.d WORKING_DIRECTORY /
    DEPENDS ${installed_packages}
    COMMAND ${CMAKE_CXX_COMPILER} -std=c++23 ${flags} ${options} ${definitions} ${includes}
            -fpch-instantiate-templates -MD -MT ${header} -MF ${header}.d
            -x c++-header /dev/null -o - > ${header}
    COMMENT "Precompiling the standard headers" VERBATIM)
  add_custom_target(precompiled_std DEPENDS ${header})
  foreach(target IN LISTS targets)
    add_dependencies(${target} precompiled_std)
    target_compile_options(${target} PRIVATE "SHELL:-include-pch ${header}")
  endforeach()
endfunction()

rubus_compiled_targets(${CMAKE_SOURCE_DIR} compiled)
list(FILTER compiled EXCLUDE REGEX "_files$")
# A precompiled header holds the optimisation flags with which it was made.
list(REMOVE_ITEM compiled ${profiled_targets})
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  rubus_precompile_for_gcc("${compiled}")
elseif(RUBUS_FUZZ)
  rubus_precompile_for_clang("${compiled}")
endif()
