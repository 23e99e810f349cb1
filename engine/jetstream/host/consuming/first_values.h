// FirstValues: decides on the leader for how long the replicas keep the first values of a watcher
// that writes have replaced or removed. See ADR 120.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/consumer/consumer.h"
#include "engine/jetstream/context/jetstream_context.h"

namespace rubus {

class StreamReplica;

class FirstValues {
 public:
  FirstValues(JetStreamContext& context, StreamReplica& home, Consumer& consumer)
      : context_(context), home_(home), consumer_(consumer) {}

  // For a consumer that has just been created.
  void begin();
  // Stops if the watcher has stalled, or if the stream keeps too much.
  void check_limits();
  // From now on the watcher skips the first values that have left the stream.
  void stop(std::string_view reason);
  void restart_timer() { active_at_ = context_.step.now; }
  Instant next_due() const;

 private:
  JetStreamContext& context_;
  StreamReplica& home_;
  Consumer& consumer_;
  Instant active_at_;
  std::uint64_t message_bytes_ = 0;  // the largest average of the stream while it kept them
};

}  // namespace rubus
