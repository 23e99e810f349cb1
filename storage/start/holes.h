// Holes: decides whether recovery may act on the zeros that it finds in place of the journal.
//
// A network volume can return zeros, without an error, for data that it cannot reach. Recovery
// would truncate the journal there, or take streams offline. It fails instead, until the supervisor
// has waited long enough (ADR 25). If the store then opens, its superblock records the hole, so
// that it delays no later start.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "storage/journal/store_settings.h"
#include "storage/journal/trouble.h"
#include "storage/journal/zero_reads.h"
#include "storage/ledger/record.h"
#include "storage/ledger/segment_table.h"
#include "storage/start/superblock.h"

namespace rubus {

class Holes {
 public:
  // Before start(), for a superblock file that holds no valid superblock.
  void examine_superblock(std::string_view bytes) {
    has_corrupt_superblock_ |= !bytes.empty() && !has_zero_header(bytes);
  }

  void start(const Superblock& known, const SegmentTable& segments, const StoreSettings& settings) {
    accepted_segment_ = known.hole_segment;
    synced_frames_ = settings.synced_frames;
    waits_ = settings.waits_for_holes;
    // A segment that was written in place always ends in zeros.
    has_exact_sizes_ =
        settings.append_only && known.is_append_only.value_or(!ends_at_a_page(segments));
    // No segment is written before the first superblock. Without one, a segment of zeros before a
    // gap would pass for an empty one.
    if (known.generation == 0 && segments.file_bytes() > 0 && !has_corrupt_superblock_) {
      note_new({DiskFileKind::superblock, 0}, 0);
    }
  }

  // Zeros at `place` have replaced data that was once durable.
  void note(Place place) {
    last_segment_ = std::max(last_segment_, place.segment);
    if (place.segment > accepted_segment_) {
      note_new({DiskFileKind::segment, place.segment}, place.offset);
    }
  }

  // The first `size` of the `bytes` were durable at `place`, and one of their records is damaged.
  void examine(std::string_view bytes, Place place, std::uint64_t identity, std::size_t size) {
    if (has_hole(bytes, place, identity, size)) {
      note(place);
    }
  }

  // The frames end at `place`. Only a new process must infer from the zeros that more were synced.
  void note_end(Place place, std::uint64_t frames, bool is_followed_by_zeros) {
    if (synced_frames_ > 0 ? frames < synced_frames_ : has_exact_sizes_ && is_followed_by_zeros) {
      note_new({DiskFileKind::segment, place.segment}, place.offset);
    }
  }

  bool has_new() const { return !description_.empty(); }  // that no earlier store has opened with
  bool must_wait() const { return waits_ && has_new(); }
  const std::string& description() const { return description_; }  // of the first new one
  std::uint32_t last_segment() const { return last_segment_; }  // with a hole that stays; 0: none

 private:
  // As a preallocated segment does, unless the store is very small.
  static bool ends_at_a_page(const SegmentTable& segments) {
    std::uint64_t last_bytes = 0;
    for (const auto& [number, use] : segments.all()) {
      last_bytes = use.file_bytes > 0 ? use.file_bytes : last_bytes;
    }
    return last_bytes % 4096 == 0;
  }

  void note_new(DiskFile file, std::uint64_t offset) {
    if (!has_new()) {
      description_ =
          trouble_at(file, offset, 0,
                     "the volume returns zeros or nothing in place of earlier writes. "
                     "After an outage or on a network volume, a server waits ten minutes for them");
    }
  }

  std::uint32_t accepted_segment_ = 0;
  std::uint32_t last_segment_ = 0;
  std::uint64_t synced_frames_ = 0;
  std::string description_;
  bool waits_ = false;
  bool has_corrupt_superblock_ = false;
  bool has_exact_sizes_ = false;
};

}  // namespace rubus
