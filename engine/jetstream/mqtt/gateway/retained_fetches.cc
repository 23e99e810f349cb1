#include "engine/jetstream/mqtt/gateway/retained_fetches.h"

#include <algorithm>

#include "engine/base/checksum.h"

namespace rubus::mqtt_state {

namespace {

constexpr std::size_t fetches_max = 16'384;
constexpr std::size_t live_retained_max = 16'384;
constexpr std::uint64_t live_retained_bytes = 32;
constexpr std::uint64_t own_topic_bytes = 32;
constexpr std::uint64_t corrected_topic_bytes = 24;
constexpr std::uint64_t no_payload = 0;  // in place of a hash: every retained message is overtaken

}  // namespace

bool RetainedFetches::is_full() const {
  return !fetches_.empty() &&
         (fetches_.size() >= fetches_max || !step_.memory.admits({Demand::growth}));
}

bool RetainedFetches::has(std::string_view filter) const {
  const std::uint64_t hash = hash_of(filter, step_.table_seed);
  const auto first = index_.lower_bound(std::pair(hash, std::uint64_t{0}));
  return first != index_.end() && first->first == hash;
}

const FetchRetained& RetainedFetches::add(const StateSubscription& subscription) {
  fetches_.push_back({++made_, subscription, 0});
  index_.emplace(hash_of(subscription.filter, step_.table_seed), made_);
  memory_.add(fetches_.back().memory_bytes());
  return fetches_.back();
}

const FetchRetained& RetainedFetches::add_correction(
    const StateSubscription& subscription, const std::vector<std::string_view>& subjects) {
  const FetchRetained& fetch = add(subscription);
  for (const std::string_view subject : subjects) {
    if (corrected_.emplace(fetch.number, hash_of(subject, step_.table_seed)).second) {
      memory_.add(corrected_topic_bytes);
    }
  }
  return fetch;
}

bool RetainedFetches::is_correcting() const {
  return !corrected_.empty() && corrected_.begin()->first == fetches_.front().number;
}

bool RetainedFetches::admits(const Deliver& delivery) const {
  const StateMessage& message = delivery.message;
  if (delivery.position.has_value() || !message.retain) {
    return true;
  }
  if (is_overtaken(message)) {
    return false;
  }
  // Without the flag, it may be a live message for a shared subscription.
  if (!is_correcting() || delivery.identifiers.empty() ||
      (delivery.identifiers.front() & plain_copy_flag) == 0) {
    return true;
  }
  return corrected_.contains(
      std::pair(fetches_.front().number, hash_of(message.subject, step_.table_seed)));
}

void RetainedFetches::cancel(std::string_view filter) {
  const std::uint64_t hash = hash_of(filter, step_.table_seed);
  for (auto at = index_.lower_bound(std::pair(hash, std::uint64_t{0}));
       at != index_.end() && at->first == hash; at = index_.erase(at)) {
    // On a new channel the fetch then finds nothing.
    fetches_[static_cast<std::size_t>(at->second - fetches_.front().number)].from =
        ~std::uint64_t{0};
  }
}

void RetainedFetches::on_progress(const FetchProgress& progress) {
  if (fetches_.empty() || fetches_.front().number != progress.number) {
    return;
  }
  FetchRetained& first = fetches_.front();
  if (progress.next.has_value()) {
    first.from = std::max(first.from, *progress.next);
    return;
  }
  for (; is_correcting(); corrected_.erase(corrected_.begin())) {
    memory_.set(memory_.bytes() - corrected_topic_bytes);
  }
  memory_.set(memory_.bytes() - first.memory_bytes());
  index_.erase(std::pair(hash_of(first.subscription.filter, step_.table_seed), progress.number));
  fetches_.pop_front();
  if (fetches_.empty()) {
    forget_live_retained();
  }
}

void RetainedFetches::forget_live_retained() {
  memory_.set(memory_.bytes() - live_retained_.size() * live_retained_bytes);
  live_retained_.clear();
}

void RetainedFetches::on_live_retained(std::string_view subject, std::string_view payload,
                                       bool is_deferred) {
  if (fetches_.empty()) {
    return;
  }
  if (live_retained_.size() >= live_retained_max || !step_.memory.admits({Demand::growth})) {
    forget_live_retained();  // only recent ones matter: the coordinator skips replaced messages
  }
  const std::pair live(made_, hash_of(payload));
  const auto [entry, is_new] = live_retained_.emplace(hash_of(subject, step_.table_seed), live);
  if (is_new) {
    memory_.add(live_retained_bytes);
  } else {
    const bool follows_older = is_deferred && entry->second.second != live.second;
    entry->second = {made_, follows_older ? no_payload : live.second};
  }
}

void RetainedFetches::note_own(const StateMessage& message) {
  forget_own(message.subject);
  if (own_.size() < live_retained_max && step_.memory.admits({Demand::growth})) {
    own_[hash_of(message.subject, step_.table_seed)] = {hash_of(message.payload), message.qos == 2};
    memory_.add(own_topic_bytes);
  }
}

bool RetainedFetches::is_own(std::string_view subject, std::string_view payload) const {
  const auto own = own_.find(hash_of(subject, step_.table_seed));
  return own != own_.end() && own->second.payload == hash_of(payload);
}

void RetainedFetches::forget_own(std::string_view subject) {
  if (!own_.empty() && own_.erase(hash_of(subject, step_.table_seed)) == 1) {
    memory_.set(memory_.bytes() - own_topic_bytes);
  }
}

void RetainedFetches::forget_own() {
  memory_.set(memory_.bytes() - own_.size() * own_topic_bytes);
  own_.clear();
}

bool RetainedFetches::is_overtaken(const StateMessage& retained) const {
  const std::uint64_t topic = hash_of(retained.subject, step_.table_seed);
  if (const auto own = own_.find(topic);
      own != own_.end() && !fetches_.empty() && fetches_.front().subscription.no_local &&
      (!own->second.may_be_repeat || is_own(retained.subject, retained.payload))) {
    return true;
  }
  const auto live = live_retained_.find(topic);
  return live != live_retained_.end() && fetches_.front().number <= live->second.first &&
         hash_of(retained.payload) != live->second.second;
}

}  // namespace rubus::mqtt_state
