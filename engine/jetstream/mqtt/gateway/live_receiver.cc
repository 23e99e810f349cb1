#include "engine/jetstream/mqtt/gateway/live_receiver.h"

#include <algorithm>

#include "engine/mqtt_state/filter_table.h"
#include "engine/mqtt_state/live_copy.h"
#include "engine/routing/subject.h"
#include "engine/session/client_connection.h"

namespace rubus::mqtt_state {

namespace {

constexpr std::size_t publishing_gateways_max = 256;
constexpr std::size_t unordered_topics_max = 1024;
constexpr std::size_t unordered_bytes_max = std::size_t{64} << 10U;
constexpr Duration refresh_delay = milliseconds(2500);  // more than two OutageNotice intervals

}  // namespace

// A new leader executes a batch again if it was not logged. A retained message may then have
// another place in the order, so it is delivered again, unless the subscribers have a later one
// that is about to be stored.
bool LiveReceiver::is_repeated(const LiveMessage& live, const StateMessage& message,
                               const UnstoredRetained& unstored) {
  if (live.serial == 0) {
    return false;
  }
  if (serials_.size() >= publishing_gateways_max) {
    serials_.clear();
  }
  std::uint64_t& highest = serials_[live.publisher.gateway];
  const bool is_answered =
      live.publisher.gateway == self_ && message.qos == 0 && live.serial <= answered_serial_;
  const bool is_known = live.serial <= highest || is_answered;
  highest = std::max(highest, live.serial);
  return message.retain ? is_answered && unstored.has_published(message.subject) : is_known;
}

void LiveReceiver::on_live(const Live& event, mqtt::SessionClient* publisher,
                           const UnstoredRetained& unstored) {
  const LiveMessage& live = event.live;
  if (event.is_replayed && live.position <= position_) {
    return;
  }
  position_ = live.position == 0 ? position_ : live.position;
  StateMessage message;
  if (!decode(live.message, message) || !is_well_formed(message) ||
      is_repeated(live, message, unstored)) {
    return;
  }
  if (message.retain && unordered_.erase(message.subject) == 1) {
    unordered_bytes_ -= message.subject.size();
  }
  // Shared subscriptions, NATS clients and other accounts get the copy that travels over routes.
  subscribers_.plain.clear();
  for (Subscription* const each :
       account_.cache().find(account_.index(), message.subject)->result.plain) {
    if (each->kind == SubscriptionKind::client &&
        each->session->protocol() == ClientProtocol::mqtt) {
      subscribers_.plain.push_back(each);
    }
  }
  if (subscribers_.empty()) {
    return;
  }
  for (const ConnectionKey& key : live.queued_for) {
    if (key.gateway == self_) {
      queued_for_.insert(key.connection);
    }
  }
  message.origin = {live.origin, live.is_reply_restricted};
  is_delivering_ = true;
  LiveCopy(jetstream_.step, account_, message, {live.is_routed, false, true, false})
      .fan_out(jetstream_.delivery, subscribers_, publisher);
  is_delivering_ = false;
  queued_for_.clear();
}

void LiveReceiver::on_watermark(const Watermark& watermark) {
  position_ = std::max(position_, watermark.position);
  seen_sequence_ = watermark.sequence;
}

void LiveReceiver::note_unordered(std::string_view subject) {
  if (unordered_.size() < unordered_topics_max && unordered_bytes_ < unordered_bytes_max) {
    unordered_bytes_ += unordered_.emplace(subject).second ? subject.size() : 0;
  } else {
    has_overflowed_ = true;
  }
  postpone_refresh();
}

void LiveReceiver::postpone_refresh() { refresh_at_ = jetstream_.step.now + refresh_delay; }

std::optional<std::vector<std::string_view>> LiveReceiver::find_unordered(
    std::string_view filter_subject) const {
  if (has_overflowed_) {
    return std::nullopt;
  }
  std::vector<std::string_view> found;
  for (const std::string& pattern : patterns_of(filter_subject)) {
    const std::string_view prefix =
        std::string_view(pattern).substr(0, pattern.find_first_of("*>"));
    for (auto at = unordered_.lower_bound(prefix);
         at != unordered_.end() && at->starts_with(prefix); ++at) {
      if (subject_matches(pattern, *at)) {
        found.emplace_back(*at);
      }
    }
  }
  return found;
}

void LiveReceiver::on_refreshed() {
  unordered_.clear();
  unordered_bytes_ = 0;
  has_overflowed_ = false;
}

}  // namespace rubus::mqtt_state
