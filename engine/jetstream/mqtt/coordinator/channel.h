// Channel: the coordinator's end of its conversation with one gateway. Not replicated.
//
// Events leave in order, each after the state that it reports is committed. They are never sent
// again: a gateway that misses one opens a new channel. The outcomes of a batch also wait
// until the other gateways have received its Live events, which are counted in rounds (ADR 86).
#pragma once

#include <limits>
#include <memory>

#include "engine/jetstream/mqtt/bus.h"
#include "engine/jetstream/mqtt/coordinator/retained_times.h"
#include "engine/jetstream/mqtt/coordinator/state_log.h"

namespace rubus::mqtt_state {

class Channel {
 public:
  Channel(StateLog& log, Bus& bus, const Request& first, std::uint64_t epoch);

  GatewayId gateway() const { return gateway_; }
  std::uint64_t number() const { return number_; }
  Duration silence() const { return log_.context.step.now - heard_at_; }

  // The times are 0 if it was a plain Request.
  void on_request(const TimedRequest& timed);
  // At most this long has a CONNECT been waiting at the gateway.
  std::uint64_t connect_wait_milliseconds() const {
    return reported_connect_wait_ + static_cast<std::uint64_t>(silence().nanoseconds / 1'000'000);
  }
  // A time from one of its commands; the present for 0.
  PublishTime translate(GatewayTime time) const;
  // At most the time since then. It compares no clocks of different servers, so a gateway that was
  // suspended ages nothing.
  Duration age_of(GatewayTime time) const;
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
  bool has_unsealed() const { return !events_.empty() || !last_events_.empty(); }
  // Encoded outcomes, which leave in one frame once the other gateways have `round`. If `is_last`,
  // they follow the other events of this step. Call both after StateLog::end_entry().
  void emit_outcomes(std::string events, std::uint64_t round, bool is_last);
  void seal();
  // The round that the next frame waits for; none if there is no frame, or it awaits a commit.
  std::optional<std::uint64_t> next_round() const;
  void send_next();

  // Whether the gateway has answered the Welcome.
  bool is_confirmed() const { return is_confirmed_; }
  // `events` are encoded. `may_be_replayed`: the log has them.
  void emit_live(std::string_view events, std::uint64_t round, bool may_be_replayed);
  // The gateway has all Live events up to this round.
  std::uint64_t received_round() const {
    return live_.empty() ? std::numeric_limits<std::uint64_t>::max() : live_.front().round - 1;
  }
  // When the oldest Live event that it has not acknowledged was sent; never() if there is none.
  Instant live_sent_at() const { return live_sent_at_; }
  bool would_lose_events() const { return acknowledged_ < unlogged_end_; }
  bool is_reachable() const { return bus_.is_heard(address_); }
  // Makes a live gateway send a heartbeat at once.
  void probe() { bus_.send(address_, {log_.host.account().name(), Frame()}); }

  SlimDeque<SessionNumber> ready;          // sessions that may have something to deliver
  std::vector<ConnectionNumber> returned;  // those of this step's connects that have a queue
  bool wants_all = true;                   // see Listen
  // Publishers do not wait for this gateway until it acknowledges an event.
  bool is_excused = false;
  std::uint64_t excused_round = 0;  // its mark as lagging stays until it has received this round

 private:
  static constexpr std::uint64_t window_bytes = std::uint64_t{1} << 20U;

  struct SealedFrame {
    Barrier barrier;
    Slice events;
    std::uint64_t round = 0;
  };
  struct LiveEnd {
    std::uint64_t round = 0;
    std::uint64_t offset = 0;
  };

  std::uint64_t backlog() const { return sealed_ + events_.size() - acknowledged_; }
  void follow_clock(GatewayTime sent_at);
  void send(std::string_view events);
  void seal_events();
  void watch_live();

  StateLog& log_;
  Bus& bus_;
  const GatewayId gateway_;
  const std::string address_;
  const std::uint64_t number_;
  const std::uint64_t epoch_;
  Instant heard_at_;
  bool has_asked_for_clock_ = false;
  std::optional<Instant> clock_zero_;  // when the gateway's clock read 0, plus the least delay
  GatewayTime sent_at_ = 0;            // of the last request
  std::uint64_t reported_connect_wait_ = 0;  // likewise
  std::uint64_t batch_ = 0;
  Slice commands_;
  bool is_confirmed_ = false;
  std::string events_;
  std::uint64_t round_ = 0;  // that events_ wait for
  std::string last_events_;
  std::uint64_t last_round_ = 0;
  SlimDeque<LiveEnd> live_;  // not acknowledged
  Instant live_sent_at_ = Instant::never();
  std::uint64_t unlogged_end_ = 0;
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
