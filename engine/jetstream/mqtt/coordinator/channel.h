// Channel: the coordinator's end of its conversation with one gateway. Not replicated.
//
// Events leave in order, each after the state that it reports is committed. They are never sent
// again: a gateway that misses one opens a new channel.
#pragma once

#include <memory>

#include "engine/jetstream/mqtt/bus.h"
#include "engine/jetstream/mqtt/coordinator/state_log.h"

namespace rubus::mqtt_state {

class Channel {
 public:
  Channel(StateLog& log, Bus& bus, const Request& first, std::uint64_t epoch);

  GatewayId gateway() const { return gateway_; }
  std::uint64_t number() const { return number_; }
  Duration silence() const { return log_.context.step.now - heard_at_; }

  void on_request(const Request& request);
  bool has_batch() const { return !commands_.empty(); }
  std::uint64_t batch() const { return batch_; }
  Slice take_batch() { return std::exchange(commands_, {}); }

  void emit(ConnectionNumber connection, Notice notice) {
    Encoder(events_).put(Event{connection, std::move(notice)});
  }
  // Deliveries that can wait should.
  bool is_full() const { return backlog() >= window_bytes; }
  // Those that cannot wait must go elsewhere.
  bool is_overfull() const { return backlog() >= 4 * window_bytes; }
  bool has_unsealed() const { return !events_.empty(); }
  // Call after StateLog::end_entry().
  void seal();
  bool may_send() const { return !frames_.empty() && log_.has_passed(frames_.front().barrier); }
  void send_committed();
  // Makes a live gateway send a heartbeat at once.
  void probe() { bus_.send(address_, {log_.host.account().name(), Frame()}); }

  SlimDeque<SessionNumber> ready;  // sessions that may have something to deliver

 private:
  static constexpr std::uint64_t window_bytes = std::uint64_t{1} << 20U;

  struct SealedFrame {
    Barrier barrier;
    Slice events;
  };

  std::uint64_t backlog() const { return sealed_ + events_.size() - acknowledged_; }
  void send(std::string_view events);

  StateLog& log_;
  Bus& bus_;
  const GatewayId gateway_;
  const std::string address_;
  const std::uint64_t number_;
  const std::uint64_t epoch_;
  Instant heard_at_;
  std::uint64_t batch_ = 0;
  Slice commands_;
  std::string events_;
  SlimDeque<SealedFrame> frames_;
  // Offsets in the events: acknowledged_ <= sent_ <= sealed_.
  std::uint64_t acknowledged_ = 0;
  std::uint64_t sent_ = 0;
  std::uint64_t sealed_ = 0;
};

using Channels = SortedMap<GatewayId, std::unique_ptr<Channel>>;

inline Channel* find_channel(const Channels& channels, GatewayId gateway) {
  const auto found = channels.find(gateway);
  return found == channels.end() ? nullptr : found->second.get();
}

}  // namespace rubus::mqtt_state
