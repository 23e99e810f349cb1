# Backup, restore and import against the installed nats-server. ./dev backups adds older versions,
# and more histories of nights.
if(TARGET rubus)
  add_test(NAME backup_setup COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/setup.sh)
  set_tests_properties(backup_setup PROPERTIES
    FIXTURES_SETUP backup_tools LABELS cluster TIMEOUT 1500)
  foreach(part backup import generations consistency replacement protection offsite nights
               flaky_files)
    add_test(NAME cluster_${part} COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/${part}_test.py
                                          --servers $<TARGET_FILE:rubus>)
    set_tests_properties(cluster_${part} PROPERTIES
      LABELS cluster TIMEOUT 300 FIXTURES_REQUIRED interop_tools)
  endforeach()
  # 77: this user cannot create a mount namespace.
  set_tests_properties(cluster_protection cluster_offsite cluster_nights PROPERTIES
    SKIP_RETURN_CODE 77 FIXTURES_REQUIRED "interop_tools;backup_tools")
endif()
