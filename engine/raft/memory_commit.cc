#include "engine/raft/memory_commit.h"

#include <array>
#include <functional>

namespace rubus {

namespace {

// The messages that a crash of all replicas can lose were all committed within this time.
constexpr Duration unflushed_age_max = seconds(1);
constexpr Duration unflushed_age_resolution = milliseconds(50);

}  // namespace

void MemoryCommit::set_enabled(bool is_enabled) {
  if (is_enabled != (enabled_at_ != 0)) {
    enabled_at_ = is_enabled ? state_.log.last_index() : 0;
  }
}

void MemoryCommit::suspend() {
  suspended_until_ = state_.context.now + state_.context.settings.election_timeout;
}

// A learner would apply entries that can be lost, and has no vote with which to save them.
bool MemoryCommit::has_enough_replicas() const {
  const Membership& members = state_.log.membership();
  const auto is_ready = [this](const FollowerProgress& each) {
    return each.state == FollowerProgress::State::streaming && each.is_counted &&
           each.is_reachable(state_.context);
  };
  const auto ready = std::ranges::count_if(replicator_.followers(), is_ready);
  return members.learners.empty() && !state_.log.is_changing_members() && state_.is_voter() &&
         static_cast<std::size_t>(ready) >= members.quorum();
}

bool MemoryCommit::is_flush_overdue() const {
  return !unflushed_.empty() && state_.context.now - unflushed_.front().since >= unflushed_age_max;
}

void MemoryCommit::allow(std::uint64_t index) {
  if (index > std::max(in_memory_, on_disks_)) {
    const Instant now = state_.context.now;
    if (unflushed_.empty() || now - unflushed_.back().since >= unflushed_age_resolution) {
      unflushed_.push_back({index, now});
    }
    unflushed_.back().index = index;
  }
  in_memory_ = std::max(in_memory_, index);
}

std::uint64_t MemoryCommit::update(std::uint64_t on_disks, bool is_transferring) {
  const RaftContext& context = state_.context;
  on_disks_ = std::max(on_disks_, on_disks);
  std::erase_if(unflushed_, [this](const Unflushed& each) { return each.index <= on_disks_; });
  wants_held_ = enabled_at_ != 0 && on_disks >= enabled_at_ && !is_transferring &&
                !context.is_stopping && context.now >= suspended_until_ && has_enough_replicas();
  is_lazy_ = false;
  if (!wants_held_) {
    state_.marker.release();
    return on_disks;
  }
  if (is_flush_overdue()) {
    return on_disks;
  }
  std::array<std::uint64_t, members_max> held{};
  held[0] = state_.may_report_held() ? state_.log.last_index() : state_.log.durable();
  std::size_t count = 1;
  for (const FollowerProgress& each : replicator_.followers()) {
    held[count++] = each.is_counted ? std::max(each.held, each.match) : 0;
  }
  std::ranges::sort(std::span(held).first(count), std::greater<>());
  const std::uint64_t held_widely = held[state_.log.membership().quorum()];
  is_lazy_ = held_widely >= overdue_;
  if (on_disks < needs_disks_until_) {
    return on_disks;
  }
  const std::uint64_t limit = on_disks + context.settings.memory_commit_entries_max;
  allow(std::min(held_widely, limit));
  return std::max(on_disks, std::min(held_widely, limit));
}

}  // namespace rubus
