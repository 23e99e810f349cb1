#include "engine/monitor/closed_clients.h"

#include <algorithm>
#include <utility>

#include "engine/routing/subscription_record.h"

namespace rubus {

namespace {

std::uint64_t closed_record_bytes(const ConnectionRecord& record) {
  const std::uint64_t jwt_bytes = record.jwt == nullptr ? 0
                                                        : 256 + 2 * record.jwt->jwt.size() +
                                                              record.jwt->user_name.size() +
                                                              64 * record.jwt->tags.size();
  return 512 + jwt_bytes + record.name.size() + record.lang.size() + record.version.size() +
         record.user.size() + record.mqtt_client.size();
}

}  // namespace

void ClosedClients::add(ConnectionRecord record, std::size_t kept_max, std::uint64_t bytes_max) {
  record.tls_facts.reset();  // certificates are shown only while a connection is open
  record_bytes_ += closed_record_bytes(record);
  bytes_kept_ += bytes_of(record.subscription_records);
  records_.push_back(std::move(record));
  ++total_;
  while (records_.size() > kept_max || record_bytes_ > bytes_max) {
    record_bytes_ -= closed_record_bytes(records_.front());
    strip(records_.front());
    records_.pop_front();
    stripped_ -= stripped_ > 0 ? 1 : 0;
  }
  strip_oldest(bytes_max);
}

void ClosedClients::set_list(ClientNumber client, std::vector<SubscriptionRecord> list,
                             std::uint64_t bytes_max) {
  for (std::size_t end = records_.size(); end > stripped_; --end) {
    if (ConnectionRecord& record = records_[end - 1]; record.number == client) {
      bytes_kept_ += bytes_of(list);
      record.subscription_records = std::move(list);
      strip_oldest(std::max(bytes_max, record_bytes_));
      return;
    }
  }
}

void ClosedClients::strip_oldest(std::uint64_t bytes_max) {
  while (bytes_kept_ > closed_subscriptions_bytes_max || bytes() > bytes_max) {
    strip(records_[stripped_]);
    ++stripped_;
  }
}

void ClosedClients::strip(ConnectionRecord& record) {
  bytes_kept_ -= bytes_of(record.subscription_records);
  record.subscription_records = std::vector<SubscriptionRecord>();
}

}  // namespace rubus
