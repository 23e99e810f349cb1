#include "engine/jetstream/mqtt/gateway/uplink.h"

#include <algorithm>

namespace rubus::mqtt_state {

namespace {

constexpr Duration open_interval = milliseconds(50);
constexpr Duration retry_interval = milliseconds(250);
constexpr Duration heartbeat_interval = seconds(1);
// Longer than an election and the start of a coordinator.
constexpr Duration stall_max = seconds(3);
constexpr Duration round_trip_max = seconds(2);  // a lost batch is repeated before that stall
constexpr std::uint64_t acknowledge_bytes = std::uint64_t{256} << 10U;

}  // namespace

bool Uplink::on_frame(const Frame& frame) {
  if (frame.channel == 0) {
    owes_acknowledgement_ = owes_acknowledgement_ || is_timed_;  // so an idle gateway answers too
    send_at_ = step_.now;
  }
  if (frame.channel != channel_) {
    return false;
  }
  if (frame.offset == 0 && frame.events.empty()) {
    return false;  // the sender has not confirmed that it leads
  }
  if (frame.offset != received_ || (is_open() && frame.epoch != epoch_)) {
    reopen();
    return false;
  }
  // On a slow link, events and the answers to earlier heartbeats arrive before the batch does.
  const bool is_lost =
      frame.events.empty() && step_.now >= batch_sent_at_ + last_round_trip_ + retry_interval;
  if (has_batch() && frame.batch < batch_ && (!is_open() || is_lost)) {
    must_send_batch_ = true;
  }
  if (!is_open()) {
    acknowledge();
  }
  if (!has_batch()) {
    note_progress();
  }
  epoch_ = frame.epoch;
  silence_ = {};
  commit_index_ = frame.commit_index;
  received_ += frame.events.size();
  if (must_send_batch_ || received_ - acknowledged_ >= acknowledge_bytes) {
    send_at_ = step_.now;
  }
  return !frame.events.empty();
}

void Uplink::begin_batch(std::string_view commands) {
  ensure(is_open() && !has_batch(), "one batch is outstanding at a time");
  ++batch_;
  commands_ = Slice::copy_of(step_.pool, commands);
  must_send_batch_ = true;
  send_at_ = step_.now;
}

void Uplink::end_batch() {
  commands_ = {};
  last_round_trip_ = std::min(step_.now - batch_sent_at_, round_trip_max);
  note_progress();
}

void Uplink::note_progress() {
  stall_ = {};
  waiting_since_.reset();
}

bool Uplink::is_stalled() const { return stall_ >= stall_max; }

void Uplink::acknowledge() {
  owes_acknowledgement_ = true;
  send_at_ = step_.now;
}

bool Uplink::run(GatewayTime clock, Duration connect_wait) {
  if (step_.now < send_at_) {
    return true;
  }
  if (silence_ >= seconds(gateway_timeout_seconds)) {
    silence_ = {};
    reopen();
    return false;
  }
  stall_ = stall_ + std::min(step_.now - waiting_since_.value_or(step_.now), heartbeat_interval);
  waiting_since_ = step_.now;
  owes_acknowledgement_ = false;
  Request request{gateway_, channel_, epoch_, received_, batch_, {}};
  if (std::exchange(must_send_batch_, false)) {
    request.commands = commands_.view();
    batch_sent_at_ = step_.now;
  }
  acknowledged_ = received_;
  const auto waited = static_cast<std::uint64_t>(connect_wait.nanoseconds / 1'000'000);
  bus_.send(address_, is_timed_ ? Envelope{account_.name(), TimedRequest{request, clock, waited}}
                                : Envelope{account_.name(), request});
  Duration interval = has_batch() || silence_ > Duration() ? retry_interval : heartbeat_interval;
  interval = is_open() ? interval : open_interval;
  send_at_ = step_.now + interval;
  silence_ = silence_ + interval;
  return true;
}

void Uplink::restart() {
  note_progress();
  silence_ = {};
  reopen();
}

void Uplink::reopen() {
  ++channel_;
  epoch_ = received_ = acknowledged_ = 0;
  must_send_batch_ = false;
  send_at_ = step_.now;
}

}  // namespace rubus::mqtt_state
