#include "engine/jetstream/mqtt/coordinator/expiry_gate.h"

#include <algorithm>
#include <utility>

namespace rubus::mqtt_state {

namespace {

constexpr Duration channels_open_within = seconds(1);  // of a new coordinator
constexpr Duration expiry_probe_interval = milliseconds(50);
constexpr std::uint64_t expiry_probes_max = 1200;  // a minute

}  // namespace

std::uint64_t ExpiryGate::settled_until(GatewayId gateway) const {
  const Channel* const channel = find_channel(channels_, gateway);
  const std::uint64_t wall = log_.wall_milliseconds();
  if (channel == nullptr || !log_.is_dated()) {
    return wall;
  }
  return channel->is_confirmed() ? wall - std::min(wall, channel->connect_wait_milliseconds()) : 0;
}

std::uint64_t ExpiryGate::settled_until() const {
  std::uint64_t until = log_.wall_milliseconds();
  for (const auto& [gateway, channel] : channels_) {
    until = channel->is_reachable() ? std::min(until, settled_until(gateway)) : until;
  }
  return until;
}

std::uint64_t ExpiryGate::reported_until() const {
  return log_.context.step.now < started_ + channels_open_within ? 0 : settled_until();
}

// The client may have visited another gateway in time.
std::uint64_t ExpiryGate::open_at_connect(GatewayId gateway) const {
  return std::min(settled_until(gateway), settled_until());
}

std::uint64_t ExpiryGate::open_until() const {
  const bool has_given_up =
      hold_.has_value() && reported_until() < hold_->deadline && hold_->probes >= expiry_probes_max;
  return has_given_up || !log_.is_dated() ? log_.wall_milliseconds() : reported_until();
}

bool ExpiryGate::is_next_deadline_held() const {
  const SessionTable::Deadlines& deadlines = log_.table.deadlines();
  return !deadlines.empty() && deadlines.begin()->first <= log_.wall_milliseconds() &&
         deadlines.begin()->first > open_until();
}

void ExpiryGate::run() {
  const Instant now = log_.context.step.now;
  if (hold_.has_value() && reported_until() >= hold_->deadline) {
    hold_.reset();
  }
  if (now >= probe_at_ && is_next_deadline_held()) {
    hold_ = hold_.value_or(Hold{log_.table.deadlines().begin()->first});
    const StreamLog& log = log_.host.log();
    if (std::exchange(hold_->durable, log.durable()) != log.durable() || log.is_settled()) {
      ++hold_->probes;
    }
    probe_at_ = now + expiry_probe_interval;
    for (const auto& [gateway, channel] : channels_) {
      channel->probe();
    }
  }
}

Instant ExpiryGate::wake_at() const {
  const Instant now = log_.context.step.now;
  return is_next_deadline_held() ? std::max(now, probe_at_) : now;
}

}  // namespace rubus::mqtt_state
