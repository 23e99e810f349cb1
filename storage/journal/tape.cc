#include "storage/journal/tape.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace rubus {

char* Tape::reserve(Place place, std::uint32_t bytes) {
  if (!pieces_.empty()) {
    Piece& last = pieces_.back();
    ensure(place == last.begin + last.used || place.segment > last.begin.segment,
           "the journal has no gaps");
    if (place.segment == last.begin.segment && space() >= bytes) {
      return extend(bytes);
    }
  }
  Block* const block = pool_.take(std::max(bytes, piece_bytes));
  held_bytes_ += block->capacity;
  pieces_.push_back({place, bytes, block->bytes(), Slice::adopt(block, 0, block->capacity)});
  return block->bytes();
}

std::deque<Tape::Piece>::const_iterator Tape::piece_at(Place place) const {
  const auto after =
      std::upper_bound(pieces_.begin(), pieces_.end(), place,
                       [](Place asked, const Piece& piece) { return asked < piece.begin; });
  return after == pieces_.begin() ? pieces_.end() : std::prev(after);
}

Slice Tape::find(Place place) const {
  const auto piece = piece_at(place);
  if (piece == pieces_.end() || piece->begin.segment != place.segment) {
    return {};
  }
  const std::uint32_t at = place.offset - piece->begin.offset;
  return at >= piece->used ? Slice() : piece->block.part(at, piece->used - at);
}

void Tape::list(Place from, std::uint32_t bytes, std::vector<std::string_view>& pieces) const {
  for (auto piece = piece_at(from); bytes > 0; ++piece) {
    ensure(piece != pieces_.end() && piece->begin.segment == from.segment, "it is still held");
    const std::uint32_t at = from.offset - piece->begin.offset;
    const std::uint32_t size = std::min(bytes, piece->used - at);
    pieces.push_back(piece->block.view().substr(at, size));
    from = from + size;
    bytes -= size;
  }
}

void Tape::trim(Place until, std::size_t kept_bytes) {
  while (pieces_.size() > 1 && held_bytes_ > kept_bytes && pieces_[1].begin <= until) {
    held_bytes_ -= pieces_.front().block.size();
    pieces_.pop_front();
  }
  // The last piece stays for the next record, unless a large record made it large.
  if (pieces_.size() == 1 && held_bytes_ > std::max<std::size_t>(kept_bytes, piece_bytes) &&
      pieces_.front().begin + pieces_.front().used <= until) {
    held_bytes_ = 0;
    pieces_.clear();
  }
}

}  // namespace rubus
