// Advisories: events that JetStream publishes for those who watch; made only if somebody listens.
// Source: jetstream_api.md section 13.
#pragma once

#include <string_view>

#include "engine/consumer/consumer.h"

namespace rubus {

class Account;
class StreamLog;
struct JetStreamContext;

inline constexpr std::string_view api_audit_subject = "$JS.EVENT.ADVISORY.API";

// Those of one stream and its consumers, called as nats-server calls them.
class StreamAdvisories {
 public:
  StreamAdvisories(JetStreamContext& context, Account& account, const Stream& stream)
      : context_(context), account_(account), stream_(stream) {}

  // `action`: create, modify, delete.
  void stream_action(std::string_view action) const;
  void consumer_action(const Consumer& consumer, std::string_view action) const;
  // This node leads it from now on. Without replicas there is no election to announce.
  void leader_elected(const StreamLog& log, const Consumer* consumer = nullptr) const;
  void possible_loss(std::uint64_t last_kept, std::uint64_t next) const;
  void batch_abandoned(std::string_view batch, std::string_view reason) const;
  void consumer_pause(const Consumer& consumer) const;
  void max_deliver(const Consumer& consumer, const PendingMessage& message) const;
  void nak(const Consumer& consumer, const PendingMessage& message) const;
  void terminated(const Consumer& consumer, const PendingMessage& message,
                  std::string_view reason) const;
  void pinned(const Consumer& consumer, std::string_view group, std::string_view id) const;
  void unpinned(const Consumer& consumer, std::string_view group, std::string_view reason) const;
  // The metric of `sample_freq`.
  void ack_sample(const Consumer& consumer, const PendingMessage& message) const;

 private:
  template <class Write>
  void advise(std::string_view event, std::string_view consumer, std::string_view type,
              const Write& write) const;

  JetStreamContext& context_;
  Account& account_;
  const Stream& stream_;
};

}  // namespace rubus
