// StreamIntake: stores the batches of StreamWrites in the user streams that this server leads.
#pragma once

#include <memory>

#include "engine/jetstream/host/stream_table.h"
#include "engine/jetstream/mqtt/bus.h"

namespace rubus::mqtt_state {

class StreamIntake {
 public:
  StreamIntake(JetStreamContext& context, StreamTable& streams, Bus& bus)
      : context_(context), streams_(streams), bus_(bus) {}

  void on_request(std::string_view account, const StoreRequest& request);
  // Answers the batches that have committed.
  void run();
  bool has_work() const;

 private:
  // The last one of a gateway, kept so that a repetition is not stored again.
  struct Batch {
    std::uint64_t number = 0;
    std::vector<std::string> errors;
    std::uint64_t index = 0;
    Instant seen_at;
  };
  using Key = std::pair<std::uint32_t, GatewayId>;  // with the number of the StreamHost

  void answer_if_deleted(std::string_view account, const StoreRequest& request);
  bool is_settled(const Key& key) const;

  JetStreamContext& context_;
  StreamTable& streams_;
  Bus& bus_;
  SortedMap<Key, std::unique_ptr<Batch>> batches_;
  SortedSet<Key> unanswered_;
  Instant sweep_at_;
};

}  // namespace rubus::mqtt_state
