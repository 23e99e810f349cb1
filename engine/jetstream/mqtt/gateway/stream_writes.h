// StreamWrites: stores a gateway's QoS 1 and 2 messages in user streams. Each stream has one batch
// outstanding, which keeps the order across elections. Until the leader answers, the gateway
// repeats only the batch's number. A leader that lacks the batch stores it as empty and answers so
// (ADR 185). A QoS 0 message takes this path only to stay behind earlier ones, and is never
// repeated.
#pragma once

#include <functional>
#include <memory>

#include "engine/base/slim_deque.h"
#include "engine/jetstream/mqtt/bus.h"

namespace rubus {
class Catalogue;
}

namespace rubus::mqtt_state {

class StreamWrites {
 public:
  struct Ticket {
    ConnectionNumber connection = 0;
    std::uint64_t reply = 0;        // the number of its PUBACK or PUBREC on that connection
    std::uint64_t qos_0_bytes = 0;  // what a QoS 0 message is charged; 0 for others
  };
  // Must not call add(). After StateResult::unavailable the message may or may not be stored.
  using Done = std::function<void(Ticket, StateResult, std::string_view reason)>;

  StreamWrites(StepContext& step, Bus& bus, const Account& account, GatewayId gateway, Done done)
      : step_(step), bus_(bus), account_(account), gateway_(gateway), done_(std::move(done)) {}

  // `is_repeated`: after a refusal the client sends it again, and later ones must not overtake it.
  void add(const StateMessage& message, const Outcome& outcome, Ticket ticket, bool is_repeated);
  // The stream with unanswered messages that takes this subject; empty if there is none.
  std::string_view find_busy_stream(const Catalogue& catalogue, std::string_view subject) const;
  // Sends no message of that connection from now on. Call forget() when all of them are done.
  void abandon(ConnectionNumber connection) { abandoned_.insert(connection); }
  void forget(ConnectionNumber connection) { abandoned_.erase(connection); }
  void on_reply(const StoreReply& reply);
  void run();
  Instant wake_at() const;

 private:
  struct Write {
    Ticket ticket;
    std::string publish;
    bool is_repeated = false;
  };
  struct Queue {
    SlimDeque<Write> writes;
    std::uint64_t batch = 0;
    std::size_t batch_size = 0;  // 0: none is outstanding
    std::int64_t attempts = 0;
    std::uint64_t metadata_index = 0;
    Instant send_at;
  };

  void cancel(Queue& queue, const SortedSet<ConnectionNumber>& connections);
  static void drop_qos_0(Queue& queue);
  std::string take_batch(Queue& queue);
  void send(std::string_view stream, Queue& queue);

  StepContext& step_;
  Bus& bus_;
  const Account& account_;
  const GatewayId gateway_;
  const Done done_;
  SortedMap<std::string, std::unique_ptr<Queue>> queues_;  // none is empty
  SortedSet<ConnectionNumber> abandoned_;
  std::uint64_t batches_ = 0;
};

}  // namespace rubus::mqtt_state
