#include "engine/jetstream/mqtt/gateway/link.h"

#include <algorithm>

#include "engine/jetstream/mqtt/gateway/provisional.h"
#include "engine/jetstream/mqtt/gateway/verdict_text.h"
#include "engine/mqtt/workspace.h"
#include "engine/mqtt_state/live_copy.h"
#include "engine/mqtt_state/publisher_mark.h"
#include "engine/routing/origin_rules.h"

namespace rubus::mqtt_state {

namespace {

constexpr Duration capacity_poll_interval = milliseconds(100);
constexpr Duration slow_subscriber_delay = milliseconds(100);
// Less than the time for which the coordinator lets a successor wait.
constexpr Duration takeover_grace = seconds(1);
constexpr std::uint64_t link_bytes = 768;
constexpr std::string_view replaced_reason = "another connection uses the same client identifier";

}  // namespace

Link::Link(GatewayContext& context, ConnectionNumber number, const mqtt::SessionRequest& request,
           mqtt::SessionClient& client)
    : context_(context),
      number_(number),
      client_(&client),
      will_(context, commands_, number, request),
      connecting_(std::make_unique<PendingConnect>(context, request, will_.encoded())),
      window_(static_cast<std::uint16_t>(
          std::clamp<std::int64_t>(context.step.options->mqtt.max_ack_pending, 1,
                                   std::max<std::int64_t>(request.receive_maximum, 1)))),
      client_id_(request.client_id),
      memory_(context.step.memory, MemoryUse::clients),
      replies_(context, number, client_, request) {
  memory_.set(link_bytes + 2 * (client_id_.size() + will_.encoded().size()));
  context_.unopened.emplace(std::pair(std::string_view(client_id_), number_), this);
  subscriptions_.set_listening(!request.clean_start);  // the session may have QoS 0 subscriptions
  wake_at(context_.step.now);
}

void Link::discharge(std::uint64_t bytes) {
  commands_.discharge(bytes);
  if (client_ == nullptr || (owes_drained_ && backlog() <= commands_.limit(is_local()) / 2)) {
    wake_at(context_.step.now);
  }
}

void Link::wake_at(Instant at) {
  if (at < wake_at_) {
    context_.timers.erase(std::pair(wake_at_, number_));
    context_.timers.emplace(at, number_);
    wake_at_ = at;
  }
}

void Link::on_timer() {
  wake_at_ = Instant::never();
  try_connect();
  will_.take_watermark();
  send_replies();
  settle_will();
  wake_at(std::min(queue_.poll(), subscriptions_.poll()));
  if (client_ != nullptr && backlog() <= LinkCommands::bytes_max / 2 &&
      std::exchange(owes_drained_, false)) {
    client_->on_link_drained();
  }
}

void Link::on_outcome(const PendingCommand& pending, const Action& action, Outcome& outcome) {
  const auto [result, reason] = describe(outcome.verdict);
  if (outcome.verdict == Verdict::superseded) {
    replies_.abandon_streams_at(context_.step.now);
    lose(std::holds_alternative<Adopt>(action) ? StateResult::taken_over : result, reason, true);
    send_replies();
  }
  if (publish_of(action) != nullptr) {
    on_routed(pending, action, outcome);
    return;
  }
  if (std::holds_alternative<TimedDisconnect>(action) ||
      std::holds_alternative<Disconnect>(action)) {
    if (!is_connecting()) {
      will_.leave_to_coordinator();
    }
  } else if (pending.is_answered) {
    if (result != StateResult::success && result != StateResult::packet_id_not_found &&
        !pending.verdict.has_value()) {
      lose(result, reason);
    }
  } else if (pending.is_silent) {
    discharge(replies_.on_released());
    send_replies();
  } else if (client_ != nullptr) {
    if (std::holds_alternative<Connect>(action) || std::holds_alternative<Adopt>(action)) {
      on_connected(outcome);
    } else if (const auto* const released = std::get_if<Release>(&action)) {
      client_->on_released(released->packet_id, result);
    } else if (std::holds_alternative<Subscribe>(action) ||
               std::holds_alternative<Unsubscribe>(action)) {
      subscriptions_.on_outcome(result);
      update_publishing();
    }
  }
  discharge(pending.memory_bytes());
}

void Link::on_notice(const Notice& notice) {
  if (std::holds_alternative<Evicted>(notice)) {
    replies_.abandon_streams_at(context_.step.now + takeover_grace);
    if (client_ != nullptr) {
      client_->read_remaining_input();
    }
    will_.awaits_return() ? replace(mqtt::SessionEnd::discard_will)
                          : lose(StateResult::taken_over, replaced_reason, true);
    send_replies();
  }
  if (client_ == nullptr || is_connecting()) {
    return;
  }
  if (const auto* const delivery = std::get_if<Deliver>(&notice)) {
    if (subscriptions_.fetches().admits(*delivery)) {
      queue_.deliver(*delivery);
    }
  } else if (const auto* const pubrel = std::get_if<SendPubrel>(&notice)) {
    queue_.send_pubrel(pubrel->position);
  } else if (const auto* const progress = std::get_if<FetchProgress>(&notice)) {
    subscriptions_.on_progress(*progress);
  } else if (std::holds_alternative<Paused>(notice)) {
    queue_.set_paused(true);
    wake_at(queue_.poll());
  }
}

// ---- connection ---------------------------------------------------------------------------------

void Link::try_connect() {
  const Instant now = context_.step.now;
  if (client_ != nullptr && is_connecting() && now < connecting_->begins_at()) {
    wake_at(connecting_->begins_at());
    return;
  }
  // A device that waits for no CONNACK may have sent a message on each of its connections.
  const bool has_predecessor = !is_opened_ && context_.first_unopened(client_id_) != this;
  if (client_ != nullptr && !is_opened_ && !has_predecessor && context_.is_degraded) {
    open_locally();
  }
  if (client_ == nullptr || !is_connecting()) {
    return;
  }
  if (!is_opened_) {
    if (now >= connecting_->deadline()) {
      lose(StateResult::unavailable, "the stream $MQTT_state has no leader or cannot be written");
      return;
    }
    wake_at(connecting_->deadline());
  }
  if (has_predecessor || connecting_->is_submitted() || !context_.uplink.is_open() ||
      context_.is_degraded) {
    return;
  }
  if (context_.is_full() && context_.step.memory.is_loaded() && !is_opened_) {
    wake_at(now + capacity_poll_interval);
    return;
  }
  commands_.push(context_.commands, connecting_->submit(is_opened_ && context_.is_ordered));
}

void Link::admit_successor() {
  const bool was_first = context_.first_unopened(client_id_) == this;
  context_.unopened.erase(std::pair(std::string_view(client_id_), number_));
  if (Link* const next = was_first ? context_.first_unopened(client_id_) : nullptr) {
    next->wake_at(next->connecting_->follow_predecessor());
  }
}

void Link::open(bool is_present, const std::vector<StateSubscription>& subscriptions) {
  is_opened_ = true;
  admit_successor();
  context_.clients.erase(client_id_);
  context_.clients.emplace(client_id_, this);
  if (const auto old = context_.awaited.find(client_id_); old != context_.awaited.end()) {
    old->second->replace(mqtt::SessionEnd::discard_will);
  }
  replies_.note_predecessor();
  update_publishing();
  subscriptions_.open(is_persistent_, subscriptions);
  client_->on_session_opened(is_present, is_persistent_, subscriptions);
}

void Link::open_locally() {
  if (const auto old = context_.clients.find(client_id_); old != context_.clients.end()) {
    old->second->replace(mqtt::SessionEnd::publish_will);
  }
  context_.bus.send(context_.bus.all_gateways_address(),
                    {context_.account.name(), OutageNotice{context_.id, client_id_}});
  if (client_ == nullptr) {
    return;
  }
  const SessionGuess& guess = connecting_->guess();
  is_persistent_ = guess.is_persistent;
  for (const StateSubscription& each : guess.subscriptions) {
    memory_.add(128 + each.filter.size() + each.subject.size());
  }
  commands_.hold();
  ++context_.unregistered;
  open(guess.is_present, guess.subscriptions);
}

void Link::on_connected(Outcome& outcome) {
  if (outcome.verdict == Verdict::retry) {
    wake_at(connecting_->retry());
    return;
  }
  const bool is_outdated = outcome.verdict == Verdict::outdated;
  if (const auto [result, reason] = describe(outcome.verdict);
      result != StateResult::success && !is_outdated) {
    lose(result, reason);
    return;
  }
  const bool is_as_guessed = !is_outdated && connecting_->has_guessed(outcome);
  const bool may_have_missed = connecting_->may_miss_messages;
  connecting_.reset();
  memory_.set(link_bytes + client_id_.size() + will_.encoded().size());
  if (is_opened_) {
    adopt(is_as_guessed, outcome);
    if (may_have_missed) {
      on_missed();
    }
    return;
  }
  is_persistent_ = outcome.is_persistent;
  open(outcome.verdict == Verdict::session_present, outcome.subscriptions);
  if (client_ != nullptr) {  // otherwise it was refused, and the coordinator undoes its CONNECT
    commands_.push(context_.commands, Resume{window_});
  }
}

void Link::adopt(bool is_as_guessed, const Outcome& outcome) {
  if (is_as_guessed) {
    --context_.unregistered;
    commands_.push(context_.commands, Resume{window_});
    commands_.release_held();
    update_publishing();
    return;
  }
  drop_held();
  confirm_connack();
  mqtt::SessionClient* const client = client_;
  const bool is_present = outcome.verdict != Verdict::done;
  // A session that was just created must not count as present at the next attempt.
  close(mqtt::SessionEnd::await_return, is_present ? std::nullopt : std::optional<std::uint32_t>(0),
        {});
  client->on_session_lost(StateResult::unavailable,
                          "its stored session differs from what it was told during an outage");
}

// Nothing that it holds was acknowledged as durable.
void Link::drop_held() {
  --context_.unregistered;
  commands_.drop_held();
  submitted_publishes_ = unacknowledged_ = 0;
}

void Link::on_new_channel() {
  if (is_connecting()) {
    wake_at(context_.step.now);
  } else if (client_ != nullptr) {
    queue_.set_paused(false);
    commands_.submit(Resume{window_});
    for (const FetchRetained& fetch : subscriptions_.fetches().unfinished()) {
      commands_.submit(fetch);
    }
  }
}

void Link::on_mode_changed() {
  subscriptions_.on_mode_changed();
  update_publishing();
  wake_at(context_.step.now);
}

void Link::lose(StateResult result, std::string_view reason, bool has_ended) {
  if (mqtt::SessionClient* const client = client_) {
    close(has_ended ? mqtt::SessionEnd::publish_will : mqtt::SessionEnd::await_return, std::nullopt,
          {});
    // The client has moved, or will. Only the coordinator can tell whether its will is still due.
    if (has_ended || (is_persistent_ && !is_connecting())) {
      will_.leave_to_coordinator();
    }
    client->on_session_lost(result, reason);
  }
}

void Link::replace(mqtt::SessionEnd end) {
  if (mqtt::SessionClient* const client = client_) {
    commands_.on_abandoned();
    close(end, std::nullopt, {});
    client->on_session_lost(StateResult::taken_over, replaced_reason);
  } else {
    will_.discard();
    wake_at(context_.step.now);
  }
  settle_will();
}

void Link::close(mqtt::SessionEnd end, std::optional<std::uint32_t> expiry, Duration silence) {
  client_ = nullptr;
  admit_successor();
  wake_at(context_.step.now);
  subscriptions_.set_listening(false);
  if (const auto own = context_.clients.find(client_id_);
      own != context_.clients.end() && own->second == this) {
    context_.clients.erase(own);
  }
  if (is_opened_ && is_connecting()) {
    drop_held();
    connecting_->is_to_stand() ? confirm_connack() : connecting_->note_visit(will_.is_owed(end));
  }
  if (end == mqtt::SessionEnd::publish_will) {
    commands_.on_abandoned();
  }
  will_.close({end, expiry, silence, is_opened_, !is_connecting() || connecting_->is_submitted(),
               !is_connecting()});
  if (will_.awaits_return()) {
    context_.awaited.emplace(client_id_, this);
  }
  disconnect_if_due();
}

// A will and a waiting successor follow the Disconnect, also in streams. Any other Disconnect must
// not wait: until it commits, the loss of this server would publish the will.
void Link::disconnect_if_due() {
  if (!replies_.has_waiting_successor() || (unacknowledged_ == 0 && !replies_.awaits_streams())) {
    will_.disconnect_if_discarded();
  }
  if (submitted_publishes_ + local_publishes_ == 0 && !replies_.awaits_streams()) {
    will_.disconnect_if_due();
  }
}

// A will must not overtake the live copies of the client's last messages.
void Link::settle_will() {
  if (client_ != nullptr) {
    return;
  }
  if (will_.awaits_return()) {
    wake_at(will_.due_at());
    return;
  }
  if (const auto own = context_.awaited.find(client_id_);
      own != context_.awaited.end() && own->second == this) {
    context_.awaited.erase(own);
  }
  if (is_local() && local_publishes_ == 0) {
    will_.publish_if_due();
  }
  disconnect_if_due();
}

void Link::on_backfilled(const Backfill& backfill, Verdict verdict) {
  StateMessage status;
  if (!decode(backfill.message, status) || !will_.is_for(status.subject)) {
    return;
  }
  if (verdict == Verdict::outdated) {  // a new connection makes the client publish it again
    lose(StateResult::unavailable, "its status was replaced during an outage of $MQTT_state");
  } else {
    will_.on_status_stored();
    wake_at(context_.step.now);
  }
}

// A command from `local_commands` is marked as answered already, and cannot be left waiting.
bool Link::answer_early(const PendingCommand& pending, const Action& action) {
  const bool may_acknowledge = pending.is_answered || context_.may_acknowledge_from_memory();
  if (const auto* const released = std::get_if<Release>(&action)) {
    const bool is_answered = may_acknowledge && !pending.is_silent && client_ != nullptr;
    if (is_answered) {
      client_->on_released(released->packet_id, StateResult::success);
    }
    return is_answered;
  }
  const Publish* const request = publish_of(action);
  if (request == nullptr) {
    return subscriptions_.answer_early(pending, action);
  }
  StateMessage message = request->message;
  message.origin = pending.origin;
  if (message.qos > 0 && !may_acknowledge) {
    return false;
  }
  if (pending.verdict != Verdict::duplicate) {
    publish_provisionally(context_, message, client_);
  }
  if (message.qos > 0) {
    unacknowledged_ -= pending.is_answered ? 0U : 1U;
    replies_.add({request->packet_id, message.qos});
    send_replies();
  }
  return true;
}

void Link::on_local_command(const PendingCommand& pending, const Action& action) {
  if (publish_of(action) != nullptr) {
    --local_publishes_;
    has_published_directly_ = true;
    update_publishing();
  }
  answer_early(pending, action);
  discharge(pending.memory_bytes());
}

// ---- publishing ---------------------------------------------------------------------------------

// Whether a QoS 0 message has to queue behind the link's commands.
bool Link::may_overtake() const {
  return !is_local() && (may_overtake_queue_ || replies_.may_overtake_streams() ||
                         subscriptions_.may_miss_answer());
}

void Link::update_publishing() {
  pending_publishes_ = local_publishes_ + (is_local() ? 0 : submitted_publishes_);
  is_direct_ = pending_publishes_ == 0 && !may_overtake();
  if (pending_publishes_ == 0 && client_ != nullptr) {
    client_->on_link_progress();
  }
}

void Link::publish_locally(const StateMessage& message, std::uint16_t packet_id) {
  PendingCommand& pending = commands_.push(context_.local_commands, Publish{message, packet_id, 0});
  pending.is_answered = true;
  if (message.qos == 2 && !incoming_.add(packet_id)) {
    pending.verdict = Verdict::duplicate;
  } else if (message.retain) {
    keep_retained(context_, message.subject,
                  {{encode(message), context_.clock(), context_.live.seen_sequence()}, number_});
  }
  ++local_publishes_;
  update_publishing();
}

void Link::publish(const StateMessage& message, std::uint16_t packet_id) {
  will_.on_publish(message);
  subscriptions_.on_publish(message);
  if (message.qos == 0 ? is_local() || local_publishes_ > 0 : acknowledges_from_memory()) {
    publish_locally(message, packet_id);
    return;
  }
  std::optional<Verdict> verdict;
  if (message.qos == 0 && !message.retain && !may_overtake_queue_) {
    verdict = Verdict::done;
  } else if (message.qos == 2 && !is_persistent_ && !incoming_.add(packet_id)) {
    verdict = Verdict::duplicate;
  }
  // The coordinator may refuse it, and then only QoS 0 is kept in place of the old message.
  if (message.retain && !verdict.has_value() && (message.qos == 0 || is_local())) {
    context_.unstored.erase(message.subject);
  }
  ++submitted_publishes_;
  unacknowledged_ += message.qos > 0 ? 1U : 0U;
  // A held command leaves after later ones of other links, so its serial cannot detect repeats.
  const std::uint64_t serial = ++context_.serials;
  const Publish request{message, packet_id, message.qos == 2 ? context_.token_of(message) : 0};
  PendingCommand& pending =
      commands_.submit(OrderedPublish{request, is_connecting() ? 0 : serial, context_.clock(),
                                      message.origin.kind, message.origin.is_reply_restricted},
                       verdict);
  pending.publisher = number_;
  pending.serial = serial;
  last_ordered_serial_ = verdict.has_value() ? last_ordered_serial_ : serial;
  may_overtake_queue_ = message.qos > 0 && (context_.is_ordered || is_connecting());
  update_publishing();
}

void Link::on_routed(const PendingCommand& pending, const Action& action, Outcome& outcome) {
  Publish request = *publish_of(action);
  StateMessage& message = request.message;
  message.origin = pending.origin;
  if (message.qos == 0 && !pending.is_answered) {
    outcome.stream = replies_.stream_to_follow(message);
  }
  if (!may_be_stored(message.origin.kind)) {
    outcome.stream = {};
  }
  const bool is_skipped = outcome.verdict == Verdict::outdated;  // streams still take it
  const auto [result, reason] = describe(is_skipped ? Verdict::done : outcome.verdict);
  const bool is_accepted = result == StateResult::success;
  const bool is_slow = outcome.verdict == Verdict::routed_slowly;
  const bool is_queued = is_slow || outcome.verdict == Verdict::routed;
  const bool is_only_live = message.qos == 0 && result == StateResult::quota_exceeded;
  const auto* const ordered =
      pending.verdict.has_value() ? nullptr : std::get_if<OrderedPublish>(&action);
  std::string headers;
  if (message.retain) {
    const bool outlasts_link = pending.is_answered && !will_.is_for(message.subject);
    settle_retained(context_, message, ordered, outcome, outlasts_link);
    message = without_publisher_mark(message, headers);
  }
  if (message.retain && !is_skipped && will_.is_for(message.subject)) {
    will_.on_status_stored();
    wake_at(context_.step.now);
  }
  if (--submitted_publishes_ == 0 && !(is_queued && context_.has_peers)) {
    may_overtake_queue_ = false;
  }
  if (!pending.is_answered &&
      (is_only_live || (is_accepted && outcome.verdict != Verdict::duplicate))) {
    has_published_directly_ = has_published_directly_ || ordered == nullptr;
    const bool is_broadcast = ordered != nullptr && outcome.verdict != Verdict::unheard;
    LiveCopy(context_.step, context_.account, message,
             {is_queued, !outcome.stream.empty(), is_broadcast, false})
        .fan_out(context_.jetstream.delivery, client_);
  }
  if (client_ == nullptr) {
    wake_at(context_.step.now);  // for its will
  }
  LinkReplies::Reply reply{request.packet_id,
                           message.qos,
                           result,
                           std::string(reason),
                           pending.memory_bytes(),
                           is_slow ? context_.step.now + slow_subscriber_delay : Instant()};
  if (message.qos > 0 && !pending.is_answered) {
    --unacknowledged_;
    if (!is_accepted && replies_.repeats_refused_messages()) {
      commands_.on_refused(outcome.verdict);
    }
  }
  if (!pending.is_answered && (is_accepted || is_only_live) && !outcome.stream.empty()) {
    replies_.add_after_store(std::move(reply), message, outcome);
  } else if (!pending.is_answered && message.qos > 0) {
    replies_.add(std::move(reply));
  } else {
    discharge(reply.bytes);
  }
  update_publishing();
  send_replies();
}

void Link::on_stored(StreamWrites::Ticket ticket, StateResult result, std::string_view reason) {
  if (!replies_.on_stored(ticket, result, reason)) {
    lose(result, reason);
  }
  discharge(ticket.qos_0_bytes);
  update_publishing();
  send_replies();
}

void Link::send_replies() {
  if (const std::uint64_t bytes = replies_.send_due(); bytes > 0) {
    discharge(bytes);
  }
  while (const std::optional<std::uint16_t> packet_id = replies_.take_id_to_release()) {
    submit_release(*packet_id, true);
  }
  wake_at(replies_.wake_at());
}

void Link::release(std::uint16_t packet_id) {
  if (!acknowledges_from_memory()) {
    submit_release(packet_id, false);
    return;
  }
  if (!incoming_.remove(packet_id) && is_persistent_) {
    commands_.submit(Release{packet_id}).is_answered = true;
  }
  commands_.push(context_.local_commands, Release{packet_id}).is_answered = true;
}

void Link::submit_release(std::uint16_t packet_id, bool is_silent) {
  std::optional<Verdict> verdict;
  if (incoming_.remove(packet_id)) {
    verdict = Verdict::done;
  } else if (!is_persistent_) {
    verdict = Verdict::unknown_packet_id;
  }
  commands_.submit(Release{packet_id}, verdict).is_silent = is_silent;
}

// ---- receiving ----------------------------------------------------------------------------------

void Link::on_missed() {
  if (is_persistent_) {
    subscriptions_.fetches().forget_own();
    refresh_retained(Refresh::all);  // its queue has the rest
  } else if (is_opened_ && subscriptions_.is_listening()) {
    ++context_.step.mqtt_workspace->statistics.resync_disconnects;
    lose(StateResult::unavailable, "it may have missed messages while this server was cut off");
  } else if (is_opened_ && is_connecting()) {
    connecting_->may_miss_messages = true;
  }
}

}  // namespace rubus::mqtt_state
