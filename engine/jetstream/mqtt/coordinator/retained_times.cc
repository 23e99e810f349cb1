#include "engine/jetstream/mqtt/coordinator/retained_times.h"

#include "engine/base/checksum.h"

namespace rubus::mqtt_state {

namespace {

constexpr std::size_t recent_times_max = 8192;
constexpr std::uint64_t time_entry_bytes = 24;
constexpr std::uint64_t prompt_milliseconds = 250;

}  // namespace

void RetainedTimes::note(std::string_view subject, std::uint64_t time) {
  const std::uint64_t key = hash_of(subject, log_.context.step.table_seed);
  const std::uint64_t now = log_.wall_milliseconds();
  time = time == 0 ? now : std::min(time, now);
  older_.erase(key);
  if (time + prompt_milliseconds >= now &&
      log_.host.stream().messages().subjects().find(retained_subject(subject)) != nullptr) {
    recent_.erase(key);
  } else {
    if (recent_.size() == recent_times_max) {
      older_ = std::exchange(recent_, {});
    }
    recent_[key] = time;
  }
  memory_.set((recent_.size() + older_.size()) * time_entry_bytes);
}

bool RetainedTimes::is_outdated(std::string_view subject, const Backfill& backfill) const {
  const MessageTable& messages = log_.host.stream().messages();
  const StreamSubject* const stored = messages.subjects().find(retained_subject(subject));
  if (stored != nullptr && stored->last < backfill.seen_sequence) {
    return false;  // whatever the clocks say
  }
  const std::uint64_t key = hash_of(subject, log_.context.step.table_seed);
  for (const auto* const times : {&recent_, &older_}) {
    if (const auto found = times->find(key); found != times->end()) {
      return backfill.time < found->second;
    }
  }
  return stored != nullptr &&
         std::cmp_less(backfill.time, messages.at(stored->last).time.nanoseconds / 1'000'000);
}

}  // namespace rubus::mqtt_state
