# Rubus: options, compile flags, rules of the purity targets, subdirectories. No broker logic.
#
# What the folders hold: engine/ and storage/ are pure (no clock, no I/O, no thread), io/ and sim/
# are the two shells that drive them, tests/ fuzz/ bench/ look on. Who may include whom is checked
# by tests/tidy, not here: on Debian every header sits in /usr/include, so link rules alone prove
# nothing about purity.
cmake_minimum_required(VERSION 4.4)
file(STRINGS io/version.h own_version REGEX "own_version\\[\\]")
string(REGEX MATCH "[0-9]+\\.[0-9]+\\.[0-9]+" own_version "${own_version}")
project(rubus VERSION ${own_version} LANGUAGES C CXX
        DESCRIPTION "A NATS-compatible message broker on a deterministic engine")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS io/version.h)

# The cross compiler is one release behind (ADR 186).
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU" AND CMAKE_CXX_COMPILER_VERSION VERSION_LESS 16
   AND NOT CMAKE_CROSSCOMPILING)
  message(FATAL_ERROR "Rubus needs GCC 16, which ./dev installs; then configure with --fresh")
endif()

set(CMAKE_CXX_STANDARD 23)
set(CMAKE_CXX_SCAN_FOR_MODULES OFF)  # there are none, and scanning would defeat ccache
set(CMAKE_CXX_STANDARD_REQUIRED ON)
set(CMAKE_CXX_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})
set_property(GLOBAL PROPERTY USE_FOLDERS ON)

if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "how to build" FORCE)
endif()

# ---- options ------------------------------------------------------------------------------------
set(RUBUS_SANITIZE "" CACHE STRING "sanitizers for every target, e.g. address,undefined")
set(RUBUS_EXTRA_FLAGS "" CACHE STRING "more compile and link flags for every target")
option(RUBUS_FUZZ "build the libFuzzer targets (clang only)" OFF)
option(RUBUS_IO "build the production shell (needs Boost and OpenSSL)" ON)
option(RUBUS_CONSOLE "bundle the console (needs the npm registry once)" ON)
option(RUBUS_TESTS "build the tests (needs GoogleTest and RapidCheck)" ON)
option(RUBUS_BENCH "build the benchmarks (needs Google Benchmark)" ON)
option(RUBUS_COVERAGE "instrument for gcov" OFF)
option(RUBUS_METERED "count the basic blocks of engine/ and storage/, for rubus-sim --metered" OFF)
set(RUBUS_PROFILE "" CACHE STRING "generate or use a branch profile of engine/ and storage/")
option(RUBUS_LTO "link-time optimisation" OFF)
option(RUBUS_UNITY "compile the sources of a folder together, which is faster" ON)
option(RUBUS_UNITY_LARGE "with 3 GiB of memory per core, compile several folders together" OFF)
option(RUBUS_UNITY_EDITS "compile recently edited sources outside their unity group" OFF)
option(RUBUS_FUZZ_TESTS "register a short run of each libFuzzer target as a test" OFF)
option(RUBUS_TEST_SYMBOLS "keep symbols in the dev build's test programs, for a debugger" OFF)

# One cache for all clones of the tree, however the build is started: paths are relative to the
# clone. The sloppiness is what ccache asks for before it keeps precompiled headers; nothing here
# puts the time of a build into a file.
find_program(RUBUS_CCACHE ccache)
if(RUBUS_CCACHE AND NOT CMAKE_CXX_COMPILER_LAUNCHER)
  set(CMAKE_CXX_COMPILER_LAUNCHER env CCACHE_BASEDIR=${CMAKE_SOURCE_DIR} CCACHE_NOHASHDIR=1
      CCACHE_SLOPPINESS=pch_defines,time_macros,include_file_mtime,include_file_ctime
      CCACHE_PCH_EXTSUM=1 ${RUBUS_CCACHE})
  set(CMAKE_C_COMPILER_LAUNCHER ${CMAKE_CXX_COMPILER_LAUNCHER})
endif()

