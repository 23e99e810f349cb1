#include "storage/journal/scattered_messages.h"

#include <algorithm>

namespace rubus {

void ScatteredMessages::add_frame(const Tape& tape, Place from, Place end, std::uint64_t capacity) {
  std::vector<std::string_view> pieces;
  tape.list(from, end.offset - from.offset, pieces);
  for (const std::string_view piece : pieces) {
    for (RecordWalk walk(piece, from); walk.next();) {
      if (is_scattered(walk.record())) {
        keep(tape, walk.place(), head_bytes + walk.record().size);
      }
    }
    from = from + static_cast<std::uint32_t>(piece.size());
  }
  while (memory_bytes_ > capacity) {
    forget(segments_.begin()->first);
  }
}

bool ScatteredMessages::is_scattered(const Record& record) {
  constexpr std::uint64_t bulk_bytes_min = std::uint64_t{32} << 10U;
  constexpr std::uint64_t bulk_bytes_max = std::uint64_t{1} << 20U;
  constexpr std::uint64_t bulk_per_kept_byte = 128;
  const std::uint64_t size = head_bytes + record.size;
  last_log_bytes_ = size + (record.log == last_log_ ? last_log_bytes_ : 0);
  last_log_ = record.log;
  if (last_log_bytes_ >= bulk_bytes_min) {
    bulk_log_ = record.log;
    bulk_bytes_ = std::min(bulk_bytes_ + size, bulk_bytes_max);
  }
  if (record.log == bulk_log_ || record.kind != RecordKind::entry || record.sequence == 0 ||
      size * bulk_per_kept_byte > bulk_bytes_) {
    return false;
  }
  bulk_bytes_ -= size * bulk_per_kept_byte;
  return true;
}

// Compaction reads neighbouring messages as one range, so the bytes between them are kept too.
void ScatteredMessages::keep(const Tape& tape, Place place, std::uint32_t size) {
  constexpr std::uint32_t kept_gap_max = 1024;
  Copies& copies = segments_[place.segment];
  memory_bytes_ -= copies.memory_bytes();
  if (copies.ranges.empty() || place.offset - copies.ranges.back().end > kept_gap_max ||
      Place{place.segment, copies.ranges.back().end} < tape.begin()) {
    copies.ranges.push_back(
        {place.offset, place.offset, static_cast<std::uint32_t>(copies.bytes.size())});
  }
  Range& range = copies.ranges.back();
  std::vector<std::string_view> pieces;
  tape.list({place.segment, range.end}, place.offset + size - range.end, pieces);
  for (const std::string_view piece : pieces) {
    copies.bytes.append(piece);
  }
  range.end = place.offset + size;
  memory_bytes_ += copies.memory_bytes();
}

void ScatteredMessages::forget(std::uint32_t segment) {
  if (const auto found = segments_.find(segment); found != segments_.end()) {
    memory_bytes_ -= found->second.memory_bytes();
    segments_.erase(found);
  }
}

std::string_view ScatteredMessages::find(Place place, std::uint32_t size) const {
  const auto found = segments_.find(place.segment);
  if (found == segments_.end()) {
    return {};
  }
  const Copies& copies = found->second;
  const auto range = std::ranges::lower_bound(copies.ranges, place.offset + size, {}, &Range::end);
  if (range == copies.ranges.end() || range->begin > place.offset) {
    return {};
  }
  return std::string_view(copies.bytes).substr(range->at + place.offset - range->begin, size);
}

std::vector<Contents::Messages> ScatteredMessages::messages_in(std::uint32_t segment,
                                                               std::uint64_t identity) const {
  std::vector<Contents::Messages> messages;
  const auto found = segments_.find(segment);
  if (found == segments_.end()) {
    return messages;
  }
  const std::string_view bytes = found->second.bytes;
  for (const Range& range : found->second.ranges) {
    RecordWalk walk(bytes.substr(range.at, range.end - range.begin), {segment, range.begin},
                    identity);
    while (walk.next()) {
      if (const Record& record = walk.record();
          record.kind == RecordKind::entry && record.sequence != 0) {
        messages.push_back({record.log, {record.sequence, record.sequence, walk.place()}});
      }
    }
  }
  return messages;
}

}  // namespace rubus
