#include "storage/journal/flipped_bit.h"

#include <cstring>
#include <optional>
#include <string>

#include "engine/base/ensure.h"
#include "storage/journal/turned_bit.h"

namespace rubus {

namespace {

constexpr std::size_t flips_max = 8;  // each in another record

struct Suspect {  // the first whose hash does not fit
  std::size_t at = 0;
  std::size_t size = 0;  // 0: there is none, or it is too much to try
  bool is_body = false;
  std::uint64_t check = 0;  // of a body
};

class Repair {
 public:
  Repair(std::string_view bytes, Place place, std::uint64_t identity, std::size_t body_bytes_max)
      : bytes_(bytes), place_(place), identity_(identity), body_bytes_max_(body_bytes_max) {}

  bool is_done() const {
    Record first;
    if (!read_head(bytes_.data(), first, place_, identity_)) {
      return false;
    }
    if (first.kind == RecordKind::frame) {
      const FrameState state = look_at_frame(bytes_, place_, identity_).state;
      return state == FrameState::whole || state == FrameState::cut;
    }
    RecordWalk walk(bytes_, place_, identity_);
    return walk.next() && walk.is_body_whole();
  }

  // False: none of its bits makes the hash fit.
  bool put_one_right() {
    const Suspect suspect = find_suspect();
    const std::string_view part = std::string_view(bytes_).substr(suspect.at, suspect.size);
    const std::optional<std::size_t> bit =
        suspect.is_body ? find_turned_bit(part, suspect.check) : find_bit_of_head(suspect);
    if (!bit.has_value()) {
      return false;
    }
    const std::size_t at = suspect.at + *bit / 8;
    repairs_.push_back({static_cast<std::uint32_t>(at), turn_bit(&bytes_[at], *bit % 8)});
    return true;
  }

  const std::vector<ByteRepair>& repairs() const { return repairs_; }

 private:
  std::optional<std::size_t> find_bit_of_head(const Suspect& suspect) const {
    const Place place = place_ + static_cast<std::uint32_t>(suspect.at);
    std::string head = bytes_.substr(suspect.at, suspect.size);
    Record record;
    for (std::size_t bit = 0; bit < head.size() * 8; ++bit) {
      turn_bit(head.data(), bit);
      if (read_head(head.data(), record, place, identity_)) {
        return bit;
      }
      turn_bit(head.data(), bit);
    }
    return std::nullopt;
  }

  Suspect find_suspect() const {
    Record first;
    const bool is_frame =
        read_head(bytes_.data(), first, place_, identity_) && first.kind == RecordKind::frame;
    const std::string_view all = std::string_view(bytes_).substr(
        0, is_frame ? std::size_t{head_bytes} + first.size : bytes_.size());
    RecordWalk walk(all, place_, identity_);
    while (walk.next()) {
      const std::size_t size = walk.record().size;
      if (!walk.is_body_whole() && !walk.is_body_erased()) {
        return {walk.body_at(), size <= body_bytes_max_ ? size : 0, true, walk.record().check};
      }
      if (!is_frame) {
        return {};
      }
    }
    const std::size_t at = walk.place().offset - place_.offset;
    return {at, walk.is_broken() && all.size() - at >= head_bytes ? head_bytes : 0, false, 0};
  }

  std::string bytes_;
  Place place_;
  std::uint64_t identity_;
  std::size_t body_bytes_max_;
  std::vector<ByteRepair> repairs_;
};

}  // namespace

std::vector<ByteRepair> find_flipped_bits(std::string_view bytes, Place place,
                                          std::uint64_t identity, std::size_t body_bytes_max) {
  if (bytes.size() < head_bytes) {
    return {};  // the file was truncated
  }
  Repair repair(bytes, place, identity, body_bytes_max);
  while (!repair.is_done()) {
    if (repair.repairs().size() == flips_max || !repair.put_one_right()) {
      return {};
    }
  }
  return repair.repairs();
}

Slice repaired_copy(BlockPool& pool, const Slice& bytes, const std::vector<ByteRepair>& repairs) {
  Block* const block = pool.take(bytes.size());
  std::memcpy(block->bytes(), bytes.data(), bytes.size());
  for (const ByteRepair& each : repairs) {
    ensure(each.at < bytes.size(), "a repair lies in what it is for");
    block->bytes()[each.at] = each.byte;
  }
  return Slice::adopt(block, 0, bytes.size());
}

bool RecordRepair::put_right(Slice& records, Place place, std::uint64_t identity) {
  constexpr std::size_t hopeless_max = 10'000;
  while (hopeless_.size() < hopeless_max) {
    RecordWalk walk(records.view(), place, identity);
    while (walk.next() &&
           (walk.is_body_whole() || walk.is_body_erased() || hopeless_.contains(walk.place()))) {
    }
    const std::size_t at = walk.place().offset - place.offset;
    if (records.size() - at < head_bytes || hopeless_.contains(walk.place())) {
      return false;
    }
    std::vector<ByteRepair> repairs =
        find_flipped_bits(records.view().substr(at), walk.place(), identity);
    if (!repairs.empty()) {
      for (ByteRepair& each : repairs) {
        each.at += static_cast<std::uint32_t>(at);
      }
      records = repaired_copy(pool_, records, repairs);
      return true;
    }
    hopeless_.insert(walk.place());
  }
  return false;
}

}  // namespace rubus
