// EntryStretch: entries of one log that lie side by side in one piece of the journal's tape. Their
// indexes are consecutive, and so are the sequences of their messages. See ADR 150.
#pragma once

#include <cstdint>

#include "storage/ledger/record.h"

namespace rubus {

struct EntryStretch {
  EntryStretch(const Record& first, Place at)
      : log(first.log),
        first_index(first.index),
        first_sequence(first.sequence),
        place(at),
        bytes(head_bytes + first.size) {}

  void extend(const Record& next) {
    ++count;
    bytes += head_bytes + next.size;
  }
  std::uint64_t last_index() const { return first_index + count - 1; }
  std::uint64_t last_sequence() const { return first_sequence + count - 1; }

  std::uint64_t log;
  std::uint64_t first_index;
  std::uint64_t first_sequence;  // 0: a single entry without a message
  Place place;
  std::uint32_t bytes;
  std::uint32_t count = 1;
};

}  // namespace rubus
