#include "storage/ledger/segment_table.h"

#include <algorithm>

#include "engine/base/ensure.h"

namespace rubus {

SegmentUse& SegmentTable::at(std::uint32_t segment) {
  if (recent_use_ == nullptr || recent_ != segment) {
    const auto [found, is_new] = segments_.try_emplace(segment);
    if (is_new) {
      unused_.insert(segment);
    }
    recent_ = segment;
    recent_use_ = &found->second;
  }
  return *recent_use_;
}

void SegmentTable::use(std::uint32_t segment, std::uint64_t count, std::uint64_t bytes) {
  SegmentUse& use = at(segment);
  if (use.uses == 0) {
    unused_.erase(segment);
    use.unused_since = {};
  }
  use.uses += count;
  use.live_bytes += bytes;
  live_bytes_ += bytes;
}

void SegmentTable::release(std::uint32_t segment, std::uint64_t count, std::uint64_t bytes) {
  SegmentUse& use = at(segment);
  ensure(use.uses >= count, "a segment has no fewer uses than are given up");
  use.uses -= count;
  live_bytes_ -= std::min(bytes, use.live_bytes);
  use.live_bytes -= std::min(bytes, use.live_bytes);
  if (use.uses == 0) {
    unused_.insert(segment);
  }
}

void SegmentTable::hold(std::uint32_t segment) {
  use(segment, 1, 0);
  ++at(segment).held;
}

void SegmentTable::let_go(std::uint32_t segment) {
  ensure(at(segment).held > 0, "who lets go of a segment held it");
  --at(segment).held;
  release(segment, 1, 0);
}

void SegmentTable::remove(std::uint32_t segment) {
  ensure(at(segment).uses == 0, "a segment in use stays");
  file_bytes_ -= at(segment).file_bytes;
  live_bytes_ -= at(segment).live_bytes;
  recent_use_ = nullptr;
  segments_.erase(segment);
  unused_.erase(segment);
}

}  // namespace rubus
