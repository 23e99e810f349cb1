// StoreSettings: what the shell tells a store about its place.
#pragma once

#include <cstddef>
#include <cstdint>

namespace rubus {

struct StoreSettings {
  // Drawn at random by whoever starts the store; counts for a new directory only. It must be hard
  // to guess: without it nobody can put into a message what looks like a record.
  std::uint64_t identity = 0;
  std::uint32_t segment_bytes = std::uint32_t{16} << 20U;
  std::uint32_t frame_bytes = std::uint32_t{4} << 20U;  // of a flush; a single record may be larger
  std::uint32_t recovery_read_bytes_min = std::uint32_t{1} << 10U;  // larger segments read more
  // For who only reads: what cannot be proven is passed over instead of refusing everything.
  bool passes_over_damage = false;
  std::size_t cache_bytes = std::size_t{4} << 20U;  // of records that are on the disk already
  // Above this size of the ledger, compaction joins short runs of messages (decision 71).
  std::uint64_t ledger_bytes = std::uint64_t{8} << 20U;
  // For network file systems: no byte of a file is ever overwritten (decision 22).
  bool append_only = false;
  std::uint32_t flushes_per_segment = 64;  // at most, if append_only
  // Every flush ends at a multiple of this (decision 23). 0: flushes are not padded.
  std::uint32_t flush_alignment = 0;
  bool keeps_reserve = false;  // watches the free space, and keeps reserve files (decision 24)
  std::uint64_t max_file_bytes = 0;  // max_file_store at the start; 0: no limit
  // A start reports so many bytes of deferrable parts, and only lists those of further logs.
  std::uint64_t eager_index_bytes = ~std::uint64_t{0};
  bool starts_full = false;  // the last store ran out of space, whatever the file system reports
  std::uint64_t synced_frames = 0;       // by an earlier store of this process
  bool waits_for_holes = false;          // recovery fails at a new one; see Holes
  bool verifies_deferred_parts = false;  // a start reads them all the same, to find corruption
  std::uint64_t compaction_work = ~std::uint64_t{0};    // per step; see WorkBudget
  std::uint64_t backlog_bytes_max = ~std::uint64_t{0};  // see BacklogChanged
  std::uint64_t erasures_max = ~std::uint64_t{0};       // see ErasuresChanged
};

}  // namespace rubus
