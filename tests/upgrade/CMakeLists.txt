# Stores of earlier releases. rolling_upgrade.py needs an old binary: run it with ./dev upgrade.
if(TARGET rubus)
  add_test(NAME cluster_old_stores COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/old_stores_test.py
                                           --servers $<TARGET_FILE:rubus>)
  add_test(NAME cluster_growth COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/growth_test.py
                                       --servers $<TARGET_FILE:rubus>)
  add_test(NAME cluster_memory_streams
           COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/memory_streams_test.py
                   --servers $<TARGET_FILE:rubus>)
  add_test(NAME cluster_old_features
           COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/old_features_test.py
                   --servers $<TARGET_FILE:rubus>)
  set_tests_properties(cluster_old_stores cluster_old_features cluster_memory_streams cluster_growth
    PROPERTIES LABELS cluster TIMEOUT 180)
endif()
