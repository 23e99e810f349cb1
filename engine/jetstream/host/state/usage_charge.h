// UsageCharge: charges the bytes of one stream to its account, the server and the memory budget.
#pragma once

#include <cstdint>

#include "engine/jetstream/context/jetstream_context.h"
#include "engine/jetstream/host/message_id_quota.h"

namespace rubus {

class UsageCharge {
 public:
  static constexpr std::uint64_t memory_message_overhead = 80;

  UsageCharge(JetStreamContext& context, AccountStreams& account, Stream& stream, bool is_in_memory)
      : context_(context),
        account_(account),
        stream_(stream),
        is_in_memory_(is_in_memory),
        id_quota_(context.step, account.account, stream) {}
  ~UsageCharge() { charge(0); }
  UsageCharge(const UsageCharge&) = delete;
  UsageCharge& operator=(const UsageCharge&) = delete;

  MessageIdQuota& id_quota() { return id_quota_; }
  // Call after the stream has changed.
  void update() {
    if (stream_.config().replicas != replicas_) [[unlikely]] {
      change_tier();
    }
    charge(stream_.bytes());
    id_quota_.update();
  }

 private:
  std::uint64_t& tier_bytes() {
    return account_.tier_usage[tier_].stored.of(stream_.config().storage);
  }
  void change_tier() {
    tier_bytes() -= charged_;
    replicas_ = stream_.config().replicas;
    tier_ = AccountStreams::tier_index(replicas_);
    tier_bytes() += charged_;
  }
  void charge(std::uint64_t bytes) {
    const std::uint64_t growth = bytes - charged_;  // modulo 2^64 when the stream shrinks
    const StorageKind storage = stream_.config().storage;
    account_.stored.of(storage) += growth;
    account_.tier_usage[tier_].stored.of(storage) += growth;
    context_.stored.of(storage) += growth;
    if (is_in_memory_ && bytes > charged_) {
      context_.growth.charge_locally(growth + memory_message_overhead);
    }
    charged_ = bytes;
  }

  JetStreamContext& context_;
  AccountStreams& account_;
  std::int64_t replicas_ = 1;
  std::size_t tier_ = 0;  // of replicas_
  const Stream& stream_;
  const bool is_in_memory_;
  MessageIdQuota id_quota_;
  std::uint64_t charged_ = 0;
};

}  // namespace rubus
