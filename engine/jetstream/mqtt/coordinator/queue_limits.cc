#include "engine/jetstream/mqtt/coordinator/queue_limits.h"

#include <algorithm>

#include "engine/jetstream/mqtt/state_memory.h"
#include "engine/text/quoted.h"

namespace rubus::mqtt_state {

namespace {

constexpr std::size_t assured_messages = 100;
constexpr std::uint64_t assured_bytes = std::uint64_t{1} << 20U;

// The first unfinished item from `from` on that was never sent; otherwise the end of the queue.
std::uint64_t oldest_unsent(const Session& session, std::uint64_t from = 0) {
  std::uint64_t position =
      std::clamp(std::max(from, session.sent), session.first_position, session.end_position());
  while (position < session.end_position() && session.find_item(position) == nullptr) {
    ++position;
  }
  return position;
}

}  // namespace

bool QueueLimits::has_backlog(const Session& session) {
  return session.queue.size() >= assured_messages || session.queued_bytes >= assured_bytes;
}

bool QueueLimits::is_full(const Session& session) const {
  if (has_reached(session, 1)) {
    return true;
  }
  const bool discards_old = !log_.context.step.options->mqtt.discards_new;
  return !is_keeping_up(session) &&
         ((discards_old && has_backlog(session) && is_under_pressure()) || lacks_memory(session));
}

bool QueueLimits::is_falling_behind(const Session& session) const {
  return is_keeping_up(session) &&
         (has_reached(session, 2) ||
          (has_backlog(session) && (is_under_pressure() || lacks_memory(session)))) &&
         !has_skipped_oldest(session);
}

// Finished items of QoS 0 must not fill the queue, because they prove no acknowledgement skipped.
bool QueueLimits::takes_qos_0(const Session& session) const {
  const Feed* const feed = feeds_.find(session);
  return !is_full(session) && (feed == nullptr || !feed->is_clogged());
}

void QueueLimits::remove_skipped(Session& session) {
  while (is_full(session) && has_skipped_oldest(session)) {
    feeds_.find(session)->give_up_oldest();
    feeds_.wake(session);
  }
}

// A message that was sent is sent again even if it has expired, unless the queue is full.
void QueueLimits::remove_expired(Session& session) {
  do {
    const std::uint64_t position =
        is_full(session) ? oldest_discardable(session) : oldest_unsent(session);
    const QueueItem* const item = session.find_item(position);
    if (item == nullptr || !log_.has_expired(*item)) {
      return;
    }
    remove(session, position);
  } while (has_work_left());
}

bool QueueLimits::refuses(const Session& session) const {
  if (!log_.context.step.options->mqtt.discards_new || !is_full(session)) {
    return false;
  }
  count_drop(session, "messages for it are refused");
  return true;
}

// Under pressure a queue stops growing, but keeps what it has.
void QueueLimits::discard_for(Session& session, std::uint64_t size) {
  if (log_.context.step.options->mqtt.discards_new || !is_full(session)) {
    return;
  }
  const std::uint64_t bytes_before = session.queued_bytes;
  const auto must_free_more = [&] {
    return has_reached(session, 1) || (session.queued_bytes >= assured_bytes && is_full(session) &&
                                       session.queued_bytes + size > bytes_before);
  };
  bool has_discarded = false;
  while (!has_discarded || (must_free_more() && has_work_left())) {
    const std::uint64_t position = oldest_discardable(session);
    if (position == session.end_position()) {
      // Everything is in flight. The new message stays unsent, so that the next can replace it.
      if (Feed* const feed = feeds_.find(session)) {
        feed->hold();
      }
      return;
    }
    remove(session, position);
    count_drop(session, "its oldest messages are discarded");
    has_discarded = true;
  }
}

// A message that was sent keeps its packet id while the client may use it: during the connection,
// and at QoS 2 also in the next one. One that is being loaded stays too, or a steady publisher
// could keep the client from receiving anything.
std::uint64_t QueueLimits::oldest_discardable(const Session& session) const {
  if (!session.is_connected() && !session.queue.empty() && session.queue.front().qos == 1) {
    return session.first_position;
  }
  const Feed* const feed = feeds_.find(session);
  return oldest_unsent(session, feed == nullptr ? 0 : feed->due_end());
}

// Abandoned sessions must stop growing before publishers have to be refused.
bool QueueLimits::is_under_pressure() const {
  const MemoryBudget& memory = log_.context.step.memory;
  return log_.table.queue_memory_bytes() > 2 * memory.cap(shares::backlog) ||
         log_.exceeds_disk_share(4);
}

// The long queues stop growing first. An empty one takes a message, which costs a small part of
// what its session does.
bool QueueLimits::lacks_memory(const Session& session) const {
  if (session.queue.empty() || log_.context.growth.is_ample()) {
    return false;
  }
  const std::uint64_t held =
      held_as_member(session.queue.size() * queued_item_bytes, log_.table.persistent_sessions(),
                     memory_of_queues(log_.table));
  return !log_.host.log().admits({Demand::growth, held});
}

bool QueueLimits::is_keeping_up(const Session& session) const {
  return session.is_connected() && log_.context.step.now < session.progress_at + seconds(10);
}

bool QueueLimits::has_skipped_oldest(const Session& session) const {
  const Feed* const feed = feeds_.find(session);
  return feed != nullptr && feed->has_skipped_oldest();
}

bool QueueLimits::has_reached(const Session& session, std::int64_t divisor) const {
  const MqttOptions& options = log_.context.step.options->mqtt;
  return std::cmp_greater_equal(session.queue.size(), options.max_queued_messages / divisor) ||
         std::cmp_greater_equal(session.queued_bytes, options.max_queued_bytes / divisor);
}

void QueueLimits::remove(Session& session, std::uint64_t position) {
  if (position == session.first_position) {
    log_.change(session, Acknowledge{position, true}, Urgency::lazy);
  } else {
    // Urgent: later items get other packet ids, which a new leader must know once they are sent.
    log_.context.step.work.charge((position - session.first_position) / 4);
    log_.change(session, Discarded{position});
  }
}

void QueueLimits::count_drop(const Session& session, std::string_view effect) const {
  log_.count_drop("the queue of MQTT client " + in_quotes(session.client_id) + " is full, so " +
                  std::string(effect));
}

}  // namespace rubus::mqtt_state
