#include "engine/jetstream/mqtt/gateway/gateway.h"

#include <algorithm>

namespace rubus::mqtt_state {

namespace {

constexpr std::size_t batch_bytes_max = std::size_t{256} << 10U;

}  // namespace

Gateway::Gateway(JetStreamContext& jetstream, Bus& bus, RandomStream& random, Account& account,
                 GatewayId id)
    : context_{jetstream,
               jetstream.step,
               account,
               random,
               {jetstream.step, bus, account, id},
               {jetstream.step, bus, account, id,
                [this](StreamWrites::Ticket ticket, StateResult result, std::string_view reason) {
                  Link* const link = find(ticket.first);
                  ensure(link != nullptr, "a link outlives its stream writes");
                  link->on_stored(ticket.second, result, reason);
                }},
               {jetstream.step.memory, MemoryUse::queues}} {}

mqtt::SessionLink& Gateway::open(const mqtt::SessionRequest& request, mqtt::SessionClient& client) {
  if (is_idle()) {
    context_.uplink.restart();
  }
  const ConnectionNumber number = ++links_made_;
  return *(links_[number] = std::make_unique<Link>(context_, number, request, client));
}

Link* Gateway::find(ConnectionNumber number) const {
  const auto found = links_.find(number);
  return found == links_.end() ? nullptr : found->second.get();
}

void Gateway::close_links(std::string_view reason) {
  for (const auto& [number, link] : links_) {
    link->lose(StateResult::unavailable, reason);
  }
}

void Gateway::on_frame(const Frame& frame) {
  if (context_.uplink.on_frame(frame)) {
    Decoder events(frame.events);
    for (Event event; events.next(event);) {
      on_event(event);
    }
  }
}

void Gateway::on_event(Event& event) {
  if (auto* const outcome = std::get_if<Outcome>(&event.notice)) {
    if (context_.uplink.has_batch() && !context_.commands.empty()) {
      complete_first(*outcome);
      complete_local();
    }
  } else if (std::holds_alternative<BatchEnded>(event.notice)) {
    context_.uplink.end_batch();
  } else if (std::holds_alternative<Welcome>(event.notice)) {
    for (const auto& [number, each] : links_) {
      each->on_new_channel();
    }
  } else if (Link* const link = find(event.connection)) {
    link->on_notice(event.notice);
  } else if (std::holds_alternative<Evicted>(event.notice)) {
    // This server closed the connection to shut down, and the client has moved.
    context_.commands.push_back(
        {encode(Command{event.connection, Disconnect()}), std::nullopt, true, {}});
  }
}

void Gateway::complete_first(Outcome& outcome) {
  const PendingCommand pending = std::move(context_.commands.front());
  context_.commands.pop_front();
  Command command;
  ensure(decode(pending.bytes, command), "a gateway can read its own commands");
  if (Link* const link = find(command.connection)) {
    link->on_outcome(pending, command.action, outcome);
  }
}

void Gateway::complete_local() {
  while (!context_.commands.empty()) {
    const std::optional<Verdict> verdict = context_.commands.front().verdict;
    if (!verdict.has_value()) {
      return;
    }
    Outcome outcome;
    outcome.verdict = *verdict;
    complete_first(outcome);
  }
}

void Gateway::run() {
  fire_timers();
  context_.stream_writes.run();
  complete_local();
  if (!context_.commands.empty() && context_.uplink.is_open() && !context_.uplink.has_batch()) {
    begin_batch();
  }
  if (!is_idle() && !context_.uplink.run()) {
    for (const auto& [number, link] : links_) {
      if (!link->is_connecting()) {
        link->lose(StateResult::unavailable, "this server cannot reach the leader of $MQTT_state");
      }
    }
  }
}

void Gateway::fire_timers() {
  while (!context_.timers.empty() && context_.timers.begin()->first <= context_.step.now) {
    const ConnectionNumber number = context_.timers.begin()->second;
    context_.timers.erase(context_.timers.begin());
    if (Link* const link = find(number)) {
      link->on_timer();
      if (link->is_finished()) {
        links_.erase(number);
      }
    }
  }
}

void Gateway::begin_batch() {
  std::string batch;
  std::size_t count = 0;
  for (const PendingCommand& command : context_.commands) {
    if (!command.verdict.has_value()) {
      batch += command.bytes;
      if (++count == batch_commands_max || batch.size() >= batch_bytes_max) {
        break;
      }
    }
  }
  context_.uplink.begin_batch(batch);
}

Instant Gateway::wake_at() const {
  if (is_idle()) {
    return Instant::never();
  }
  if (!context_.commands.empty() && (context_.commands.front().verdict.has_value() ||
                                     (context_.uplink.is_open() && !context_.uplink.has_batch()))) {
    return context_.step.now;
  }
  return std::min({context_.uplink.wake_at(), context_.stream_writes.wake_at(),
                   context_.timers.empty() ? Instant::never() : context_.timers.begin()->first});
}

}  // namespace rubus::mqtt_state
