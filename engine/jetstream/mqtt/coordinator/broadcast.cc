#include "engine/jetstream/mqtt/coordinator/broadcast.h"

#include <algorithm>

namespace rubus::mqtt_state {

namespace {

// How long publishers wait for a gateway that has a route but does not answer.
constexpr Duration gateway_patience = seconds(1);
constexpr Duration start_time_max = seconds(5);
// Positions begin with the log index, so those of a later leader are higher.
constexpr unsigned position_shift = 20;

}  // namespace

Broadcast::Broadcast(StateLog& log, Bus& bus, const Channels& channels)
    : log_(log),
      bus_(bus),
      channels_(channels),
      is_starting_(log.is_ordered() && log.host.log().may_fail_over()),
      start_deadline_(log.context.step.now + start_time_max) {
  if (const SlimDeque<LiveMessage>& unsettled = log_.table.unsettled(); !unsettled.empty()) {
    position_ = unsettled.back().position;
    logged_.push_back({round_, position_});
  }
}

bool Broadcast::has_audience(bool is_for_all) const {
  const auto& gateways = log_.table.gateways();
  return std::any_of(gateways.begin(), gateways.end(), [&](const auto& each) {
    const Channel* const channel = find_channel(channels_, each.first);
    return !each.second.connections.empty() &&
           (channel == nullptr ? !each.second.is_lagging : is_for_all || channel->wants_all);
  });
}

void Broadcast::flush() {
  if (added_.empty()) {
    return;
  }
  const bool is_logged = log_.has_urgent_changes() && log_.host.log().may_fail_over();
  std::string all;
  std::string for_all;
  for (auto& [live, is_for_all, unstored_subject] : added_) {
    if (is_logged) {
      position_ = std::max(position_ + 1, log_.host.log().last() << position_shift);
      live.position = position_;
      log_.apply(live);
    }
    const std::size_t begin = all.size();
    Encoder(all).put(Event{0, Live{std::move(live), false}});
    if (!unstored_subject.empty()) {
      Encoder(all).put(Event{0, Unstored{unstored_subject}});
    }
    for_all.append(all, is_for_all ? begin : all.size());
  }
  added_.clear();
  ++round_;
  if (is_logged) {
    logged_.push_back({round_, position_});
  }
  for (const auto& [gateway, record] : log_.table.gateways()) {
    Channel* const channel = find_channel(channels_, gateway);
    if (record.connections.empty()) {
      continue;
    }
    if (channel == nullptr) {
      mark(gateway, true);
    } else if (const std::string& events = channel->wants_all ? all : for_all; !events.empty()) {
      channel->emit_live(events, round_, is_logged);
      channel->excused_round = channel->is_excused ? round_ : channel->excused_round;
    }
  }
}

void Broadcast::mark(GatewayId gateway, bool is_lagging) {
  const auto record = log_.table.gateways().find(gateway);
  if (record != log_.table.gateways().end() && record->second.is_lagging != is_lagging &&
      log_.host.log().may_fail_over()) {
    log_.apply(GatewayLagging{gateway, is_lagging});
    has_new_marks_ = has_new_marks_ || is_lagging;
  }
}

std::uint64_t Broadcast::settled_round(const Channel* except) const {
  std::uint64_t settled = is_starting_ ? 0 : round_;
  for (const auto& [gateway, channel] : channels_) {
    if (channel.get() != except && !channel->is_excused) {
      settled = std::min(settled, channel->received_round());
    }
  }
  return settled;
}

std::uint64_t Broadcast::round_to_await(const Channel& channel) const {
  return settled_round(&channel) < round_ ? round_ : 0;
}

bool Broadcast::may_send(const Channel& channel) const {
  const std::optional<std::uint64_t> round = channel.next_round();
  return round.has_value() && (*round == 0 || (*round <= settled_round(&channel) &&
                                               !has_new_marks_ && log_.has_passed(marks_)));
}

// A gateway without registered connections got no Live events, but may have admitted clients
// itself.
bool Broadcast::has_missed(GatewayId gateway) const {
  const auto& gateways = log_.table.gateways();
  const auto record = gateways.find(gateway);
  if (!log_.host.log().may_fail_over()) {
    return record != gateways.end();  // its store was reopened, and nothing is logged for a replay
  }
  return record == gateways.end() ? !gateways.empty()
                                  : record->second.is_lagging || record->second.connections.empty();
}

void Broadcast::on_opened(Channel& channel) {
  if (!log_.is_ordered()) {
    return;
  }
  std::string events;
  if (has_missed(channel.gateway())) {
    Encoder(events).put(Event{0, Missed()});
    channel.excused_round = round_;
    channel.emit_live(events, round_, true);
  } else if (!logged_.empty()) {
    for (const LiveMessage& live : log_.table.unsettled()) {
      Encoder(events).put(Event{0, Live{live, true}});
    }
    channel.emit_live(events, logged_.front().round, true);
  }
}

void Broadcast::on_closed(const Channel& channel) {
  if (channel.would_lose_events()) {
    mark(channel.gateway(), true);
  }
}

void Broadcast::end_start() {
  const Instant now = log_.context.step.now;
  std::vector<GatewayId> absent;
  bool may_come = false;
  for (const auto& [gateway, record] : log_.table.gateways()) {
    const Channel* const channel = find_channel(channels_, gateway);
    if (channel != nullptr && channel->is_confirmed()) {
      // The first Welcome has waited for the disk.
      start_deadline_ = std::min(start_deadline_, now + gateway_patience);
    } else if (!record.connections.empty() && !record.is_lagging) {
      absent.push_back(gateway);
      may_come = may_come || bus_.is_heard(bus_.gateway_address(gateway));
    }
  }
  if (may_come && now < start_deadline_) {
    return;
  }
  is_starting_ = false;
  for (const GatewayId gateway : absent) {
    if (!logged_.empty() && find_channel(channels_, gateway) == nullptr) {
      mark(gateway, true);
    }
  }
}

void Broadcast::run() {
  if (is_starting_) {
    end_start();
  }
  const Instant now = log_.context.step.now;
  for (const auto& [gateway, channel] : channels_) {
    const Instant sent_at = channel->live_sent_at();
    if (channel->is_excused) {
      continue;
    }
    if (sent_at != Instant::never() &&
        (now >= sent_at + gateway_patience || !channel->is_reachable())) {
      channel->is_excused = true;
      channel->excused_round = round_;
      mark(gateway, true);
    } else if (channel->is_confirmed() && channel->received_round() >= channel->excused_round) {
      mark(gateway, false);
    }
  }
  const std::uint64_t settled = settled_round(nullptr);
  std::uint64_t position = 0;
  for (; !logged_.empty() && logged_.front().round <= settled; logged_.pop_front()) {
    position = logged_.front().position;
  }
  if (position != 0) {
    log_.apply(LiveSettled{position}, Urgency::lazy);
  }
  log_.end_entry();
  if (std::exchange(has_new_marks_, false)) {
    marks_ = log_.barrier();
  }
}

Instant Broadcast::wake_at() const {
  const Instant now = log_.context.step.now;
  if (has_new_marks_) {
    return now;
  }
  Instant first = is_starting_ ? now + milliseconds(20) : Instant::never();
  for (const auto& [gateway, channel] : channels_) {
    if (!channel->is_excused && channel->live_sent_at() != Instant::never()) {
      first = std::min(first,
                       channel->is_reachable() ? channel->live_sent_at() + gateway_patience : now);
    }
  }
  return first;
}

}  // namespace rubus::mqtt_state