# A quick linker for what is linked often and shipped never.
find_program(RUBUS_MOLD mold)
if(RUBUS_MOLD AND (RUBUS_FUZZ OR
                   (CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo" AND NOT RUBUS_SANITIZE)))
  add_link_options(-fuse-ld=mold)
  # Symbols and line tables are three quarters of each of ninety test programs, and most of the
  # time to link them. A target with the property KEEPS_SYMBOLS keeps both.
  if(NOT RUBUS_FUZZ AND NOT RUBUS_TEST_SYMBOLS)
    add_link_options("$<$<NOT:$<BOOL:$<TARGET_PROPERTY:KEEPS_SYMBOLS>>>:LINKER:--strip-all>")
  endif()
endif()

if(RUBUS_LTO)
  include(CheckIPOSupported)
  check_ipo_supported(LANGUAGES CXX)
  set(CMAKE_INTERPROCEDURAL_OPTIMIZATION ON)
endif()

# -O2 and not -O3, no -march=native: the same source must give the same decisions on every machine,
# and the binary must run on any x86-64 or aarch64 of its distribution. NDEBUG stays set in release;
# ensure() does not look at it.
set(CMAKE_CXX_FLAGS_RELEASE "-O2 -DNDEBUG -fno-plt")
# GCC limits the growth of a unit by inlining. In large unity groups it reached that limit before
# it had inlined even string_view::starts_with.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  string(APPEND CMAKE_CXX_FLAGS_RELEASE " --param=inline-unit-growth=100")
endif()
set(CMAKE_C_FLAGS_RELEASE "-O2 -DNDEBUG -fno-plt")
# -g1: functions and lines for backtraces; full debug information costs a quarter of the build time.
set(CMAKE_CXX_FLAGS_RELWITHDEBINFO "-O1 -g1")
set(CMAKE_CXX_FLAGS_DEBUG "-O0 -g")

# ---- flags --------------------------------------------------------------------------------------
# Every target links rubus_flags. -fsigned-char and -ffp-contract=off make x86-64 and aarch64 agree.
add_library(rubus_flags INTERFACE)
target_include_directories(rubus_flags INTERFACE ${CMAKE_SOURCE_DIR})
target_compile_options(rubus_flags INTERFACE
  -Wall -Wextra -Wconversion -Wshadow -Wswitch-enum -Werror
  $<$<COMPILE_LANGUAGE:CXX>:-Wold-style-cast>
  -Wno-cpp  # Debian 12's Abseil includes <ciso646>, which has a #warning
  -fsigned-char -ffp-contract=off -fno-strict-aliasing)
target_compile_definitions(rubus_flags INTERFACE _GLIBCXX_ASSERTIONS)
# These depend on the optimiser and differ between releases of g++; newer ones accuse the standard
# library's own headers (optional in g++ 14). The sanitizers judge the same faults without error.
if(CMAKE_CXX_COMPILER_ID STREQUAL "GNU")
  set(unreliable array-bounds stringop-overflow stringop-overread restrict nonnull
                 free-nonheap-object)
  if(CMAKE_CXX_COMPILER_VERSION VERSION_GREATER_EQUAL 13)
    list(APPEND unreliable dangling-reference)
  endif()
  # Developers still see them. Users, who build the release, can do nothing about them.
  if(CMAKE_BUILD_TYPE STREQUAL "Release")
    list(TRANSFORM unreliable PREPEND -Wno-)
  else()
    list(TRANSFORM unreliable PREPEND -Wno-error=)
  endif()
  target_compile_options(rubus_flags INTERFACE -Wno-maybe-uninitialized ${unreliable})
endif()

if(RUBUS_SANITIZE)
  set(sanitize -fsanitize=${RUBUS_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  target_compile_options(rubus_flags INTERFACE ${sanitize})
  # Abseil's hash tables get another shape under the address sanitizer, and the packaged library,
  # which is built without, would not fit them (Debian 13).
  target_compile_definitions(rubus_flags INTERFACE NDEBUG_SANITIZER)
  target_link_options(rubus_flags INTERFACE ${sanitize})
endif()
if(RUBUS_COVERAGE)
  target_compile_options(rubus_flags INTERFACE --coverage -fprofile-update=atomic)
  target_link_options(rubus_flags INTERFACE --coverage)
endif()
if(RUBUS_EXTRA_FLAGS)
  separate_arguments(extra_flags UNIX_COMMAND "${RUBUS_EXTRA_FLAGS}")
  target_compile_options(rubus_flags INTERFACE ${extra_flags})
  target_link_options(rubus_flags INTERFACE ${extra_flags})
endif()

if(RUBUS_FUZZ)
  # Coverage of the standard library and Abseil would cost time and guide the fuzzer nowhere. The
  # path is relative, so that ccache sees the same command in every clone.
  set(untraced _ZSt _ZNSt _ZNKSt _ZN9__gnu_cxx _ZNK9__gnu_cxx _ZN4absl _ZNK4absl)
  list(JOIN untraced "*\nfun:" untraced)
  file(CONFIGURE OUTPUT untraced.txt CONTENT "fun:${untraced}*\n")
  target_compile_options(rubus_flags INTERFACE
    $<$<COMPILE_LANGUAGE:CXX>:-fsanitize-coverage-ignorelist=untraced.txt>)
endif()

# ---- folders -----------------------------------------------------------------------------------
if(RUBUS_TESTS)
  enable_testing()
endif()

set(folders engine storage)
if(RUBUS_IO)
  list(APPEND folders io)
endif()
list(APPEND folders sim)
if(RUBUS_TESTS)
  list(APPEND folders tests)
endif()
# fuzz/ decides by RUBUS_FUZZ what it builds: libFuzzer binaries, or only the corpus replay.
list(APPEND folders fuzz)
if(RUBUS_BENCH)
  list(APPEND folders bench)
endif()
foreach(folder IN LISTS folders)
  if(EXISTS ${CMAKE_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()

# ---- profiles (ADR 159) -------------------------------------------------------------------------
set(profiled_targets "")
if(RUBUS_PROFILE)
  set(profiled_targets rubus_base rubus_raft rubus_engine rubus_store rubus_shard)
  if(RUBUS_PROFILE STREQUAL "generate")
    # Branches only: value profiles record the alignment of addresses, which differs between runs.
    set(profile_flags -fprofile-arcs -fprofile-update=single)
    target_link_options(rubus_base INTERFACE -fprofile-arcs)
  elseif(RUBUS_PROFILE STREQUAL "use")
    # Code that the training does not reach is optimised as usual.
    set(profile_flags -fprofile-use -fprofile-partial-training -Wno-missing-profile
                      -fno-profile-values -fno-vpt -fno-profile-reorder-functions)
    target_link_options(rubus_base INTERFACE --param=hot-bb-count-ws-permille=999)
  else()
    message(FATAL_ERROR "RUBUS_PROFILE is 'generate' or 'use', not '${RUBUS_PROFILE}'")
  endif()
  # In both passes: -flto changes the early inlining, and with it the branches that GCC counts.
  foreach(target IN LISTS profiled_targets)
    target_compile_options(${target} PRIVATE -flto ${profile_flags})
  endforeach()
  # At link time, GCC warns about branches of std::string that cannot be taken.
  target_link_options(rubus_base INTERFACE -flto=auto -Wno-stringop-overread)
endif()

# ---- unity build --------------------------------------------------------------------------------
include(tests/unity/unity.cmake)
if(RUBUS_UNITY)
  rubus_group_sources()
endif()
include(tests/unity/precompiled.cmake)

# ---- purity -------------------------------------------------------------------------------------
# The pure archives may link each other and header-only or value-only libraries, never Boost,
# OpenSSL or threads. A link rule that pulls one in is refused at configure time.
set(pure_targets rubus_base rubus_seam rubus_raft rubus_engine rubus_store rubus_shard)
foreach(target IN LISTS pure_targets)
  if(NOT TARGET ${target})
    continue()
  endif()
  set(pending ${target})
  set(seen "")
  while(pending)
    list(POP_FRONT pending current)
    if(current IN_LIST seen)
      continue()
    endif()
    list(APPEND seen ${current})
    if(current MATCHES "^([Bb]oost|OpenSSL|Threads)|boost_|ssl|crypto|pthread")
      message(FATAL_ERROR "${target} is pure and must not link ${current}")
    endif()
    if(TARGET ${current} AND NOT current MATCHES "^absl::")
      foreach(property LINK_LIBRARIES INTERFACE_LINK_LIBRARIES)
        get_target_property(linked ${current} ${property})
        if(linked)
          list(APPEND pending ${linked})
        endif()
      endforeach()
    endif()
  endwhile()
endforeach()
