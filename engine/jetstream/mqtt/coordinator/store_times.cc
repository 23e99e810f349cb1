#include "engine/jetstream/mqtt/coordinator/store_times.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/jetstream/host/stream_host.h"

namespace rubus::mqtt_state {

namespace {

constexpr Duration replay_time = seconds(2);
constexpr Duration same_clock_within = seconds(1);
constexpr std::size_t clock_runs_max = 64;

}  // namespace

void StoreTimes::observe(const StreamHost& host, Instant now, const PeerClocks& clocks) {
  if (host_number_ != host.number()) {
    *this = {};
    host_number_ = host.number();
  }
  const std::uint64_t first = std::exchange(end_, host.stream().messages().end());
  if (now < current_at_) {
    if (host.serves()) {
      current_at_ = now;
    } else if (host.log().has_leader()) {
      current_at_ = std::min(current_at_, now + replay_time);
    }
    return;
  }
  if (first >= end_) {
    return;
  }
  // A follower sees messages late, so the largest offset is the most exact one.
  Duration offset{host.stream().last_time().nanoseconds - now.nanoseconds};
  const auto continues_run = [this](Duration other) {
    return !runs_.empty() && other < runs_.back().offset + same_clock_within &&
           runs_.back().offset < other + same_clock_within;
  };
  // If the leader's clock has not changed, old timestamps show only that this replica has lagged.
  if (const std::optional<WallTime> leader =
          host.log().is_leader() ? std::nullopt : clocks.read(host.log().group().leader(), now)) {
    const Duration reported{leader->nanoseconds - now.nanoseconds};
    if ((runs_.empty() || continues_run(reported)) && host.stream().last_run_start() < first) {
      offset = std::max(offset, reported);
    }
  }
  // A new leader applies its predecessor's last entries late, so they continue the last run.
  const bool is_inherited =
      host.log().is_leader() && (!host.leads() || end_ <= host.inherited_sequence() + 1);
  if (is_inherited && host.stream().last_run_start() < first &&
      (runs_.empty() || offset < runs_.back().offset)) {
    return;
  }
  if (continues_run(offset)) {
    runs_.back().offset = std::max(runs_.back().offset, offset);
    return;
  }
  if (runs_.size() == clock_runs_max) {
    runs_.erase(runs_.begin());
  }
  runs_.push_back({first, offset});
}

std::optional<Instant> StoreTimes::stored_at(std::uint64_t sequence, WallTime stamp,
                                             Instant now) const {
  if (sequence >= end_) {
    return now;
  }
  const std::optional<WallTime> clock = clock_of(sequence, now);
  return clock.has_value() ? std::optional(now - std::max(*clock - stamp, Duration()))
                           : std::nullopt;
}

std::optional<WallTime> StoreTimes::clock_of(std::uint64_t sequence, Instant now) const {
  const auto after = std::ranges::upper_bound(runs_, sequence, {}, &Run::first);
  if (after == runs_.begin() || sequence >= end_) {
    return std::nullopt;
  }
  return WallTime{now.nanoseconds} + std::prev(after)->offset;
}

}  // namespace rubus::mqtt_state
