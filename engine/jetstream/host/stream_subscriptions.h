// StreamSubscriptions: the subjects on which the leader of a stream listens.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/accounts/account.h"
#include "engine/routing/service.h"
#include "engine/stream/stream_config.h"

namespace rubus {

class StreamSubscriptions {
 public:
  explicit StreamSubscriptions(Account& account) : account_(account) {}
  ~StreamSubscriptions() { clear(); }
  StreamSubscriptions(const StreamSubscriptions&) = delete;
  StreamSubscriptions& operator=(const StreamSubscriptions&) = delete;

  void subscribe(const StreamConfig& config, std::uint32_t stream_number, bool may_fail_over,
                 const std::string& ack_scope);
  // The same subjects, for services of ServiceKind::stand_in.
  void stand_in(const Service& for_messages, const Service& for_requests, const std::string& name,
                std::span<const std::string> subjects, const std::string& ack_scope);
  // Without the index and interest entries, which those of the leader's subscriptions cover.
  std::uint64_t memory_bytes() const;
  void add(ServiceKind kind, std::uint32_t number, std::string_view subject);
  // `service` must outlive the subscription.
  void add(const Service& service, std::string_view subject);
  bool empty() const { return entries_.empty(); }
  void clear();
  // Withdrawn subscriptions still receive messages, but other servers stop sending them.
  void set_advertised(bool is_advertised);
  void count_interest() const;

 private:
  struct Entry {
    std::unique_ptr<Service> service;
    Subscription* subscription = nullptr;
  };

  Account& account_;
  std::vector<Entry> entries_;
  bool is_advertised_ = true;
};

}  // namespace rubus
