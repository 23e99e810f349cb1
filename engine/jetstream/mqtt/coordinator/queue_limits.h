// QueueLimits: keeps the queue of each session within its limits (ADR 57).
#pragma once

#include "engine/jetstream/mqtt/coordinator/feed.h"

namespace rubus::mqtt_state {

class QueueLimits {
 public:
  QueueLimits(StateLog& log, Feeds& feeds) : log_(log), feeds_(feeds) {}

  // Whether the queue is longer than what every session may keep while memory lasts.
  static bool has_backlog(const Session& session);
  bool is_full(const Session& session) const;
  // Whether the client is acknowledging, but so slowly that its publishers should wait.
  bool is_falling_behind(const Session& session) const;

  // Whether a QoS 0 message may take a place in the queue, to keep its order.
  bool takes_qos_0(const Session& session) const;

  void remove_expired(Session& session);
  // If the queue is full: gives up the items whose acknowledgement the client has skipped.
  void remove_skipped(Session& session);
  // True if the queue is full and `discard: new` is set. Logs the client.
  bool refuses(const Session& session) const;
  // Before a message of `size` bytes is queued: discards the oldest ones if the queue is full.
  void discard_for(Session& session, std::uint64_t size);

 private:
  std::uint64_t oldest_discardable(const Session& session) const;
  bool has_work_left() const { return !log_.context.step.work.is_spent(); }
  bool is_under_pressure() const;
  bool lacks_memory(const Session& session) const;
  bool is_keeping_up(const Session& session) const;
  bool has_skipped_oldest(const Session& session) const;
  bool has_reached(const Session& session, std::int64_t divisor) const;
  void remove(Session& session, std::uint64_t position);
  void count_drop(const Session& session, std::string_view effect) const;

  StateLog& log_;
  Feeds& feeds_;
};

}  // namespace rubus::mqtt_state
