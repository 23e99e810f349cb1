#include "engine/stream/future_messages.h"

#include <algorithm>
#include <iterator>

namespace rubus {

namespace {

// Beyond this the newest sighting is replaced, which only delays expiry.
constexpr std::size_t sightings_max = 64;

}  // namespace

void FutureMessages::observe(const Stream& stream, WallTime wall, Instant now, Duration lag,
                             Duration right_for) {
  const MessageTable& messages = stream.messages();
  const std::uint64_t end = stream.is_ahead_of(wall) ? messages.end() : stream.last_run_start();
  if (end <= observed_end_) {
    return;
  }
  if (sightings_.size() == sightings_max) {
    sightings_.pop_back();
  }
  sightings_.push_back({end, now});
  for (const auto& [sequence, ttl] : stream.times_to_live(observed_end_, end)) {
    const Duration age = std::min(wall + lag - messages.time_bound(sequence), right_for);
    ttl_due_.emplace(now + ttl - std::max(age, Duration()), sequence);
  }
  observed_end_ = end;
  if (ttl_due_.size() > 2 * messages.messages()) {
    for (auto at = ttl_due_.begin(); at != ttl_due_.end();) {
      at = messages.has(at->second) ? std::next(at) : ttl_due_.erase(at);
    }
  }
}

std::vector<std::uint64_t> FutureMessages::take_expired(Stream& stream, WallTime wall, Instant now,
                                                        std::size_t count_max, Duration age_lead,
                                                        std::uint64_t last) {
  const Duration max_age = stream.config().max_age;
  std::uint64_t aged_end = 0;
  for (const Sighting& each : sightings_) {
    aged_end = max_age > Duration() && each.at + max_age <= now ? each.end : aged_end;
  }
  std::vector<std::uint64_t> sequences = stream.expired(wall, count_max, aged_end, age_lead);
  const bool takes_all =
      sequences.size() < count_max && (sequences.empty() || sequences.back() <= last);
  while (takes_all && stream.messages().pages().wanted().empty() && !sightings_.empty() &&
         sightings_.front().end <= aged_end) {
    sightings_.pop_front();
  }
  while (sequences.size() < count_max && !ttl_due_.empty() && ttl_due_.begin()->first <= now &&
         stream.messages().load(ttl_due_.begin()->second)) {
    if (stream.messages().has(ttl_due_.begin()->second)) {
      sequences.push_back(ttl_due_.begin()->second);
      if (sequences.back() > last) {
        break;
      }
    }
    ttl_due_.erase(ttl_due_.begin());
  }
  std::sort(sequences.begin(), sequences.end());
  sequences.erase(std::unique(sequences.begin(), sequences.end()), sequences.end());
  return sequences;
}

Instant FutureMessages::next_due(const Stream& stream) const {
  const Duration max_age = stream.config().max_age;
  const Instant by_age = sightings_.empty() || max_age <= Duration()
                             ? Instant::never()
                             : sightings_.front().at + max_age;
  return ttl_due_.empty() ? by_age : std::min(by_age, ttl_due_.begin()->first);
}

}  // namespace rubus
