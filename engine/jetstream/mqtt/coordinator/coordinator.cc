#include "engine/jetstream/mqtt/coordinator/coordinator.h"

#include <algorithm>
#include <limits>

#include "engine/jetstream/host/publish_admission.h"
#include "engine/jetstream/mqtt/coordinator/batch_executor.h"

namespace rubus::mqtt_state {

Coordinator::Coordinator(JetStreamContext& context, Bus& bus, RandomStream& random,
                         StreamHost& host, const StoreTimes& store_times)
    : bus_(bus),
      random_(random),
      address_(bus.coordinator_address(host.account().name())),
      host_number_(host.number()),
      term_(host.log().term()),
      log_(context, host, store_times) {
  log_.remove_unreferenced();
  bus_.listen(address_);
  for (const auto& [gateway, record] : log_.table.gateways()) {
    // The time of an earlier leader's contact is unknown, so those wills lose against any other.
    contacts_[gateway] = {
        0, record.heard_sequence == 0 ? host.stream().messages().end() : record.heard_sequence,
        Instant{std::numeric_limits<std::int64_t>::min() / 2}};
    bus_.send(bus_.gateway_address(gateway), {host.account().name(), Frame()});
  }
}

bool Coordinator::leads(const StreamHost* host) const {
  return host != nullptr && host->number() == host_number_ && host->log().term() == term_ &&
         (host->leads() || (host->log().is_leader() && !host->log().may_append()));
}

void Coordinator::note_contact(GatewayId gateway) {
  contacts_[gateway] = {0, log_.host.stream().messages().end(), log_.context.step.now};
}

void Coordinator::on_request(const TimedRequest& timed) {
  const Request& request = timed.request;
  const Channel* const known = find_channel(channels_, request.gateway);
  if (request.gateway == 0 || (known != nullptr && request.channel < known->number())) {
    return;
  }
  if (known == nullptr || request.channel > known->number()) {
    if (!log_.host.leads()) {
      return;  // a new channel may need an entry, so the gateway has to ask again
    }
    close_channel(request.gateway);
    channels_[request.gateway] =
        std::make_unique<Channel>(log_, bus_, request, random_.next() | 1U);
    broadcast_.on_opened(*channels_[request.gateway]);
  }
  note_contact(request.gateway);
  channels_[request.gateway]->on_request(timed);
}

void Coordinator::run() {
  if (!log_.host.serves()) {
    // It drains for a checkpoint, or hands over. A successor would not repeat unstored deliveries.
    for (const auto& [gateway, channel] : channels_) {
      broadcast_.send_ready(*channel);
    }
    return;
  }
  broadcast_.run();
  const auto hopeless = std::find_if(channels_.begin(), channels_.end(), [](const auto& each) {
    return each.second->is_excused && each.second->is_overfull();
  });
  if (hopeless != channels_.end()) {
    close_channel(hopeless->first);
  }
  if (log_.host.admission().has_capacity() && !broadcast_.awaits_gateways()) {
    // First what comes to an end. Then deliveries, or busy publishers could use up every step.
    if (log_.may_have_unreferenced()) {
      log_.end_entry();
      log_.remove_unreferenced();
    }
    watch_gateways();
    lifecycle_.expire();
    remover_.expire_abandoned();
    feeds_.run(channels_);
    broadcast_.flush();
    log_.end_entry();
    execute_batches();
    feeds_.run(channels_);
    log_.end_entry();
    // A large fan-out takes several steps, and should not read its message once per session.
    const bool is_delivering =
        std::any_of(channels_.begin(), channels_.end(),
                    [](const auto& each) { return !each.second->ready.empty(); });
    if (!is_delivering ||
        log_.recent_bytes() > log_.context.step.memory.cap(shares::window, 1U << 20U)) {
      log_.forget_recent();
    }
  }
  log_.end_entry();
  lifecycle_.publish_wills();  // before the CONNACK of a successor
  for (const auto& [gateway, channel] : channels_) {
    channel->seal();
    feeds_.open_returned(*channel);
    broadcast_.send_ready(*channel);
  }
  log_.end_entry();
}

void Coordinator::execute_batches() {
  auto at = channels_.upper_bound(last_served_);
  for (std::size_t left = channels_.size(); left > 0; --left, ++at) {
    at = at == channels_.end() ? channels_.begin() : at;
    if (at->second->has_batch()) {
      last_served_ = at->first;
      BatchExecutor(log_, feeds_, router_, lifecycle_, broadcast_, *at->second).run();
      contacts_[last_served_].sequence = log_.host.stream().messages().end();
      if (!log_.host.admission().has_capacity()) {
        return;
      }
    }
  }
}

void Coordinator::watch_gateways() {
  const Instant now = log_.context.step.now;
  const bool is_tick = now >= tick_at_;
  if (!is_tick && !is_removing_gateway_) {
    return;
  }
  tick_at_ = is_tick ? now + seconds(1) : tick_at_;
  is_removing_gateway_ = false;
  for (auto at = contacts_.begin(); at != contacts_.end();) {
    at->second.silent_seconds += is_tick ? 1 : 0;
    const bool is_dead = at->second.silent_seconds > gateway_timeout_seconds;
    const bool is_removed = is_dead && remove_gateway(at->first, at->second);
    is_removing_gateway_ = is_removing_gateway_ || (is_dead && !is_removed);
    at = is_removed ? contacts_.erase(at) : std::next(at);
  }
}

// False if connections remain for the next slice.
bool Coordinator::remove_gateway(GatewayId gateway, const Contact& contact) {
  close_channel(gateway);
  const auto record = log_.table.gateways().find(gateway);
  if (record == log_.table.gateways().end()) {
    return true;
  }
  const SortedMap<ConnectionNumber, Session*>& connections = record->second.connections;
  while (!connections.empty()) {
    if (log_.context.step.work.is_spent()) {
      return false;
    }
    // The wills lose against what the clients have published since they were last heard of.
    Session& session = *connections.begin()->second;
    lifecycle_.date_lost_will(session, contact.at, contact.sequence);
    session.lost_gateway = gateway;
    lifecycle_.disconnect(session, {true, std::nullopt}, PublishTime{contact.at, 0, 0});
  }
  log_.apply(GatewayRemoved{gateway});
  return true;
}

void Coordinator::close_channel(GatewayId gateway) {
  if (const Channel* const channel = find_channel(channels_, gateway)) {
    feeds_.close_all(*channel);
    broadcast_.on_closed(*channel);
    channels_.erase(gateway);
  }
}

Instant Coordinator::wake_at() const {
  const Instant now = log_.context.step.now;
  const Instant later = now + milliseconds(20);  // a commit usually causes a step before then
  if (std::ranges::any_of(channels_,
                          [this](const auto& each) { return broadcast_.may_send(*each.second); })) {
    return now;
  }
  if (!log_.host.serves()) {
    return later;
  }
  const bool is_waiting = broadcast_.awaits_gateways();
  Instant first =
      std::min({feeds_.wake_at(), lifecycle_.wake_at(), remover_.wake_at(),
                contacts_.empty() ? Instant::never() : tick_at_,
                is_removing_gateway_ || log_.may_have_unreferenced() ? now : Instant::never()});
  for (const auto& [gateway, channel] : channels_) {
    if (channel->has_unsealed()) {
      return now;
    }
    if (channel->has_batch() || (!channel->ready.empty() && !channel->is_full())) {
      first = now;
    }
  }
  const bool is_congested =
      !log_.context.step.work.is_spent() && !log_.host.admission().has_capacity();
  return std::min(broadcast_.wake_at(),
                  is_congested || is_waiting ? std::max(first, later) : first);
}

}  // namespace rubus::mqtt_state
