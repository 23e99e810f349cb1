#include "engine/routing/subscription_record.h"

#include <string>
#include <utility>

#include "engine/routing/subject.h"

namespace rubus {

SubscriptionRecord record_of(const Subscription& subscription) {
  if (subscription.kind == SubscriptionKind::peer) {
    std::string sid = std::string(subscription.sid()).append(" ").append(subscription.subject());
    if (subscription.is_queue()) {
      sid.append(" ").append(subscription.queue());
    }
    return {std::string(subscription.subject()), std::string(subscription.queue()), std::move(sid),
            subscription.delivered, 0};
  }
  return {std::string(subscription.subject()), std::string(subscription.queue()),
          std::string(subscription.sid()), subscription.delivered, subscription.delivered_max};
}

std::vector<SubscriptionRecord> record_subscriptions(const Subscription* first) {
  std::vector<SubscriptionRecord> records;
  for (const Subscription* at = first; at != nullptr; at = at->owner_next) {
    records.push_back(record_of(*at));
  }
  return records;
}

std::vector<SubscriptionRecord> record_subscriptions(const Subscription* first,
                                                     std::string_view test,
                                                     SubscriptionRoom& room) {
  std::vector<SubscriptionRecord> records;
  for (const Subscription* at = first; at != nullptr && room.bytes_left > 0; at = at->owner_next) {
    if (test.empty() || subject_matches(at->subject(), test)) {
      records.push_back(record_of(*at));
      room.take(records.back());
    }
  }
  return records;
}

std::vector<SubscriptionRecord> record_last_subscriptions(const Subscription* first) {
  SubscriptionRoom room{closed_subscriptions_bytes_max};
  std::vector<SubscriptionRecord> records = record_subscriptions(first, {}, room);
  return room.bytes_left == 0 ? std::vector<SubscriptionRecord>() : std::move(records);
}

std::size_t bytes_of(const std::vector<SubscriptionRecord>& records) {
  std::size_t sum = 0;
  for (const SubscriptionRecord& each : records) {
    sum += each.bytes();
  }
  return sum;
}

}  // namespace rubus
