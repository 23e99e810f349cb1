// EndlessPulls: logs the inboxes of a consumer's pull requests that have neither an expiry nor a
// heartbeat, because their clients cannot notice a loss. If such a request does not reach the next
// leader, that leader ends it with a status. See ADR 79.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "engine/consumer/consumer.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/jetstream/readers/pull_queue.h"

namespace rubus {

class StreamReplica;

class EndlessPulls {
 public:
  // The inboxes that the consumer's state lists count as missing.
  EndlessPulls(JetStreamContext& context, StreamReplica& home, Consumer& consumer,
               PullQueue& pulls);

  void on_pull(std::string_view reply) {
    std::erase_if(missing_, [reply](const Inbox& each) { return each.reply == reply; });
  }
  // Call before the waiting requests leave for the next leader.
  void on_taking_pulls();
  // The relays begin to repeat the missing requests.
  void on_resume();
  // Call after each change of the waiting requests, and at next_due().
  void run();
  Instant next_due() const {
    return is_outdated_ || !missing_.empty() ? run_at_ : Instant::never();
  }
  bool is_finished() const {
    return !is_outdated_ && missing_.empty() && consumer_.endless_pulls().empty();
  }
  std::uint64_t memory_bytes() const;

 private:
  using Inbox = PullQueue::Inbox;

  std::vector<Inbox> list_inboxes() const;
  void record(const std::vector<Inbox>& inboxes);

  JetStreamContext& context_;
  StreamReplica& home_;
  Consumer& consumer_;
  PullQueue& pulls_;
  std::vector<Inbox> missing_;
  Instant missing_since_ = context_.step.now;
  Instant run_at_;
  bool is_outdated_ = true;  // the log may not list the waiting requests
};

}  // namespace rubus
