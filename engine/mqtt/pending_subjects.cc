#include "engine/mqtt/pending_subjects.h"

#include <algorithm>

#include "engine/routing/mqtt_topic.h"
#include "engine/routing/subject.h"

namespace rubus::mqtt {

void PendingSubjects::add(std::string_view subject) {
  constexpr std::size_t bytes_max = 8192;
  is_incomplete_ = is_incomplete_ || subjects_.size() + subject.size() >= bytes_max;
  if (!is_incomplete_) {
    subjects_.append(subject).push_back(' ');
    memory_.set(2 * subjects_.size());
  }
}

void PendingSubjects::clear() {
  std::string().swap(subjects_);
  is_incomplete_ = false;
  memory_.set(0);
}

bool PendingSubjects::may_match(const Packet& packet, Version version) const {
  constexpr std::size_t compared_bytes_max = 32'768;
  FilterRequest request;
  // The list is empty if the messages have waited through an outage.
  if (is_incomplete_ || subjects_.empty() || decode(packet, version, request).has_value() ||
      request.filters.size() * subjects_.size() > compared_bytes_max) {
    return true;
  }
  return std::ranges::any_of(request.filters, [this](const RequestedFilter& filter) {
    const std::optional<ParsedFilter> parsed = parse_filter(filter.text);
    return parsed.has_value() && matches(parsed->subject);
  });
}

bool PendingSubjects::matches(std::string_view pattern) const {
  const std::string_view parent = parent_subject(pattern);
  for (std::string_view rest = subjects_; !rest.empty();) {
    const std::string_view subject = rest.substr(0, rest.find(' '));
    if (subject_matches(pattern, subject) ||
        (!parent.empty() && subject_matches(parent, subject))) {
      return true;
    }
    rest.remove_prefix(subject.size() + 1);
  }
  return false;
}

}  // namespace rubus::mqtt
