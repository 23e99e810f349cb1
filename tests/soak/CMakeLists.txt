# The short form of ./dev soak.
if(NOT TARGET rubus)
  return()
endif()
add_test(NAME soak_harness COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/harness_test.py
                                   --server $<TARGET_FILE:rubus>)
add_test(NAME soak_short COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/soak.py --short
                                 --server $<TARGET_FILE:rubus> --logs ${CMAKE_BINARY_DIR}/soak)
# 77: this machine has no root, FUSE or writable cgroups.
set_tests_properties(soak_harness soak_short PROPERTIES LABELS soak TIMEOUT 600 SKIP_RETURN_CODE 77)
# It checks latencies, so fewer tests run beside it.
set_tests_properties(soak_short PROPERTIES PROCESSORS 4)
