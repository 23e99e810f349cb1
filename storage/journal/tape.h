// Tape: the newest bytes of the journal, in memory as they are on the disk.
//
// Records are written here once, handed to the disk from here and read from here while they are
// young. A record never lies in two pieces, a piece never in two segments. What is not yet on the
// disk is always held; of the rest as much as the cache may take.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/block.h"
#include "storage/ledger/record.h"

namespace rubus {

class Tape {
 public:
  explicit Tape(BlockPool& pool) : pool_(pool) {}

  // `bytes` in one piece at `place`, which is the end or the beginning of a new segment.
  char* reserve(Place place, std::uint32_t bytes);
  // The bytes that the last piece can still take.
  std::uint32_t space() const {
    return pieces_.empty()
               ? 0
               : static_cast<std::uint32_t>(pieces_.back().block.size() - pieces_.back().used);
  }
  // Like reserve() at the end, for at most space() bytes.
  char* extend(std::uint32_t bytes) {
    Piece& last = pieces_.back();
    return last.bytes + std::exchange(last.used, last.used + bytes);
  }
  // What is held from `place` on, as far as it lies in one piece; empty: nothing.
  Slice find(Place place) const;
  void list(Place from, std::uint32_t bytes, std::vector<std::string_view>& pieces) const;
  // Forgets from the beginning what lies before `until`, down to `kept_bytes`.
  void trim(Place until, std::size_t kept_bytes);

  // All from here to the end is held.
  Place begin() const { return pieces_.empty() ? Place{UINT32_MAX, 0} : pieces_.front().begin; }
  // Where the piece begins that was written last.
  Place last_piece() const { return pieces_.empty() ? Place() : pieces_.back().begin; }
  std::size_t held_bytes() const { return held_bytes_; }

 private:
  static constexpr std::uint32_t piece_bytes = std::uint32_t{64} << 10U;

  struct Piece {
    Place begin;
    std::uint32_t used = 0;
    char* bytes = nullptr;
    Slice block;  // all of it
  };

  std::deque<Piece>::const_iterator piece_at(Place place) const;

  BlockPool& pool_;
  std::deque<Piece> pieces_;
  std::size_t held_bytes_ = 0;
};

}  // namespace rubus
