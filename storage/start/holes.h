// Holes: decides whether recovery may act on the zeros that it finds in place of the journal.
//
// A network volume can return zeros, without an error, for data that it cannot reach. Recovery
// would truncate the journal there, or take streams offline. It fails instead, until the supervisor
// has waited long enough (ADR 25). The superblock then records the hole, so that it delays no
// later start.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/journal/store_settings.h"
#include "storage/journal/trouble.h"
#include "storage/journal/zero_reads.h"
#include "storage/ledger/record.h"
#include "storage/start/superblock.h"

namespace rubus {

class Holes {
 public:
  void start(const Superblock& known, const StoreSettings& settings) {
    accepted_segment_ = known.hole_segment;
    synced_frames_ = settings.synced_frames;
    waits_ = settings.waits_for_holes;
    // A segment that was written in place always ends in zeros.
    has_exact_sizes_ = settings.append_only && (known.generation == 0 || known.is_append_only);
  }

  // Zeros at `place` have replaced data that was once durable.
  void note(Place place) {
    last_segment_ = std::max(last_segment_, place.segment);
    if (place.segment > accepted_segment_) {
      first_new_ = first_new_.value_or(place);
    }
  }

  // `records` were durable at `place`, and one of them is damaged.
  void examine(std::string_view records, Place place, std::uint64_t identity) {
    if (has_hole(records, place, identity)) {
      note(place);
    }
  }

  // The frames end at `place`. Only a new process must infer from the zeros that more were synced.
  void note_end(Place place, std::uint64_t frames, bool is_followed_by_zeros) {
    if (synced_frames_ > 0 ? frames < synced_frames_ : has_exact_sizes_ && is_followed_by_zeros) {
      first_new_ = first_new_.value_or(place);
    }
  }

  bool has_new() const { return first_new_.has_value(); }  // that no earlier store has opened with
  bool must_wait() const { return waits_ && has_new(); }
  std::string describe() const {
    const Place place = first_new_.value_or(Place{});
    return trouble_at({DiskFileKind::segment, place.segment}, place.offset, 0,
                      "the volume returns zeros or nothing in place of earlier writes. Rubus "
                      "waits up to ten minutes for them");
  }
  std::uint32_t last_segment() const { return last_segment_; }  // with a hole that stays; 0: none

 private:
  std::uint32_t accepted_segment_ = 0;
  std::uint32_t last_segment_ = 0;
  std::uint64_t synced_frames_ = 0;
  std::optional<Place> first_new_;
  bool waits_ = false;
  bool has_exact_sizes_ = false;
};

}  // namespace rubus
