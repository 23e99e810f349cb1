# Backup, restore and import against the installed nats-server. ./dev backups adds older versions.
if(TARGET rubus)
  foreach(part backup import generations)
    add_test(NAME cluster_${part} COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/${part}_test.py
                                          --servers $<TARGET_FILE:rubus>)
    set_tests_properties(cluster_${part} PROPERTIES
      LABELS cluster TIMEOUT 300 FIXTURES_REQUIRED interop_tools)
  endforeach()
endif()
