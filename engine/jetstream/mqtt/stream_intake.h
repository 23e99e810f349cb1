// StreamIntake: stores the batches of StreamWrites in the user streams that this server leads.
#pragma once

#include <memory>
#include <optional>

#include "engine/jetstream/host/stream_table.h"
#include "engine/jetstream/mqtt/bus.h"

namespace rubus::mqtt_state {

class StreamIntake {
 public:
  StreamIntake(JetStreamContext& context, StreamTable& streams, Bus& bus)
      : context_(context), streams_(streams), bus_(bus) {}

  // False for the headers of an atomic batch or a schedule.
  static bool supports(std::string_view headers);

  void on_request(std::string_view account, const StoreRequest& request);
  // Stores the batches that have waited, and answers those that have committed.
  void run();
  bool has_work() const;

 private:
  // The last one of a gateway, kept so that a repetition is not stored again.
  struct Batch {
    std::uint64_t number = 0;
    std::vector<std::string> errors;
    std::uint64_t index = 0;
    Instant seen_at;
    Slice messages;  // while it waits
    // It follows the engine's own publishes, such as those of closed connections, and then the
    // stream's queue.
    std::uint64_t own_mark = 0;
    std::optional<std::uint64_t> queue_mark;
    std::shared_ptr<const Trim::Outcome> awaited_trim;  // by its first message
  };
  using Key = std::pair<std::uint32_t, GatewayId>;  // with the number of the StreamHost

  void answer_if_deleted(std::string_view account, const StoreRequest& request);
  bool needs_queue_mark(const Batch& batch) const;
  void mark_queue(StreamHost& host, Batch& batch) const;
  static bool is_ready(StreamHost& host, const Batch& batch);
  bool ends_waiting(const Key& key) const;
  void store_waiting();
  // False if the first message has to wait.
  bool store(StreamHost& host, const Key& key, std::string_view messages);
  bool is_settled(const Key& key) const;

  JetStreamContext& context_;
  StreamTable& streams_;
  Bus& bus_;
  SortedMap<Key, std::unique_ptr<Batch>> batches_;
  std::vector<Key> waiting_;  // in the order of arrival
  SortedSet<Key> unanswered_;
  Instant sweep_at_;
};

}  // namespace rubus::mqtt_state
