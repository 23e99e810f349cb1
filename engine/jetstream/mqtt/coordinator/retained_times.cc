#include "engine/jetstream/mqtt/coordinator/retained_times.h"

namespace rubus::mqtt_state {

namespace {

constexpr Duration prompt_within = milliseconds(250);
constexpr Duration outage_min = seconds(3);  // after which a gateway delivers its messages itself

}  // namespace

const StreamSubject* RetainedTimes::find_stored(std::string_view subject) const {
  return log_.host.stream().messages().subjects().find(retained_subject(subject));
}

void RetainedTimes::note(std::string_view subject, const PublishTime& time, bool is_will) {
  if (!is_will && time.at + prompt_within >= log_.context.step.now &&
      find_stored(subject) != nullptr) {
    notes_.erase(subject);
  } else {
    notes_.set(subject, {time, is_will, log_.context.step.now});
  }
}

// A message without a note was published up to `prompt_within` before it was stored.
void RetainedTimes::note_refused(std::string_view subject, const PublishTime& time) {
  if (notes_.find(subject) == nullptr && is_outdated(subject, time, 0) &&
      !is_outdated(subject, {time.at + prompt_within, 0, 0}, 0)) {
    notes_.set(subject, {time, false, log_.context.step.now});
  }
}

bool RetainedTimes::is_outdated(std::string_view subject, const PublishTime& time,
                                std::uint64_t seen_sequence) const {
  const StreamSubject* const stored = find_stored(subject);
  if (stored != nullptr && stored->last < seen_sequence) {
    return false;
  }
  if (const Note* const known = notes_.find(subject)) {
    return time.is_before(known->time);
  }
  if (stored == nullptr) {
    return false;
  }
  const std::optional<Instant> stored_at = log_.store_times.stored_at(
      stored->last, log_.host.stream().messages().at(stored->last).time, log_.context.step.now);
  return stored_at.has_value() && time.at < *stored_at;
}

bool RetainedTimes::is_overtaken(std::string_view subject, const PublishTime& time,
                                 bool is_abandoned) const {
  if ((!is_abandoned && time.at + outage_min >= log_.context.step.now) || ends_with_will(subject)) {
    return false;
  }
  PublishTime latest{time.at + prompt_within, time.gateway, time.clock};
  // Without its note, an earlier message that was stored late would look like a later one.
  if (latest.at < notes_.complete_since() && notes_.find(subject) == nullptr) {
    latest.at = notes_.complete_since();
  }
  return is_outdated(subject, latest, 0);
}

bool RetainedTimes::may_have_status_after(std::string_view subject, const PublishTime& time) const {
  const PublishTime* const status = statuses_.find(subject);
  return time.at <= statuses_.complete_since() || (status != nullptr && time.is_before(*status));
}

bool RetainedTimes::has_changed(std::string_view subject, std::uint64_t sequence,
                                const PublishTime& time) const {
  if (const StreamSubject* const stored = find_stored(subject)) {
    return stored->last >= sequence;
  }
  const Note* const deletion = notes_.find(subject);
  return deletion != nullptr && time.is_before(deletion->time);
}

bool RetainedTimes::ends_with_will(std::string_view subject) const {
  const Note* const known = notes_.find(subject);
  return known != nullptr && known->is_will;
}

bool RetainedTimes::ends_with_will_after(std::string_view subject, Instant at) const {
  return ends_with_will(subject) && notes_.find(subject)->noted_at > at;
}

}  // namespace rubus::mqtt_state
