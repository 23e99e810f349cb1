rubus_engine_test(archive_test unit archive_test.cc transfer_test.cc)
target_compile_definitions(archive_test PRIVATE
  ARCHIVE_SEEDS="${CMAKE_SOURCE_DIR}/fuzz/corpus/archive")
