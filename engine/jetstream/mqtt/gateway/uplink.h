// Uplink: a gateway's end of its channel to the coordinator (ADR 58).
//
// One batch is outstanding at a time, and is repeated if it has not arrived. After a lost frame or
// a change of the coordinator the uplink opens a new channel.
#pragma once

#include "engine/jetstream/mqtt/bus.h"

namespace rubus::mqtt_state {

class Uplink {
 public:
  Uplink(StepContext& step, Bus& bus, const Account& account, GatewayId gateway)
      : step_(step),
        bus_(bus),
        account_(account),
        address_(bus.coordinator_address(account.name())),
        gateway_(gateway) {}

  bool is_open() const { return epoch_ != 0; }
  std::uint64_t commit_index() const { return commit_index_; }
  // True if the frame has the next events.
  bool on_frame(const Frame& frame);

  bool has_batch() const { return !commands_.empty(); }
  void begin_batch(std::string_view commands);
  void end_batch();
  // Publishers wait until the coordinator knows that this gateway has the events so far.
  void acknowledge();
  bool owes_acknowledgement() const { return owes_acknowledgement_; }
  // True after several seconds without an outcome or, if there is no batch, without an answer.
  bool is_stalled() const;

  // The coordinator has asked for the clock, so every server knows ADR 111.
  void send_clock() { is_timed_ = true; }
  bool is_timed() const { return is_timed_; }

  // Sends what is due. Returns false once the coordinator has been silent for too long.
  bool run(GatewayTime clock, Duration connect_wait);
  Instant wake_at() const { return send_at_; }
  // After a time in which run() was not called.
  void restart();

 private:
  void reopen();
  void note_progress();

  StepContext& step_;
  Bus& bus_;
  const Account& account_;
  const std::string address_;
  const GatewayId gateway_;
  std::uint64_t channel_ = 1;
  std::uint64_t epoch_ = 0;
  std::uint64_t received_ = 0;
  std::uint64_t acknowledged_ = 0;
  std::uint64_t commit_index_ = 0;
  std::uint64_t batch_ = 0;
  Slice commands_;
  bool must_send_batch_ = false;
  Instant batch_sent_at_;
  Duration last_round_trip_;  // of the previous batch
  Instant send_at_;
  Duration silence_;  // the sum of the unanswered intervals, which excludes pauses of this server
  Duration stall_;    // likewise, since the last progress
  std::optional<Instant> waiting_since_;  // the last request, if there was no progress after it
  bool owes_acknowledgement_ = false;
  bool is_timed_ = false;
};

}  // namespace rubus::mqtt_state
