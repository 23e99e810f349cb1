# What makes it smaller: for the store, and for whoever plays its disk.
find_library(zstd_library NAMES libzstd.a zstd REQUIRED)
add_library(rubus_compression STATIC journal/compression.cc)
target_link_libraries(rubus_compression PUBLIC rubus_base PRIVATE ${zstd_library})

# The journal and what finds things in it again. Knows nothing of the engine but base and seam.
add_library(rubus_store STATIC
  checkpoint_reader.cc cleaner.cc entry_reader.cc eraser.cc memory_log.cc message_reader.cc
  live_scan.cc packer.cc replicated_memory_log.cc scribe.cc store.cc store_shared.cc sweeper.cc
  journal/dropped_chunk.cc journal/flipped_bit.cc journal/frame_scan.cc journal/journal.cc
  journal/read_patches.cc journal/scattered_messages.cc journal/tape.cc journal/trouble.cc
  journal/turned_bit.cc journal/zero_reads.cc
  ledger/contents.cc ledger/entry_index.cc ledger/ledger.cc ledger/ledger_shared.cc
  ledger/message_index.cc ledger/part_index.cc ledger/record.cc ledger/segment_table.cc
  space/compaction_policy.cc space/reserve_files.cc space/space_manager.cc
  start/append_only_tail.cc start/load_dropped_chunk.cc start/recovery.cc start/superblock.cc
  start/survey.cc)
target_link_libraries(rubus_store PUBLIC rubus_base PRIVATE rubus_compression)

# DurableShard: engine and store as the one object that both shells drive.
add_library(rubus_shard STATIC durable_shard.cc file_sizes.cc read_retry.cc store_supervisor.cc)
target_link_libraries(rubus_shard PUBLIC rubus_engine rubus_store)
