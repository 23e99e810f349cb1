#include "engine/jetstream/mqtt/gateway/stream_writes.h"

#include <algorithm>
#include <utility>

#include "engine/meta/catalogue.h"
#include "engine/routing/subject.h"

namespace rubus::mqtt_state {

namespace {

constexpr Duration retry_interval = milliseconds(250);
constexpr std::int64_t attempts_max = 40;
constexpr std::size_t batch_messages_max = 1024;
constexpr std::size_t batch_bytes_max = std::size_t{256} << 10U;

// Keeps the position of a message. The leader refuses it.
std::string placeholder() { return encode(Publish()); }

}  // namespace

void StreamWrites::add(const StateMessage& message, const Outcome& outcome, Ticket ticket,
                       bool is_repeated) {
  auto found = queues_.find(outcome.stream);
  if (found == queues_.end()) {
    found = queues_.emplace(outcome.stream, std::make_unique<Queue>()).first;
  }
  // If the leader refuses a message with a packet id, it skips the later ones with that id. Two
  // connections seldom share one, and then both repeat their messages.
  const auto packet_id =
      static_cast<std::uint16_t>(is_repeated ? 1 + ticket.connection % 65'535 : 0);
  found->second->writes.push_back(
      {ticket, encode(Publish{message, packet_id, outcome.token}), is_repeated});
  found->second->metadata_index = std::max(found->second->metadata_index, outcome.metadata_index);
}

std::string_view StreamWrites::find_busy_stream(const Catalogue& catalogue,
                                                std::string_view subject) const {
  for (const auto& [name, queue] : queues_) {
    const CatalogueStream* const stream = catalogue.find(catalogue.find(account_.name(), name));
    if (stream == nullptr) {
      continue;
    }
    step_.work.charge(stream->config.subjects.size());
    for (const std::string& filter : stream->config.subjects) {
      if (subject_matches(filter, subject)) {
        return name;
      }
    }
  }
  return {};
}

void StreamWrites::on_reply(const StoreReply& reply) {
  const auto found = queues_.find(reply.stream);
  if (found == queues_.end() || reply.batch != found->second->batch ||
      reply.errors.size() > found->second->batch_size) {
    return;
  }
  Queue& queue = *found->second;
  if (reply.errors.empty()) {
    drop_qos_0(queue);
  } else {
    queue.attempts = 0;
  }
  SortedSet<ConnectionNumber> refused;
  for (const std::string& error : reply.errors) {
    if (!error.empty() && queue.writes.front().is_repeated) {
      refused.insert(queue.writes.front().ticket.connection);
    }
    if (error.empty()) {
      done_(queue.writes.front().ticket, StateResult::success, {});
    } else {
      done_(queue.writes.front().ticket, StateResult::quota_exceeded,
            "stream '" + found->first + "' refused the message: " + error);
    }
    queue.writes.pop_front();
  }
  if (!refused.empty()) {
    cancel(queue, refused);
  }
  queue.batch_size = 0;
  queue.send_at = {};
  if (queue.writes.empty()) {
    queues_.erase(found);
  }
}

// An earlier leader may have stored the batch.
void StreamWrites::drop_qos_0(Queue& queue) {
  for (std::size_t at = 0; at < queue.batch_size; ++at) {
    if (queue.writes[at].ticket.qos_0_bytes > 0) {
      queue.writes[at].publish = placeholder();
    }
  }
}

void StreamWrites::cancel(Queue& queue, const SortedSet<ConnectionNumber>& connections) {
  for (SlimDeque<Write> all = std::exchange(queue.writes, {}); !all.empty(); all.pop_front()) {
    if (connections.contains(all.front().ticket.connection)) {
      done_(all.front().ticket, StateResult::unavailable, "a stream refused an earlier message");
    } else {
      queue.writes.push_back(std::move(all.front()));
    }
  }
}

void StreamWrites::run() {
  for (auto at = queues_.begin(); at != queues_.end();) {
    Queue& queue = *at->second;
    if (step_.now < queue.send_at) {
      ++at;
    } else if (++queue.attempts <= attempts_max) {
      send(at->first, queue);
      ++at;
    } else {
      const std::string reason = "stream '" + at->first + "' did not answer";
      for (const Write& write : queue.writes) {
        done_(write.ticket, StateResult::unavailable, reason);
      }
      at = queues_.erase(at);
    }
  }
}

std::string StreamWrites::take_batch(Queue& queue) {
  queue.batch = ++batches_;
  std::string messages;
  while (queue.batch_size < std::min(queue.writes.size(), batch_messages_max) &&
         messages.size() < batch_bytes_max) {
    Write& write = queue.writes[queue.batch_size++];
    if (abandoned_.contains(write.ticket.connection)) {
      write.publish = placeholder();
    }
    messages += write.publish;
  }
  return messages;
}

void StreamWrites::send(std::string_view stream, Queue& queue) {
  const std::string messages = queue.batch_size == 0 ? take_batch(queue) : std::string();
  queue.send_at = step_.now + retry_interval;
  const StoreRequest request{gateway_, stream, queue.batch, queue.metadata_index, messages};
  if (!bus_.send_to_leader(stream, {account_.name(), request})) {
    --queue.attempts;  // the relay ends that wait
    queue.send_at = step_.now + retry_interval / 10;
    queue.batch_size = messages.empty() ? queue.batch_size : 0;
  }
}

Instant StreamWrites::wake_at() const {
  Instant first = Instant::never();
  for (const auto& [stream, queue] : queues_) {
    first = std::min(first, queue->send_at);
  }
  return first;
}

}  // namespace rubus::mqtt_state
