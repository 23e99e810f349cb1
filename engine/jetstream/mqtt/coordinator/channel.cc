#include "engine/jetstream/mqtt/coordinator/channel.h"

#include <algorithm>

namespace rubus::mqtt_state {

namespace {

Duration length_of(GatewayTime time) {
  constexpr GatewayTime time_max = GatewayTime{1} << 42U;  // sums of nanoseconds cannot overflow
  return milliseconds(static_cast<std::int64_t>(std::min(time, time_max)));
}

}  // namespace

Channel::Channel(StateLog& log, Bus& bus, const Request& first, std::uint64_t epoch)
    : log_(log),
      bus_(bus),
      gateway_(first.gateway),
      address_(bus.gateway_address(first.gateway)),
      number_(first.channel),
      epoch_(epoch) {
  log_.confirm_leadership();
  emit(0, Welcome());
}

void Channel::follow_clock(GatewayTime sent_at) {
  if (!has_asked_for_clock_ && log_.is_dated()) {
    has_asked_for_clock_ = true;
    emit(0, WantsClock());
  }
  if (sent_at != 0) {
    // The fastest request gives the best estimate, but the two clocks may drift apart.
    const Instant zero = log_.context.step.now - length_of(sent_at);
    clock_zero_ = std::min(zero, clock_zero_.value_or(zero) + silence() / 1000);
  }
}

// Below feature level 5 the gateway's clock is its wall clock, which is compared with this one.
PublishTime Channel::translate(GatewayTime time) const {
  const StepContext& step = log_.context.step;
  if (time == 0) {
    return {step.now, 0, 0};
  }
  const Instant zero = clock_zero_.value_or(step.now - (step.wall - WallTime()));
  return {std::min(step.now, zero + length_of(time + 1)), gateway_, time};  // rounded up
}

Duration Channel::age_of(GatewayTime time) const {
  return time == 0 || sent_at_ < time ? Duration() : length_of(sent_at_ - time) + silence();
}

void Channel::on_request(const TimedRequest& timed) {
  const Request& request = timed.request;
  follow_clock(timed.sent_at);
  sent_at_ = timed.sent_at;
  reported_connect_wait_ = std::min<std::uint64_t>(timed.connect_wait_milliseconds, UINT32_MAX);
  heard_at_ = log_.context.step.now;
  if (request.epoch == epoch_) {
    is_confirmed_ = true;
    acknowledged_ = std::clamp(request.received, acknowledged_, sent_);
    for (; !live_.empty() && live_.front().offset <= acknowledged_; live_.pop_front()) {
      live_sent_at_ = Instant::never();
      is_excused = false;
    }
    watch_live();
    if (!request.commands.empty() && request.batch > batch_) {
      batch_ = request.batch;
      commands_ = Slice::copy_of(log_.context.step.pool, request.commands);
      return;
    }
  }
  send({});
}

void Channel::emit_live(std::string_view events, std::uint64_t round, bool may_be_replayed) {
  events_.append(events);
  const std::uint64_t end = sealed_ + events_.size();
  live_.push_back({round, end});
  unlogged_end_ = may_be_replayed ? unlogged_end_ : end;
}

// Events before the outcomes get a frame of their own, so a frame waits only for earlier ones.
void Channel::emit_outcomes(std::string events, std::uint64_t round, bool is_last) {
  if (is_last) {
    last_events_ += events;
    last_round_ = round;
    return;
  }
  if (round != 0) {
    seal_events();
    round_ = round;
  }
  events_ = std::move(events_) + std::move(events);
}

void Channel::seal() {
  if (!last_events_.empty()) {
    emit_outcomes(std::exchange(last_events_, {}), last_round_, false);
  }
  seal_events();
}

void Channel::seal_events() {
  if (!events_.empty()) {
    sealed_ += events_.size();
    frames_.push_back({log_.barrier(),
                       Slice::copy_of(log_.context.step.pool, std::exchange(events_, {})),
                       std::exchange(round_, 0)});
  }
}

std::optional<std::uint64_t> Channel::next_round() const {
  return !frames_.empty() && log_.has_passed(frames_.front().barrier)
             ? std::optional(frames_.front().round)
             : std::nullopt;
}

void Channel::send_next() {
  send(frames_.front().events.view());
  frames_.pop_front();
  watch_live();
}

void Channel::watch_live() {
  if (!live_.empty() && live_.front().offset <= sent_) {
    live_sent_at_ = std::min(live_sent_at_, log_.context.step.now);
  }
}

void Channel::send(std::string_view events) {
  bus_.send(address_, {log_.host.account().name(),
                       Frame{number_, epoch_, sent_, batch_, log_.host.log().durable(), events}});
  sent_ += events.size();
}

}  // namespace rubus::mqtt_state
