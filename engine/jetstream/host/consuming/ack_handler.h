// AckHandler: turns what clients say about deliveries, and the end of a message's last delivery,
// into log steps and advisories. Only the leader uses it.
#pragma once

#include <cstdint>

#include "engine/base/text_number.h"
#include "engine/consumer/ack.h"
#include "engine/consumer/consumer.h"
#include "engine/jetstream/context/jetstream_context.h"

namespace rubus {

class StreamReplica;

class AckHandler {
 public:
  AckHandler(JetStreamContext& context, StreamReplica& home, Consumer& consumer)
      : context_(context), home_(home), consumer_(consumer) {}

  // Returns false if on_ack() has to wait for the stream's index.
  bool load_for(const AckSubject& subject) const;
  // Returns false if a crash or reset undid the delivery. It will be repeated, so the client must
  // get no confirmation. The same goes for the ack of a message that only shares the sequence.
  bool on_ack(const AckSubject& subject, const Ack& ack);
  // Logs and announces the messages that have reached max_deliver or have left the stream.
  void announce_given_up();
  void record(const ConsumerEvent& event);

 private:
  const ConsumerConfig& config() const { return consumer_.config(); }
  bool logs_events() const;
  void acknowledge(const AckSubject& subject);
  void sample(const PendingMessage& message);
  void leave_after_last_delivery(std::uint64_t sequence);
  std::optional<WallTime> time_before_reuse(const AckSubject& subject) const;
  bool finishes_forgotten_job(std::uint64_t sequence, AckKind kind) const;
  bool is_for_another_message(const AckSubject& subject) const;
  bool may_set_aside() const;
  void set_leaving_messages_aside();
  void move_earlier_dead_letters();

  JetStreamContext& context_;
  StreamReplica& home_;
  Consumer& consumer_;
  mutable NumberRun earliest_digits_;
  std::int64_t sample_credit_ = 0;  // percent
};

}  // namespace rubus
