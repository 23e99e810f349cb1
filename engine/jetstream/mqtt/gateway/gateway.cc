#include "engine/jetstream/mqtt/gateway/gateway.h"

#include <algorithm>

#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/jetstream/mqtt/gateway/provisional.h"
#include "engine/text/quoted.h"

namespace rubus::mqtt_state {

namespace {

constexpr std::size_t batch_bytes_max = std::size_t{256} << 10U;
constexpr Duration outage_notice_interval = seconds(1);
constexpr Duration lazy_batch_interval = milliseconds(10);

bool is_subscribe(const PendingCommand& pending) {
  Command command;
  return decode(pending.bytes, command) && std::holds_alternative<Subscribe>(command.action);
}

}  // namespace

Gateway::Gateway(JetStreamContext& jetstream, Bus& bus, RouteSync& route_sync, RandomStream& random,
                 Account& account, GatewayId id, FindReplica find_replica)
    : context_{jetstream,
               jetstream.step,
               account,
               random,
               bus,
               route_sync,
               id,
               {jetstream.step, bus, account, id},
               {jetstream.step, bus, account, id,
                [this](StreamWrites::Ticket ticket, StateResult result, std::string_view reason) {
                  Link* const link = find(ticket.connection);
                  ensure(link != nullptr, "a link outlives its stream writes");
                  link->on_stored(ticket, result, reason);
                }},
               {jetstream.step.memory, MemoryUse::queues},
               std::move(find_replica)} {}

mqtt::SessionLink& Gateway::open(const mqtt::SessionRequest& request, mqtt::SessionClient& client) {
  if (is_idle()) {
    context_.uplink.restart();
  }
  const ConnectionNumber number = ++links_made_;
  return *(links_[number] = std::make_unique<Link>(context_, number, request, client));
}

bool Gateway::is_idle() const {
  return links_.empty() && context_.commands.empty() && !context_.is_degraded &&
         context_.unstored.size() == 0 && !context_.uplink.owes_acknowledgement();
}

// A closed link submits its will from a timer.
bool Gateway::has_pending_commands() const {
  return !context_.is_degraded &&
         (context_.pending_memory.bytes() > 0 || !context_.commands.empty() ||
          (!context_.timers.empty() && context_.timers.begin()->first <= context_.step.now));
}

// Below level 3 MQTT cannot run at all, so this server has not learned the level yet.
void Gateway::set_feature_level(FeatureLevel level) {
  context_.is_ordered = context_.is_ordered || level >= feature::ordered_mqtt;
  if (level == feature::ordered_mqtt && !context_.uplink.is_timed()) {
    // The coordinator compares it with its own wall clock.
    context_.clock_offset = {context_.step.wall.nanoseconds - context_.step.now.nanoseconds};
  }
  context_.has_peers = context_.jetstream.metadata->allows_peers();
  may_degrade_ = context_.is_ordered || level < feature::mqtt_sessions;
  if (!may_degrade_ && context_.unstored.size() > 0) {
    context_.jetstream.drops.add(context_.account.name(), state_stream_name,
                                 "retained MQTT messages of an outage require feature level 4",
                                 context_.unstored.size());
    context_.unstored.clear();
  }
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
      check_registration();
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
    if (context_.is_degraded && asking_ == Asking::more) {
      resync_new_listeners();
    }
    set_asking(Asking::nothing);
  } else if (std::holds_alternative<Welcome>(event.notice)) {
    if (context_.is_degraded) {
      resync_new_listeners();  // before the replay, which may be older than their subscriptions
    }
    if (asking_ != Asking::less) {  // otherwise the repeated batch narrows the new channel too
      told_wants_all_.reset();
      set_asking(Asking::nothing);
    }
    for (const auto& [number, each] : links_) {
      each->on_new_channel();
    }
  } else if (const auto* const live = std::get_if<Live>(&event.notice)) {
    const ConnectionKey& publisher = live->live.publisher;
    const Link* const own = publisher.gateway == context_.id ? find(publisher.connection) : nullptr;
    context_.live.on_live(*live, own == nullptr ? nullptr : own->client(), context_.unstored);
    context_.uplink.acknowledge();
  } else if (const auto* const unstored = std::get_if<Unstored>(&event.notice)) {
    context_.live.note_unordered(unstored->subject);
  } else if (const auto* const watermark = std::get_if<Watermark>(&event.notice)) {
    context_.is_ordered = may_degrade_ = true;
    context_.live.on_watermark(*watermark);
  } else if (std::holds_alternative<WantsClock>(event.notice)) {
    context_.uplink.send_clock();
  } else if (std::holds_alternative<Missed>(event.notice) && event.connection != 0) {
    if (Link* const resumed = find(event.connection)) {
      resumed->refresh_retained(Refresh::qos_0);
    }
  } else if (std::holds_alternative<Missed>(event.notice)) {
    may_be_unregistered_ = context_.is_degraded;
    for (const auto& [number, each] : links_) {
      each->on_missed();
    }
  } else if (Link* const link = find(event.connection)) {
    link->on_notice(event.notice);
  } else if (std::holds_alternative<Evicted>(event.notice)) {
    // This server closed the connection to shut down, and the client has moved.
    submit({event.connection, Disconnect()}, false);
  }
}

