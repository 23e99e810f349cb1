// OrderedDelivery: chooses the next message of a consumer with `rubus.order_by`, on the leader. It
// holds back the messages of blocked keys through the log, so that it passes each only once.
// Invariant: a key's next message leaves only after the end of the previous one is committed.
#pragma once

#include <cstdint>
#include <optional>

#include "engine/consumer/consumer.h"
#include "engine/consumer/key_order.h"
#include "engine/jetstream/context/jetstream_context.h"

namespace rubus {

class StreamReplica;

class OrderedDelivery {
 public:
  static constexpr std::size_t held_max = 100'000;

  OrderedDelivery(JetStreamContext& context, StreamReplica& home, Consumer& consumer);
  ~OrderedDelivery();
  OrderedDelivery(const OrderedDelivery&) = delete;
  OrderedDelivery& operator=(const OrderedDelivery&) = delete;

  // Frees the keys whose last message has ended for good.
  void follow_commits();
  // Has the log flushed if messages wait only for that.
  void request_commit();
  bool awaits_commit() const { return is_resting_ || keys_.awaits_commit(); }
  // It looks no further before the next commit, whatever is acknowledged meanwhile.
  bool is_resting() const { return is_resting_; }
  // Finds the keys of what the consumer already has, as choose() does first, but releases no
  // message that a new filter excludes. Returns false if it has to continue later.
  bool update_keys();
  NextChoice choose();
  // The first delivery of the last choice.
  void on_delivered(std::uint64_t sequence) { keys_.add_pending(sequence, chosen_key_); }

  const KeyOrder& keys() const { return keys_; }
  bool is_waiting() const { return is_waiting_; }  // the last choice had no message
  // The last search ended because no more messages can be held back.
  bool is_full() const { return is_full_ && !consumer_.deferred().held().empty(); }
  std::uint64_t memory_bytes() const { return sizeof *this + keys_.memory_bytes(); }

 private:
  void resume_redelivery(std::uint64_t sequence);
  bool has_work_left();
  bool complete_keys(bool may_release);
  bool add_copies_before(std::uint64_t sequence);
  NextChoice choose_due_or_next();
  NextChoice choose_by_key();
  bool commit_supplies_work();
  bool may_hold_back() const;

  JetStreamContext& context_;
  StreamReplica& home_;
  Consumer& consumer_;
  KeyOrder keys_;
  KeyOrder::Key chosen_key_ = 0;
  std::size_t charged_held_ = 0;
  std::size_t finishing_run_ = 0;  // consecutive unread messages that lacked only a commit
  bool is_resting_ = false;
  bool is_waiting_ = false;
  bool is_full_ = false;
};

}  // namespace rubus
