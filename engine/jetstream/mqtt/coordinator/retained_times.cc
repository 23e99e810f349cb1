#include "engine/jetstream/mqtt/coordinator/retained_times.h"

#include "engine/base/checksum.h"

namespace rubus::mqtt_state {

namespace {

constexpr std::size_t recent_times_max = 8192;
constexpr std::uint64_t time_entry_bytes = 56;
constexpr Duration prompt_within = milliseconds(250);

}  // namespace

const RetainedTimes::Note* RetainedTimes::find_note(std::string_view subject) const {
  const std::uint64_t key = hash_of(subject, log_.context.step.table_seed);
  for (const auto* const notes : {&recent_, &older_}) {
    if (const auto found = notes->find(key); found != notes->end()) {
      return &found->second;
    }
  }
  return nullptr;
}

const StreamSubject* RetainedTimes::find_stored(std::string_view subject) const {
  return log_.host.stream().messages().subjects().find(retained_subject(subject));
}

void RetainedTimes::note(std::string_view subject, const PublishTime& time, bool is_will) {
  const std::uint64_t key = hash_of(subject, log_.context.step.table_seed);
  older_.erase(key);
  if (!is_will && time.at + prompt_within >= log_.context.step.now &&
      find_stored(subject) != nullptr) {
    recent_.erase(key);
    memory_.set((recent_.size() + older_.size()) * time_entry_bytes);
  } else {
    add_note(key, {time, is_will});
  }
}

// A message without a note was published up to `prompt_within` before it was stored.
void RetainedTimes::note_refused(std::string_view subject, const PublishTime& time) {
  if (find_note(subject) == nullptr && is_outdated(subject, time, 0) &&
      !is_outdated(subject, {time.at + prompt_within, 0, 0}, 0)) {
    add_note(hash_of(subject, log_.context.step.table_seed), {time, false});
  }
}

void RetainedTimes::add_note(std::uint64_t key, const Note& added) {
  if (recent_.size() == recent_times_max) {
    older_ = std::exchange(recent_, {});
  }
  recent_[key] = added;
  memory_.set((recent_.size() + older_.size()) * time_entry_bytes);
}

bool RetainedTimes::is_outdated(std::string_view subject, const PublishTime& time,
                                std::uint64_t seen_sequence) const {
  const StreamSubject* const stored = find_stored(subject);
  if (stored != nullptr && stored->last < seen_sequence) {
    return false;
  }
  if (const Note* const known = find_note(subject)) {
    return time.is_before(known->time);
  }
  if (stored == nullptr) {
    return false;
  }
  const std::optional<Instant> stored_at = log_.store_times.stored_at(
      stored->last, log_.host.stream().messages().at(stored->last).time, log_.context.step.now);
  return stored_at.has_value() && time.at < *stored_at;
}

bool RetainedTimes::is_stored_from(std::string_view subject, std::uint64_t sequence) const {
  const StreamSubject* const stored = find_stored(subject);
  return stored != nullptr && stored->last >= sequence;
}

bool RetainedTimes::ends_with_will(std::string_view subject) const {
  const Note* const known = find_note(subject);
  return known != nullptr && known->is_will;
}

}  // namespace rubus::mqtt_state
