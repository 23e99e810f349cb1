#include "engine/jetstream/mqtt/gateway/link.h"

#include <algorithm>

#include "engine/mqtt_state/live_copy.h"
#include "engine/mqtt_state/publisher_mark.h"
#include "engine/routing/origin_rules.h"

namespace rubus::mqtt_state {

namespace {

constexpr Duration connect_timeout = seconds(8);
constexpr Duration poll_interval = milliseconds(10);
constexpr Duration slow_subscriber_delay = milliseconds(100);
constexpr std::uint64_t pending_bytes_max = std::uint64_t{256} << 10U;
constexpr std::size_t fetches_max = 16'384;
constexpr std::uint64_t link_bytes = 320;
constexpr std::uint64_t incoming_bytes = 4;
constexpr std::size_t live_retained_max = 16'384;
constexpr std::uint64_t live_retained_bytes = 32;

std::pair<StateResult, std::string_view> describe(Verdict verdict) {
  switch (verdict) {
    case Verdict::done:
    case Verdict::session_present:
    case Verdict::routed:
    case Verdict::routed_slowly:
    case Verdict::duplicate:
      return {StateResult::success, {}};
    case Verdict::superseded:
      return {StateResult::taken_over, "the session was taken over or has ended"};
    case Verdict::unknown_packet_id:
      return {StateResult::packet_id_not_found, {}};
    case Verdict::no_memory:
    case Verdict::too_many_fetches:
      return {StateResult::quota_exceeded, "the memory budget is used up"};
    case Verdict::no_storage:
      return {StateResult::quota_exceeded, "JetStream storage for MQTT is used up"};
    case Verdict::too_many_retained:
      return {StateResult::quota_exceeded, "max_retained_messages is reached"};
    case Verdict::queue_full:
      return {StateResult::quota_exceeded, "the queue of a subscriber is full"};
    case Verdict::retry:
    case Verdict::invalid:
      break;
  }
  return {StateResult::refused, "the request is not valid"};
}

std::uint16_t window_of(const mqtt::SessionRequest& request, const MqttOptions& options) {
  return static_cast<std::uint16_t>(std::max<std::int64_t>(
      1, std::min<std::int64_t>(request.receive_maximum, options.max_ack_pending)));
}

}  // namespace

Link::Link(GatewayContext& context, ConnectionNumber number, const mqtt::SessionRequest& request,
           mqtt::SessionClient& client)
    : context_(context),
      number_(number),
      client_(&client),
      connecting_(std::make_unique<Connecting>(
          Connecting{{std::string(request.client_id), request.clean_start, request.expiry,
                      request.will.has_value() ? encode(*request.will) : std::string(),
                      request.will_delay, 0, 0},
                     context.step.now + connect_timeout,
                     std::nullopt,
                     false})),
      window_(window_of(request, context.step.options->mqtt)),
      is_version_5_(request.is_version_5),
      has_will_(request.will.has_value()),
      memory_(context.step.memory, MemoryUse::clients) {
  memory_.set(link_bytes + request.client_id.size() + connecting_->request.will.size());
  wake_at(context_.step.now);
}

void Link::submit(Action action, std::optional<Verdict> verdict, bool is_silent) {
  std::string bytes;
  MessageOrigin origin;
  if (const auto* const request = std::get_if<Publish>(&action)) {
    const StateMessage& message = request->message;
    origin = message.origin;
    bytes.reserve(message.subject.size() + message.reply.size() + message.headers.size() +
                  message.payload.size() + 48);
  }
  Encoder(bytes).put(Command{number_, std::move(action)});
  context_.commands.push_back({std::move(bytes), verdict, is_silent, origin});
  pending_bytes_ += context_.commands.back().memory_bytes();
  context_.pending_memory.add(context_.commands.back().memory_bytes());
}

void Link::discharge(std::uint64_t bytes) {
  pending_bytes_ -= bytes;
  context_.pending_memory.set(context_.pending_memory.bytes() - bytes);
  if (is_finished() ||
      (owes_drained_ && pending_bytes_ <= (context_.is_full() ? 0 : pending_bytes_max / 2))) {
    wake_at(context_.step.now);
  }
}

bool Link::is_congested() {
  owes_drained_ = owes_drained_ || pending_bytes_ > (context_.is_full() ? 0 : pending_bytes_max);
  return owes_drained_;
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
  send_replies();
  resume_if_wanted();
  if (client_ != nullptr && pending_bytes_ <= pending_bytes_max / 2 &&
      std::exchange(owes_drained_, false)) {
    client_->on_link_drained();
  }
}

void Link::on_outcome(const PendingCommand& pending, const Action& action, Outcome& outcome) {
  const auto [result, reason] = describe(outcome.verdict);
  if (outcome.verdict == Verdict::superseded) {
    lose(result, reason);
  }
  if (const auto* const published = std::get_if<Publish>(&action)) {
    on_routed(*published, pending.origin, outcome, pending.memory_bytes());
    return;
  }
  if (pending.is_silent) {
    send_first_reply();
    send_replies();
  } else if (client_ != nullptr) {
    if (std::holds_alternative<Connect>(action)) {
      on_connected(outcome);
    } else if (const auto* const released = std::get_if<Release>(&action)) {
      client_->on_released(released->packet_id, result);
    } else if (std::holds_alternative<Subscribe>(action) ||
               std::holds_alternative<Unsubscribe>(action)) {
      client_->on_subscription_changed(result);
    }
  }
  discharge(pending.memory_bytes());
}

void Link::on_notice(const Notice& notice) {
  if (std::holds_alternative<Evicted>(notice)) {
    lose(StateResult::taken_over, "another connection uses the same client identifier");
  }
  if (client_ == nullptr || is_connecting()) {
    return;
  }
  if (const auto* const delivery = std::get_if<Deliver>(&notice)) {
    deliver(*delivery);
  } else if (const auto* const pubrel = std::get_if<SendPubrel>(&notice)) {
    send_pubrel(pubrel->position);
  } else if (const auto* const progress = std::get_if<FetchProgress>(&notice)) {
    on_fetch_progress(*progress);
  } else if (std::holds_alternative<Paused>(notice)) {
    is_paused_ = true;
    resume_if_wanted();
  }
}

// ---- connection ---------------------------------------------------------------------------------

void Link::try_connect() {
  if (client_ == nullptr || !is_connecting()) {
    return;
  }
  const Instant now = context_.step.now;
  if (now >= connecting_->deadline) {
    lose(StateResult::unavailable, "the stream $MQTT_state has no leader or cannot be written");
    return;
  }
  wake_at(connecting_->deadline);
  if (connecting_->is_submitted || !context_.uplink.is_open()) {
    return;
  }
  if (context_.is_full() && context_.step.memory.is_loaded()) {
    wake_at(now + poll_interval * 10);
    return;
  }
  Connect& request = connecting_->request;
  request.seen_index = context_.uplink.commit_index();
  request.waited_milliseconds = static_cast<std::uint32_t>(
      (now - connecting_->first_retry_at.value_or(now)).nanoseconds / 1'000'000);
  connecting_->is_submitted = true;
  submit(request);
}

void Link::on_connected(Outcome& outcome) {
  const Instant now = context_.step.now;
  if (outcome.verdict == Verdict::retry) {
    const Instant first = connecting_->first_retry_at.value_or(now);
    connecting_->first_retry_at = first;
    connecting_->is_submitted = false;
    wake_at(now + std::clamp(now - first, milliseconds(1), milliseconds(100)));
    return;
  }
  if (const auto [result, reason] = describe(outcome.verdict); result != StateResult::success) {
    lose(result, reason);
    return;
  }
  connecting_.reset();
  memory_.set(link_bytes);
  is_persistent_ = outcome.is_persistent;
  submit(Resume{window_});
  client_->on_session_opened(outcome.verdict == Verdict::session_present, is_persistent_,
                             outcome.subscriptions);
}

void Link::on_new_channel() {
  if (is_connecting()) {
    wake_at(context_.step.now);
  } else if (client_ != nullptr) {
    is_paused_ = false;
    submit(Resume{window_});
    for (const FetchRetained& fetch : fetches_) {
      submit(fetch);
    }
  }
}

void Link::lose(StateResult result, std::string_view reason) {
  if (mqtt::SessionClient* const client = client_) {
    close(mqtt::SessionEnd::publish_will, std::nullopt);
    client->on_session_lost(result, reason);
  }
}

void Link::close(mqtt::SessionEnd end, std::optional<std::uint32_t> expiry) {
  client_ = nullptr;
  wake_at(context_.step.now);
  // After a shutdown the session stays connected until the coordinator misses this gateway.
  if (is_connecting() ? connecting_->is_submitted
                      : !(end == mqtt::SessionEnd::server_shutdown && has_will_)) {
    disconnect_ = {has_will_ && end == mqtt::SessionEnd::publish_will && !is_connecting(), expiry};
    disconnect_if_due();
  }
}

// A will must not overtake the live copies of the client's last messages.
void Link::disconnect_if_due() {
  if (disconnect_.has_value() && !(disconnect_->keeps_will && has_pending_publishes())) {
    submit(*disconnect_);
    disconnect_.reset();
  }
}

// ---- publishing ---------------------------------------------------------------------------------

void Link::publish(const StateMessage& message, std::uint16_t packet_id) {
  std::optional<Verdict> verdict;
  if (message.qos == 0 && !message.retain) {
    verdict = Verdict::done;
  } else if (message.qos == 2 && !is_persistent_) {
    if (incoming_.insert(packet_id).second) {
      memory_.add(incoming_bytes);
    } else {
      verdict = Verdict::duplicate;
    }
  }
  ++pending_publishes_;
  submit(Publish{message, packet_id, message.qos == 2 ? context_.random.next() : 0}, verdict);
}

void Link::on_routed(Publish request, MessageOrigin origin, Outcome& outcome, std::uint64_t bytes) {
  StateMessage& message = request.message;
  message.origin = origin;
  if (!may_be_stored(origin.kind)) {
    outcome.stream = {};
  }
  std::string headers;
  if (message.retain) {
    message = without_publisher_mark(message, headers);
  }
  const auto [result, reason] = describe(outcome.verdict);
  const bool is_accepted = result == StateResult::success;
  const bool is_slow = outcome.verdict == Verdict::routed_slowly;
  const bool is_only_live = message.qos == 0 && result == StateResult::quota_exceeded;
  --pending_publishes_;
  if (is_only_live) {
    context_.jetstream.drops.add(context_.account.name(), state_stream_name, reason);
  }
  if (is_only_live || (is_accepted && outcome.verdict != Verdict::duplicate)) {
    const LiveCopy copy(context_.step, context_.account, message,
                        {is_slow || outcome.verdict == Verdict::routed, !outcome.stream.empty()});
    client_ != nullptr ? client_->on_publish_live(copy.command())
                       : copy.fan_out(context_.jetstream.delivery);
  }
  disconnect_if_due();
  if (message.qos == 0) {
    discharge(bytes);
    return;
  }
  const bool awaits_stream = is_accepted && !outcome.stream.empty() && !has_stream_gap_;
  if (awaits_stream) {
    context_.stream_writes.add(message, outcome, {number_, first_reply_ + replies_.size()});
  }
  replies_.push_back({request.packet_id, message.qos, result, std::string(reason), bytes,
                      is_slow ? context_.step.now + slow_subscriber_delay : Instant(),
                      awaits_stream});
  send_replies();
}

void Link::on_stored(std::uint64_t number, StateResult result, std::string_view reason) {
  Reply& reply = replies_[static_cast<std::size_t>(number - first_reply_)];
  reply.awaits_stream = false;
  reply.result = result;
  reply.reason = reason;
  if (result == StateResult::unavailable) {
    // An error code would be final. After a reconnect the client sends the message again.
    has_stream_gap_ = true;
    lose(result, reason);
  }
  send_replies();
}

void Link::send_replies() {
  while (!replies_.empty() && !replies_.front().awaits_stream) {
    if (context_.step.now < replies_.front().due) {
      wake_at(replies_.front().due);
      return;
    }
    // No PUBREL follows a refusal, and the client may reuse the packet id at once on any server.
    if (Reply& first = replies_.front(); client_ != nullptr && is_version_5_ && first.qos == 2 &&
                                         first.result != StateResult::success) {
      first.due = Instant::never();  // on_outcome() sends it
      submit_release(first.packet_id, true);
      return;
    }
    send_first_reply();
  }
}

void Link::send_first_reply() {
  const Reply reply = std::move(replies_.front());
  replies_.pop_front();
  ++first_reply_;
  if (client_ != nullptr) {
    client_->on_published(reply.packet_id, reply.qos, reply.result, reply.reason);
  }
  discharge(reply.bytes);
}

void Link::release(std::uint16_t packet_id) { submit_release(packet_id, false); }

void Link::submit_release(std::uint16_t packet_id, bool is_silent) {
  std::optional<Verdict> verdict;
  if (incoming_.erase(packet_id) == 1) {
    memory_.set(memory_.bytes() - incoming_bytes);
    verdict = Verdict::done;
  } else if (!is_persistent_) {
    verdict = Verdict::unknown_packet_id;
  }
  submit(Release{packet_id}, verdict, is_silent);
}

// ---- receiving ----------------------------------------------------------------------------------

void Link::subscribe(const StateSubscription& subscription, bool sends_retained) {
  if (sends_retained && !fetches_.empty() &&
      (fetches_.size() >= fetches_max || !context_.step.memory.admits_client_state(0))) {
    submit(Subscribe{subscription}, Verdict::too_many_fetches);
    return;
  }
  submit(Subscribe{subscription});
  if (sends_retained) {
    fetches_.push_back({++fetches_made_, subscription, 0});
    fetch_index_.emplace(hash_of(subscription.filter, context_.step.table_seed), fetches_made_);
    memory_.add(fetches_.back().memory_bytes());
    submit(fetches_.back());
  }
}

void Link::unsubscribe(std::string_view filter) {
  const std::uint64_t hash = hash_of(filter, context_.step.table_seed);
  for (auto at = fetch_index_.lower_bound(std::pair(hash, std::uint64_t{0}));
       at != fetch_index_.end() && at->first == hash; at = fetch_index_.erase(at)) {
    // On a new channel the fetch then finds nothing.
    fetches_[static_cast<std::size_t>(at->second - fetches_.front().number)].from =
        ~std::uint64_t{0};
  }
  submit(Unsubscribe{filter});
}

void Link::on_fetch_progress(const FetchProgress& progress) {
  if (fetches_.empty() || fetches_.front().number != progress.number) {
    return;
  }
  if (progress.next.has_value()) {
    fetches_.front().from = std::max(fetches_.front().from, *progress.next);
  } else {
    memory_.set(memory_.bytes() - fetches_.front().memory_bytes());
    fetch_index_.erase(std::pair(
        hash_of(fetches_.front().subscription.filter, context_.step.table_seed), progress.number));
    fetches_.pop_front();
  }
  if (fetches_.empty()) {
    memory_.set(memory_.bytes() - live_retained_.size() * live_retained_bytes);
    live_retained_.clear();
  }
}

void Link::on_live_retained(std::string_view subject, std::string_view payload) {
  if (fetches_.empty()) {
    return;
  }
  memory_.set(memory_.bytes() - live_retained_.size() * live_retained_bytes);
  if (live_retained_.size() >= live_retained_max || !context_.step.memory.admits_client_state(0)) {
    live_retained_.clear();  // only recent ones matter: the coordinator skips replaced messages
  }
  live_retained_[hash_of(subject, context_.step.table_seed)] = {fetches_made_, hash_of(payload)};
  memory_.add(live_retained_.size() * live_retained_bytes);
}

bool Link::is_overtaken(const StateMessage& retained) const {
  const auto live = live_retained_.find(hash_of(retained.subject, context_.step.table_seed));
  return live != live_retained_.end() && fetches_.front().number <= live->second.first &&
         hash_of(retained.payload) != live->second.second;
}

void Link::resume_if_wanted() {
  if (!is_paused_ || client_ == nullptr) {
    return;
  }
  if (client_->wants_deliveries()) {
    is_paused_ = false;
    submit(Resume{0});  // keeps the window
  } else {
    wake_at(context_.step.now + poll_interval);
  }
}

// False if this connection has had the item before.
bool Link::begin_delivery(std::uint64_t position) {
  if (position >= next_position_) {
    next_position_ = position + 1;
    in_flight_[position] = Flight::sent;
    return true;
  }
  if (!in_flight_.contains(position)) {
    submit(Acknowledge{position, true});  // an earlier coordinator did not commit the first one
  }
  return false;
}

void Link::deliver(const Deliver& delivery) {
  const std::optional<std::uint64_t> position = delivery.position;
  if (position.has_value() ? !begin_delivery(*position)
                           : delivery.message.retain && is_overtaken(delivery.message)) {
    return;
  }
  const std::uint16_t packet_id = position.has_value() ? packet_id_of(*position) : std::uint16_t{0};
  const bool is_sent = client_->on_delivery(
      {delivery.message, delivery.identifiers, packet_id, delivery.is_duplicate});
  if (!is_sent && client_ != nullptr) {
    context_.jetstream.drops.add(
        context_.account.name(), state_stream_name,
        "an MQTT client may not receive the message, or it is too large for it");
    acknowledge(packet_id);
  }
}

void Link::send_pubrel(std::uint64_t position) {
  begin_delivery(position);
  const auto found = in_flight_.find(position);
  if (found != in_flight_.end() &&
      std::exchange(found->second, Flight::released) != Flight::released) {
    client_->on_send_pubrel(packet_id_of(position));
  }
}

std::optional<std::uint64_t> Link::find_in_flight(std::uint16_t packet_id) const {
  if (in_flight_.empty() || packet_id == 0) {
    return std::nullopt;
  }
  const std::uint64_t last = next_position_ - 1;
  const std::uint64_t position = last - (packet_ids + packet_id_of(last) - packet_id) % packet_ids;
  return in_flight_.contains(position) ? std::optional(position) : std::nullopt;
}

bool Link::acknowledge(std::uint16_t packet_id) {
  const std::optional<std::uint64_t> position = find_in_flight(packet_id);
  if (position.has_value()) {
    in_flight_.erase(*position);
    submit(Acknowledge{*position, true});
  }
  return position.has_value();
}

bool Link::received(std::uint16_t packet_id) {
  const std::optional<std::uint64_t> position = find_in_flight(packet_id);
  if (position.has_value() &&
      std::exchange(in_flight_[*position], Flight::received) != Flight::received) {
    submit(Acknowledge{*position, false});
  }
  // A PUBREC from before the reconnect must not get a PUBREL: the message is about to be sent
  // again.
  return position.has_value() || is_persistent_;
}

bool Link::is_delivered_by_state(const PublishCommand& publish) const {
  return read_stored_mark(context_.step, context_.account, publish).sessions;
}

}  // namespace rubus::mqtt_state
