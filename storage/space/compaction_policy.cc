#include "storage/space/compaction_policy.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <utility>

namespace rubus {

namespace {

constexpr std::uint64_t share_scale = 1024;
// A pack replaces the header of each message by two varints.
constexpr std::uint64_t saved_by_packing = head_bytes - 4;
// Files are merged with others of a similar size, so that a byte is copied about once per class.
constexpr std::array<std::uint64_t, 3> size_class_divisors = {256, 32, 4};
constexpr std::size_t files_per_merge = 32;
// The newest files hold the Raft entries that spare a lagging follower a snapshot.
constexpr std::uint32_t unmerged_files = 64;

// Gaps in the sequences, or more than 16 logs that take turns, make runs shorter than this.
constexpr std::uint64_t short_run_bytes = 4096;

bool can_compact(const SegmentUse& use) { return use.uses > 0 && use.held == 0 && !use.is_stuck; }

// The part of the file that compaction is expected to free, of share_scale.
std::uint64_t freed_share(const SegmentUse& use, const SpacePressure& pressure) {
  std::uint64_t kept = use.live_bytes;
  if (pressure.divisor > SpacePressure::relaxed) {
    kept -= std::min(kept, use.unpacked_messages * saved_by_packing);
    // Only compaction can tell whether the deleted messages were the large ones.
    kept -= std::min(kept, use.estimated_bytes) / 6;
  }
  return use.file_bytes <= kept ? 0 : (use.file_bytes - kept) * share_scale / use.file_bytes;
}

}  // namespace

bool CompactionPolicy::advance(Instant now, std::uint64_t erasures) {
  now_ = now;
  pacer_.advance(now, erasures);
  pacer_.limit_debt(now, segments_.live_bytes() + settings_.segment_bytes);
  return wake_at() <= now && std::exchange(has_postponed_, false);
}

// A small segment has been earned by its own erasure.
bool CompactionPolicy::may_rewrite(const SegmentUse& use) {
  const bool is_due = rewrite_at() <= now_ || use.live_bytes <= ErasurePacer::bytes_per_erasure / 2;
  has_postponed_ = has_postponed_ || !is_due;
  return is_due;
}

std::uint32_t CompactionPolicy::choose(std::uint32_t end, const SpacePressure& pressure) {
  if (pressure.is_full && is_removal_pending(end)) {
    return 0;  // the next copy needs the space of the last one's source
  }
  std::uint64_t best_share = share_scale / pressure.divisor;
  std::uint32_t best = 0;
  std::uint32_t to_rewrite = 0;
  std::uint32_t to_pack = 0;
  for (const auto& [segment, use] : segments_.all()) {
    if (segment >= end) {
      break;
    }
    if (!can_compact(use) || use.live_bytes + use.live_bytes / 4 > pressure.writable) {
      continue;
    }
    if (to_rewrite == 0 && use.must_compact && may_rewrite(use)) {
      to_rewrite = segment;
    }
    const std::uint64_t share = freed_share(use, pressure);
    if (share > best_share && segment <= last_changed_) {
      best_share = share;
      best = segment;
    }
    const bool is_fragmented =
        pressure.is_ledger_large && use.unpacked_runs > use.file_bytes / short_run_bytes;
    if (to_pack == 0 && (use.loose_bytes > use.file_bytes / 8 || is_fragmented)) {
      to_pack = segment;
    }
  }
  if (to_rewrite != 0 && (best == 0 || pressure.divisor == SpacePressure::relaxed)) {
    pacer_.charge(segments_.all().find(to_rewrite)->second.live_bytes);
    return to_rewrite;
  }
  if (best != 0 || pressure.is_full) {
    return best;
  }
  const std::uint32_t small = next_to_merge(end);
  return small != 0 ? small : to_pack;
}

bool CompactionPolicy::is_removal_pending(std::uint32_t end) const {
  std::uint64_t bytes = 0;
  for (const std::uint32_t segment : segments_.unused()) {
    bytes += segment < end ? segments_.all().find(segment)->second.file_bytes : 0;
  }
  return bytes > settings_.segment_bytes / 2;
}

std::uint32_t CompactionPolicy::next_to_merge(std::uint32_t end) {
  if (merging_.empty()) {
    plan_merge(std::min(end, last_changed_));
  }
  while (!merging_.empty()) {
    const auto found = segments_.all().find(merging_.back());
    merging_.pop_back();
    if (found != segments_.all().end() && can_compact(found->second)) {
      return found->first;
    }
  }
  return 0;
}

void CompactionPolicy::plan_merge(std::uint32_t end) {
  for (const std::uint64_t divisor : size_class_divisors) {
    for (const auto& [segment, use] : segments_.all()) {
      if (segment + unmerged_files < end && can_compact(use) &&
          use.file_bytes < settings_.segment_bytes / divisor) {
        merging_.push_back(segment);
      }
    }
    // Each smaller class has fewer than files_per_merge, and is merged along.
    const auto smaller = static_cast<std::size_t>(std::ranges::find(size_class_divisors, divisor) -
                                                  size_class_divisors.begin());
    if (merging_.size() >= (smaller + 1) * files_per_merge) {
      std::ranges::reverse(merging_);
      return;
    }
    merging_.clear();
  }
}

}  // namespace rubus
