#include "engine/mqtt_state/filter_table.h"

#include <utility>

namespace rubus::mqtt_state {

std::vector<std::string> patterns_of(std::string_view subject) {
  std::vector<std::string> patterns{std::string(subject)};
  if (subject.ends_with(".>")) {
    patterns.emplace_back(subject.substr(0, subject.size() - 2));
  }
  return patterns;
}

FilterTable::Entry::Entry(FilterTable& table, Session& owner, StateSubscription value)
    : session(owner), subscription(std::move(value)), table_(table) {
  for (const std::string& pattern : patterns_of(subscription.subject)) {
    patterns_.push_back(Subscription::create_for_service(this, pattern));
    table_.index_of(pattern).insert(patterns_.back());
  }
  table_.memory_bytes_ += memory_bytes();
  table_.snapshot_bytes_ += snapshot_bytes();
}

FilterTable::Entry::~Entry() {
  table_.memory_bytes_ -= memory_bytes();
  table_.snapshot_bytes_ -= snapshot_bytes();
  for (Subscription* const pattern : patterns_) {
    table_.index_of(subscription.subject).remove(pattern);
    Subscription::destroy(pattern);
  }
}

void FilterTable::Entry::set_unsent(const RetainedRange& range) {
  table_.snapshot_bytes_ -= snapshot_bytes();
  unsent_ = range;
  table_.snapshot_bytes_ += snapshot_bytes();
}

std::uint64_t FilterTable::Entry::memory_bytes() const {
  std::uint64_t bytes =
      128 + sizeof unsent_ + subscription.filter.size() + subscription.subject.size();
  for (const Subscription* const pattern : patterns_) {
    bytes += pattern->memory_bytes();
  }
  return bytes;
}

void FilterTable::match(std::string_view subject, std::vector<const Entry*>& found) {
  result_.clear();
  index_of(subject).match(subject, result_);
  found.clear();
  for (const Subscription* const each : result_.services) {
    found.push_back(static_cast<const Entry*>(each->service));
  }
}

}  // namespace rubus::mqtt_state
