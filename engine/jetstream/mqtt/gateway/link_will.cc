#include "engine/jetstream/mqtt/gateway/link_will.h"

#include <algorithm>
#include <limits>
#include <utility>

#include "engine/jetstream/mqtt/gateway/provisional.h"

namespace rubus::mqtt_state {

namespace {

// Tasmota and Home Assistant try again after 10 s.
constexpr Duration return_within = seconds(15);

}  // namespace

LinkWill::LinkWill(GatewayContext& context, LinkCommands& commands, ConnectionNumber number,
                   const mqtt::SessionRequest& request)
    : context_(context),
      commands_(commands),
      number_(number),
      encoded_(request.will.has_value() ? encode(*request.will) : std::string()),
      has_delay_(request.will_delay != 0 && request.expiry != 0) {
  ensure(encoded_.empty() || decode(encoded_, will_), "a gateway can read its own wills");
}

void LinkWill::take_watermark() {
  if (std::exchange(awaits_watermark_, false)) {
    seen_sequence_ = context_.live.seen_sequence();
  }
}

// While this process was paused, the client may have left and reported to another server.
Duration LinkWill::unnoticed_for() const {
  return context_.step.now -
         std::max(context_.jetstream.unread_since(), commands_.date_of(status_at_));
}

void LinkWill::close(const Closure& closure) {
  using mqtt::SessionEnd;
  const bool is_kept =
      closure.is_opened && !encoded_.empty() && closure.end != SessionEnd::discard_will;
  time_ = context_.clock(std::max(closure.silence, unnoticed_for()));
  is_registered_ = closure.is_registered;
  is_postponed_ = is_kept && closure.end == SessionEnd::await_return;
  due_at_ = is_postponed_ ? context_.step.now + return_within : Instant();
  owes_date_ = is_kept && is_registered_ && will_.retain && context_.uplink.is_timed();
  // After a shutdown the session stays connected until the coordinator misses this gateway.
  const bool is_left = is_kept && closure.end == SessionEnd::server_shutdown;
  owes_copy_ = is_kept && !is_left && !has_delay_;
  if (is_registered_ ? !is_left : closure.is_submitted) {
    disconnect_ = {is_kept && is_registered_, closure.expiry};
  }
}

void LinkWill::disconnect_if_discarded() {
  if (disconnect_.has_value() && !disconnect_->keeps_will) {
    commands_.submit(*std::exchange(disconnect_, std::nullopt));
  }
}

void LinkWill::discard() {
  owes_copy_ = owes_date_ = false;
  due_at_ = {};
  if (disconnect_.has_value()) {
    disconnect_->keeps_will = false;
  }
}

// The coordinator does not know the messages that wait here.
bool LinkWill::is_overtaken() const {
  const UnstoredRetained::Entry* const later =
      will_.retain ? context_.unstored.find(will_.subject) : nullptr;
  return later != nullptr && later->publisher != 0 && later->backfill.time > time_;
}

void LinkWill::disconnect_if_due() {
  if (awaits_return() || awaits_watermark_ || !(owes_date_ || disconnect_.has_value())) {
    return;
  }
  if (is_overtaken()) {
    discard();
    disconnect_if_discarded();
  }
  if (std::exchange(owes_date_, false)) {
    commands_.submit(DateWill{time_, seen_sequence_});
  }
  if (const std::optional<Disconnect> request = std::exchange(disconnect_, std::nullopt)) {
    if (context_.is_ordered) {
      commands_.submit(TimedDisconnect{*request, time_}).publisher = number_;
    } else {
      commands_.submit(*request);
    }
  }
}

void LinkWill::publish_if_due() {
  if (awaits_return() || !std::exchange(owes_copy_, false)) {
    return;
  }
  if (is_overtaken()) {
    discard();
    return;
  }
  if (will_.retain) {
    // A kept message ages from its date, but the life of a will begins now.
    StateMessage kept = will_;
    if (kept.expiry.has_value()) {
      const GatewayTime now = std::max(context_.clock(), time_);
      kept.expiry = static_cast<std::uint32_t>(std::min<std::uint64_t>(
          *kept.expiry + (now - time_) / 1000, std::numeric_limits<std::uint32_t>::max()));
    }
    keep_retained(context_, will_.subject,
                  {{encode(kept), time_, seen_sequence_}, 0, is_registered_});
  }
  // The client may have returned to another server, which only the backfill can find out.
  if (!is_postponed_ || !will_.retain || context_.is_degraded) {
    publish_will_provisionally(context_, will_, is_registered_);
  }
}

}  // namespace rubus::mqtt_state