void Gateway::set_asking(Asking asking) {
  asking_ = asking;
  context_.may_miss_next_live = told_wants_all_ == false || asking == Asking::more;
}

// For the commands that no link waits for.
void Gateway::submit(const Command& command, bool is_first) {
  PendingCommand pending{encode(command), std::nullopt, true, {}};
  is_first ? context_.commands.push_front(std::move(pending))
           : context_.commands.push_back(std::move(pending));
}

void Gateway::complete_first(Outcome& outcome) {
  const PendingCommand pending = std::move(context_.commands.front());
  context_.commands.pop_front();
  Command command;
  ensure(decode(pending.bytes, command), "a gateway can read its own commands");
  if (std::holds_alternative<Backfill>(command.action)) {
    on_backfilled(command, outcome.verdict);
  } else if (const auto* const visit = std::get_if<Visit>(&command.action)) {
    context_.visits.on_settled(*visit);
  } else if (Link* const link = find(command.connection)) {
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
  set_degraded(may_degrade_ && context_.uplink.is_stalled());
  answer_local_commands();
  fire_timers();
  context_.stream_writes.run();
  complete_local();
  reconcile();
  submit_visits();
  check_registration();
  if (context_.step.now >= batch_at()) {
    begin_batch();
  }
  if (!is_idle() && !context_.uplink.run(context_.clock(), context_.longest_connect_wait())) {
    for (const auto& [number, link] : links_) {
      if (!link->is_connecting() && (link->needs_leader() || !may_degrade_)) {
        link->lose(StateResult::unavailable, "this server cannot reach the leader of $MQTT_state");
      }
    }
  }
}

// ---- outages ------------------------------------------------------------------------------------

void Gateway::set_degraded(bool is_now) {
  if (std::exchange(context_.is_degraded, is_now) == is_now) {
    return;
  }
  const std::string account = "MQTT state of account " + in_quotes(context_.account.name());
  if (is_now) {
    context_.step.log(LogLevel::warning, account + " cannot commit: serving QoS 0 until it can");
    context_.live.on_answered_early(context_.serials);
    // An answer may append commands, which are then answered as local ones.
    for (std::size_t at = 0, end = context_.commands.size(); at < end; ++at) {
      PendingCommand& pending = context_.commands[at];
      Command command;
      Link* const link = decode(pending.bytes, command) ? find(command.connection) : nullptr;
      if (link != nullptr && !pending.is_answered) {
        pending.is_answered = link->answer_early(pending, command.action);
      }
    }
  } else {
    context_.step.log(LogLevel::info, account + " commits again");
    if (!context_.uplink.has_batch()) {
      skip_replaced_retained(context_);
    }
    has_only_unregistered_ = context_.clients.size() == context_.unregistered;
    // The coordinator did not know that this gateway had subscribers, and has served the others.
    if (context_.has_peers &&
        (std::exchange(may_be_unregistered_, false) || has_only_unregistered_)) {
      for (const auto& [number, link] : links_) {
        link->on_missed();
      }
    } else {
      resync_new_listeners();
    }
  }
  for (const auto& [number, link] : links_) {
    link->on_mode_changed();
  }
}

// This gateway has answered their subscriptions itself, while the coordinator left out its copies.
void Gateway::resync_new_listeners() {
  if (!context_.has_peers || !context_.may_miss_next_live) {
    return;
  }
  for (const auto& [number, link] : links_) {
    if (!link->uses_only_queue()) {
      link->on_missed();
    }
  }
}

// The coordinator sends no live copies here once the last connection that it knows has left,
// although others may await their adoption.
void Gateway::check_registration() {
  if (context_.unregistered == 0 || !context_.has_peers) {
    return;
  }
  const bool is_unknown = context_.clients.size() == context_.unregistered;
  if (context_.is_degraded) {
    // The batch that ends the outage may register a connection.
    may_be_unregistered_ = may_be_unregistered_ || is_unknown;
  } else if (!std::exchange(has_only_unregistered_, is_unknown) && is_unknown) {
    for (const auto& [number, link] : links_) {
      link->on_missed();
    }
  }
}

bool Gateway::has_local_work() const {
  return !context_.local_commands.empty() &&
         context_.route_sync.has_passed(context_.local_commands.front().sync_round);
}

void Gateway::answer_local_commands() {
  while (has_local_work()) {
    const PendingCommand pending = std::move(context_.local_commands.front());
    context_.local_commands.pop_front();
    Command command;
    ensure(decode(pending.bytes, command), "a gateway can read its own commands");
    Link* const link = find(command.connection);
    ensure(link != nullptr, "a link outlives its commands");
    link->on_local_command(pending, command.action);
  }
}

void Gateway::on_notice(const OutageNotice& notice) {
  if (notice.client_id.empty()) {
    context_.live.postpone_refresh();
    return;
  }
  for (const auto* const links : {&context_.clients, &context_.awaited}) {
    if (const auto found = links->find(notice.client_id);
        found != links->end() && notice.sender != context_.id) {
      found->second->replace(mqtt::SessionEnd::discard_will);  // it could overtake the new client
    }
  }
}

// Backfills wait for the adoptions, which end earlier connections and release held publishes.
Instant Gateway::reconcile_at() const {
  if (context_.is_degraded) {
    return notice_at_;
  }
  Instant first = context_.unstored.size() > 0 ? notice_at_ : context_.live.refresh_at();
  if (context_.is_ordered && context_.unregistered == 0) {
    first = std::min(first, context_.unstored.backfill_at());
  }
  return first;
}

void Gateway::reconcile() {
  const Instant now = context_.step.now;
  if (now < reconcile_at()) {
    return;
  }
  if (!context_.is_degraded && context_.unstored.size() == 0) {
    for (const auto& [number, link] : links_) {
      link->refresh_retained(Refresh::unordered);
    }
    context_.live.on_refreshed();
  } else if (now >= notice_at_) {
    notice_at_ = now + outage_notice_interval;
    context_.bus.send(context_.bus.all_gateways_address(),
                      {context_.account.name(), OutageNotice{context_.id, {}}});
  } else {
    for (const Command& command : context_.unstored.take_backfills()) {
      submit(command, false);
    }
  }
}

// A Visit dates the will, so it follows the status that its client has retained.
void Gateway::submit_visits() {
  if (context_.is_degraded || (context_.is_ordered && context_.unstored.has_due_backfills())) {
    return;
  }
  for (const auto& [client_id, visit] : context_.visits.take()) {
    if (context_.uplink.is_timed()) {
      submit({0, visit}, false);
    } else {
      context_.visits.on_settled(visit);  // below feature level 5
    }
  }
}

void Gateway::on_backfilled(const Command& command, Verdict verdict) {
  const auto& backfill = *std::get_if<Backfill>(&command.action);
  context_.unstored.on_outcome(backfill, verdict);
  if (verdict == Verdict::too_many_retained) {
    context_.jetstream.drops.add(context_.account.name(), state_stream_name,
                                 "max_retained_messages is reached");
  } else if (Link* const link = find(command.connection)) {
    link->on_backfilled(backfill, verdict);
  }
}

// ---- timers and batches -------------------------------------------------------------------------

void Gateway::fire_timers() {
  while (!context_.timers.empty() && context_.timers.begin()->first <= context_.step.now) {
    const ConnectionNumber number = context_.timers.begin()->second;
    context_.timers.erase(context_.timers.begin());
    if (Link* const link = find(number)) {
      link->on_timer();
      if (link->client() == nullptr) {
        context_.lazy_commands = 0;  // the server may be about to stop
      }
      if (link->is_finished()) {
        links_.erase(number);
      }
    }
  }
}

Instant Gateway::batch_at() const {
  if (context_.commands.empty() || !context_.uplink.is_open() || context_.uplink.has_batch() ||
      !context_.route_sync.has_passed(context_.commands.front().sync_round)) {
    return Instant::never();
  }
  const Instant first = std::max(context_.step.now, context_.batches_begin_at);
  return context_.commands.size() == context_.lazy_commands ? std::max(first, lazy_batch_at_)
                                                            : first;
}

// Keeps the order of one publisher's messages, which reach subscribers by two paths (ADR 86).
bool Gateway::is_ready(PendingCommand& command) {
  Link* const link = find(command.publisher);
  if (link != nullptr && !context_.is_ordered) {
    link->commands().make_unordered(command);
  } else if (link != nullptr) {
    link->commands().refuse_if_later(command);
    link->commands().backdate(command);
    if (command.verdict == Verdict::done && !command.is_answered &&
        command.serial < link->last_ordered_serial()) {
      command.verdict.reset();  // plain QoS 0, which a later message would overtake
    }
    if (!command.verdict.has_value() && link->take_direct_publishes()) {
      command.sync_round = context_.route_sync.request();
    }
  }
  return context_.route_sync.has_passed(command.sync_round);
}

// A Subscribe waits until the coordinator sends every live copy, so that none with a gap behind it
// can pass for a topic's latest message.
void Gateway::begin_batch() {
  // A connection that awaits its adoption gets a SUBACK without the coordinator.
  const bool wants_all = context_.listeners > 0 || context_.unregistered > 0;
  const bool wants_more = wants_all && told_wants_all_ == false;  // a new channel begins with all
  std::string batch;
  std::size_t count = 1;  // for a Listen
  for (PendingCommand& command : context_.commands) {
    if ((wants_more && is_subscribe(command)) || !is_ready(command)) {
      break;
    }
    if (!command.verdict.has_value()) {
      batch += command.bytes;
      if (++count == batch_commands_max || batch.size() >= batch_bytes_max) {
        break;
      }
    }
  }
  if (batch.empty() && !wants_more) {
    return;
  }
  if (context_.is_ordered && std::exchange(told_wants_all_, wants_all) != wants_all) {
    submit({0, Listen{wants_all}}, true);
    set_asking(wants_more ? Asking::more : (wants_all ? Asking::nothing : Asking::less));
    batch.insert(0, context_.commands.front().bytes);
  }
  if (std::exchange(context_.lazy_commands, 0) > 0) {
    lazy_batch_at_ = context_.step.now + lazy_batch_interval;
  }
  context_.uplink.begin_batch(batch);
}

Instant Gateway::wake_at() const {
  if (is_idle()) {
    return Instant::never();
  }
  if (has_local_work() || context_.is_degraded != (may_degrade_ && context_.uplink.is_stalled()) ||
      (!context_.commands.empty() && context_.commands.front().verdict.has_value())) {
    return context_.step.now;
  }
  return std::min({batch_at(), context_.uplink.wake_at(), context_.stream_writes.wake_at(),
                   reconcile_at(),
                   context_.timers.empty() ? Instant::never() : context_.timers.begin()->first});
}

}  // namespace rubus::mqtt_state
