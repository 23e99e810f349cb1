#include "engine/mqtt/session.h"

#include <algorithm>
#include <utility>

#include "engine/auth/mosquitto_users.h"
#include "engine/mqtt/client_permissions.h"
#include "engine/mqtt/close_reasons.h"
#include "engine/mqtt/packet_text.h"
#include "engine/text/address_text.h"
#include "engine/text/quoted.h"

namespace rubus::mqtt {

namespace {

constexpr std::size_t username_bytes_shown = 256;
constexpr std::size_t control_packet_bytes_min = 65'536;  // whatever max_payload is

}  // namespace

Session::Session(SessionContext& context, const ConnectionOpened& opened, ClientNumber assigned)
    : ClientConnection(ClientProtocol::mqtt, context, opened, assigned),
      transport_(opened.transport),
      handshake_(std::make_unique<Handshake>(opened.nonce, assigned)),
      login_(
          *context.logins, opened.connection, Handshake::connection_type(opened),
          [this](const LoginEvent& event) { on_login(event); },
          opened.transport == nullptr ? 0 : opened.transport->mqtt_listener) {}

void Session::open() {
  log(LogLevel::debug, "Client connection created");
  ++statistics().awaiting_connect;
  handshake_->follows_pause = is_plain_tcp() && context_.mqtt_links->follows_pause();
  apply_limits();
  memory_.set(connection_bytes + (transport_ == nullptr ? 0 : transport_->memory_bytes));
  if (!has_memory_for(0, "connection") || exceeds_max_connections()) {
    handshake_->overload = Error{Reason::server_busy, "maximum connections exceeded"};
    if (context_.step.memory.used() > context_.step.memory.tight_limit()) {
      close(CloseReason::maximum_connections, false);
      return;
    }
  }
  wire_.arm(TimerKind::authentication,
            handshake_->time_limit(login_.authorization(), listener(), context_.step));
}

void Session::on_bytes(const Slice& bytes) {
  if (is_closing()) {
    return;
  }
  last_activity_ = context_.step.wall;
  // A large packet may take longer than the interval, so every 512th byte counts.
  if (framer_.missing_bytes() % 512 < bytes.size()) {
    wire_.keepalive.on_input(context_.step.now);
  }
  if (has_unread_input()) {
    intake_.hold(bytes);
    if (is_packet_deferred_) {
      settle_reading();
    }
    return;
  }
  framer_.feed(bytes);
  run();
}

// The last run ignores back-pressure: what the client sent before it left still counts.
void Session::run(bool is_last) {
  rest_requested_ = false;
  while (!is_closing() && (is_last || !is_waiting())) {
    const Framing framing =
        is_packet_deferred_ ? Framing::packet : framer_.next(packet_size_limit_);
    is_packet_deferred_ = framing == Framing::packet && !is_last && must_defer_packet();
    if (is_packet_deferred_) [[unlikely]] {
      break;
    }
    if (const MaybeError error = on_frame(framing)) [[unlikely]] {
      fail(*error);
    } else if (framing == Framing::need_more) {
      if (!intake_.is_holding()) {
        break;
      }
      framer_.feed(intake_.take());
    } else if (rest_requested_ && !is_last) [[unlikely]] {
      run_soon();
      break;
    }
  }
  if (!is_packet_deferred_) {
    framer_.release();
  }
  settle_reading();
}

void Session::run_soon() {
  if (!is_closing() && !is_waiting() && !stall_requested_ && !wire_.is_armed(TimerKind::stall)) {
    wire_.arm(TimerKind::stall, nanoseconds(1));
  }
}

MaybeError Session::on_frame(Framing framing) {
  if (phase_ == Phase::awaiting_connect && framer_.packet().type() != PacketType::connect)
      [[unlikely]] {
    return Error{Reason::protocol_error, "the first packet is not an MQTT CONNECT"};
  }
  switch (framing) {
    case Framing::packet:
      return on_packet(framer_.packet());
    case Framing::malformed_length:
      return Error{Reason::malformed_packet, "the Remaining Length is malformed"};
    case Framing::too_large:
      return Error{Reason::packet_too_large, phase_ == Phase::ready
                                                 ? "the packet exceeds max_payload"
                                                 : "CONNECT exceeds 384 KiB"};
    case Framing::need_more:
      break;
  }
  return std::nullopt;
}

MaybeError Session::on_packet(const Packet& packet) {
  wire_.keepalive.on_input(context_.step.now);
  if (traces()) [[unlikely]] {
    log(LogLevel::trace, "<<- " + packet_text(packet, client_.version));
  }
  MaybeError error;
  switch (packet.type()) {
    case PacketType::publish:
      return on_publish(packet);
    case PacketType::puback:
    case PacketType::pubrec:
    case PacketType::pubrel:
    case PacketType::pubcomp:
      return on_acknowledgement(packet);
    case PacketType::subscribe:
    case PacketType::unsubscribe: {
      FilterRequest request;
      if (error = decode(packet, client_.version, request); !error.has_value()) {
        requests_.on_request(packet.type(), request);
      }
      return error;
    }
    case PacketType::pingreq:
      if (error = decode_ping(packet, client_.version); !error.has_value()) {
        send(ping_response);
      }
      return error;
    case PacketType::connect:
      return on_connect(packet);
    case PacketType::disconnect:
      return on_disconnect(packet);
    case PacketType::auth:
      return Error{Reason::protocol_error, "AUTH needs an authentication method"};
    case PacketType::connack:
    case PacketType::suback:
    case PacketType::unsuback:
    case PacketType::pingresp:
      return Error{Reason::protocol_error, "only a server may send this packet type"};
    case PacketType::reserved:
      break;
  }
  return Error{Reason::malformed_packet, "the packet type is reserved"};
}

MaybeError Session::on_publish(const Packet& packet) {
  Publish publish;
  if (const MaybeError error = decode(packet, client_.version, publish)) {
    return error;
  }
  wire_.traffic.add({1, publish.payload.size(), 0, 0});
  context_.step.counters.traffic.add({1, publish.payload.size(), 0, 0});
  ++statistics().received[publish.qos];
  statistics().received_bytes += publish.payload.size();
  return publisher_.on_publish(publish);
}

// An unknown packet id is no error: a client may repeat acknowledgements after it reconnects.
MaybeError Session::on_acknowledgement(const Packet& packet) {
  Acknowledgement ack;
  if (const MaybeError error = decode(packet, client_.version, ack)) {
    return error;
  }
  const PacketType type = packet.type();
  if (type == PacketType::pubrel) {
    link().release(ack.packet_id);
    check_link();
  } else if (type != PacketType::pubrec || is_failure(ack.reason)) {
    is_persistent_ ? link().acknowledge(ack.packet_id) : outbox_.acknowledge(type, ack);
    check_pending();
  } else if (!(is_persistent_ ? link().received(ack.packet_id) : outbox_.acknowledge(type, ack))) {
    send(encode_acknowledgement(client_, PacketType::pubrel, ack.packet_id,
                                Reason::packet_identifier_not_found));
  } else if (!is_persistent_) {
    on_send_pubrel(ack.packet_id);
  }
  return std::nullopt;
}

MaybeError Session::on_disconnect(const Packet& packet) {
  Disconnect disconnect;
  if (const MaybeError error = decode(packet, client_.version, disconnect)) {
    return error;
  }
  if (!has_session_expiry_ && disconnect.session_expiry.value_or(0) != 0) {
    return Error{Reason::protocol_error, "DISCONNECT sets a session expiry but CONNECT did not"};
  }
  close_link(
      disconnect.reason == Reason::success ? SessionEnd::discard_will : SessionEnd::publish_will,
      disconnect.session_expiry, Duration());
  end(CloseReason::client_closed, std::nullopt, true);
  return std::nullopt;
}

MaybeError Session::on_connect(const Packet& packet) {
  if (phase_ != Phase::awaiting_connect) {
    return Error{Reason::protocol_error, "the client sent a second CONNECT"};
  }
  wire_.arm(TimerKind::authentication, Handshake::prompt_within);
  phase_ = Phase::authenticating;
  --statistics().awaiting_connect;
  const MaybeError error = handshake_->read(packet, context_.step);
  const Connect& connect = handshake_->connect();
  client_ = connect.limits;
  client_id_ = connect.client_id.substr(0, Handshake::client_id_bytes_max);
  username_ = connect.username.substr(0, username_bytes_shown);
  memory_.add(client_id_.size() + username_.size() + connect.username.size());
  if (error.has_value()) {
    return error;
  }
  LoginRequest request;
  request.credentials = handshake_->credentials(login_.authorization());
  request.remote = remote_;
  request.tls = transport_ == nullptr ? nullptr : transport_->tls;
  request.transport = transport_;
  request.description = {.number = number_.value, .mqtt_client = client_id_};
  if (const LoginStatus status = login_.begin(std::move(request)); status != LoginStatus::pending) {
    on_login(
        {status == LoginStatus::admitted ? LoginEvent::Kind::admitted : LoginEvent::Kind::refused});
  }
  return std::nullopt;
}

void Session::on_login(const LoginEvent& event) {
  switch (event.kind) {
    case LoginEvent::Kind::admitted:
      open_link();
      return;
    case LoginEvent::Kind::refused:
      log(LogLevel::error, login_.refusal());
      close(CloseReason::authentication_failure, true);
      return;
    case LoginEvent::Kind::permissions_changed:
      apply_permissions();
      requests_.drop_denied();
      apply_limits();
      return;
    case LoginEvent::Kind::ended:
      end(event.end.reason, Error{Reason::not_authorized, event.end.error}, true);
      return;
  }
}

void Session::open_link() {
  Account* const found = context_.accounts.find(
      user() == nullptr ? std::string_view() : std::string_view(user()->account));
  if (found == nullptr) {
    close_with_error("account of the user does not exist", CloseReason::missing_account);
    return;
  }
  if (found->is_full()) {
    close_with_error("maximum account active connections exceeded",
                     CloseReason::maximum_account_connections);
    return;
  }
  account_ = found;
  account_->add_client();
  apply_permissions();
  apply_limits();
  if (const MaybeError error = handshake_->announce(publisher_.packet_size_limit())) {
    fail(*error);
    return;
  }
  SessionRequest request = handshake_->session_request();
  if (const std::optional<Publish>& will = handshake_->connect().will; will.has_value()) {
    StateMessage message;
    if (const MaybeError error = publisher_.translate_will(*will, message)) {
      fail({error->reason, "the will is refused: " + std::string(error->text)});
      return;
    }
    will_subject_ = message.subject;
    memory_.add(will_subject_.size());
    request.will = message.subject.empty() ? std::nullopt : std::optional(message);
  }
  phase_ = Phase::opening;
  link_ = &context_.mqtt_links->open(*account_, request, *this);
}

void Session::on_session_opened(bool is_present, bool persists,
                                const std::vector<StateSubscription>& stored) {
  wire_.disarm(TimerKind::authentication);
  Connack connack = handshake_->connack();
  connack.is_session_present = is_present;
  const std::string answer = encode_connack(client_, connack);
  if (const MaybeError error = requests_.restore(stored)) {
    fail(*error);
    return;
  }
  const Connect& connect = handshake_->connect();
  phase_ = Phase::ready;
  is_persistent_ = persists;
  is_bridge_ = connect.is_bridge;
  has_session_expiry_ = connect.session_expiry != 0;
  silence_max_ = milliseconds(1500) * connect.keep_alive;
  publisher_.alias_maximum = connack.topic_alias_maximum;
  packet_size_limit_ = connack.maximum_packet_size;
  handshake_.reset();
  apply_limits();
  wire_.keepalive.on_input(context_.step.now);
  if (silence_max_ > Duration()) {
    wire_.arm_ping(silence_max_);
  }
  ++statistics().connections;
  context_.tell_connected(record());
  send(answer);
  run_soon();
}

void Session::on_session_lost(StateResult result, std::string_view reason) {
  link_ = nullptr;
  fail({static_cast<Reason>(result), reason});
}

void Session::on_subscription_changed(StateResult result) {
  requests_.on_stored(static_cast<Reason>(result));
  wake();
}

void Session::on_shards_synced() {
  requests_.on_shards_synced();
  wake();
}

void Session::on_publish_live(const PublishCommand& publish, const MatchResult& wanted) {
  publisher_.fan_out(publish, wanted);
  if (stall_requested_ || is_throttled_) {
    settle_intake(true, framer_.missing_bytes());
  }
  wake();
}

void Session::on_published(std::uint16_t packet_id, std::uint8_t qos, StateResult result,
                           std::string_view reason) {
  publisher_.on_stored(packet_id, qos, {static_cast<Reason>(result), reason});
  wake();
}

void Session::on_released(std::uint16_t packet_id, StateResult result) {
  if (result == StateResult::success || result == StateResult::packet_id_not_found) {
    // A repeated PUBREL succeeds too: MQTT.js takes code 0x92 for a failed publish.
    send(encode_acknowledgement(client_, PacketType::pubcomp, packet_id, Reason::success));
  } else {
    fail({Reason::server_unavailable, "the server could not store a PUBREL"});
  }
}

bool Session::on_delivery(const StateDelivery& delivery) {
  const bool is_sent = filters_.may_receive(delivery.message.subject, delivery.may_be_shared) &&
                       send_message(delivery, nullptr);
  outbox_.mark_paced_end();
  return is_sent;
}

void Session::on_send_pubrel(std::uint16_t packet_id) {
  send(encode_acknowledgement(client_, PacketType::pubrel, packet_id));
}

void Session::on_link_drained() {
  is_link_congested_ = false;
  wake();
}

bool Session::finish_delivery() {
  live_.finish();
  return outbox_.is_behind();
}

bool Session::send_message(const StateDelivery& delivery, const Slice* source) {
  if (!outbox_.send(delivery, source)) {
    return false;
  }
  const StateMessage& message = delivery.message;
  statistics().sent_bytes += message.payload.size();
  if (permissions_ != nullptr && !message.reply.empty()) {
    permissions_->remember_reply(message.reply, context_.step.now, context_.step.memory,
                                 message.origin.is_reply_restricted);
  }
  if (traces()) [[unlikely]] {
    log(LogLevel::trace, "->> " + publish_text(context_.step.mqtt_workspace->topic, message.qos,
                                               message.retain, message.payload.size()));
  }
  if (has_queued_messages() && outbox_.is_overfull()) [[unlikely]] {
    close_as_slow("Slow Consumer Detected: " + number_text(outbox_.queued_bytes()) +
                  " bytes wait for the client to acknowledge earlier messages");
  } else {
    check_pending();
  }
  return true;
}

void Session::send(std::string_view packet) {
  if (is_closing()) {
    return;
  }
  if (packet.size() > client_.maximum_packet_size) {
    fail({Reason::packet_too_large, "an acknowledgement exceeds the client's Maximum Packet Size"});
    return;
  }
  if (traces()) [[unlikely]] {
    log(LogLevel::trace,
        "->> " + packet_text({static_cast<std::uint8_t>(packet.front()), {}}, client_.version));
  }
  wire_.send(packet);
  check_pending();
}

bool Session::reserve_memory(std::uint64_t bytes, std::string_view what) {
  const bool fits = has_memory_for(bytes, what);
  memory_.add(fits ? bytes : 0);
  return fits;
}

void Session::apply_permissions() {
  release_memory(permissions_ == nullptr ? 0 : permissions_->acl_bytes());
  auto fresh = client_permissions(*context_.step.options, listener().mosquitto,
                                  {user(), username_, client_id_, tls()});
  permissions_ = PermissionSet::replace(std::move(permissions_), std::move(fresh));
  memory_.add(permissions_ == nullptr ? 0 : permissions_->acl_bytes());
}

void Session::apply_limits() {
  const Limits& limits = context_.step.options->limits;
  // Socket buffers are small, and a device may be busy for as long as its keep-alive allows.
  wire_.write_deadline = std::max(limits.write_deadline, std::min(silence_max_, seconds(120)));
  if (account_ == nullptr) {
    return;
  }
  payload_max_ = login_.payload_max(account_->payload_max(limits));
  // An MQTT 5 client keeps the limit that CONNACK announced.
  if (phase_ == Phase::ready && !client_.is_v5()) {
    packet_size_limit_ =
        std::max<std::size_t>(publisher_.packet_size_limit() + 256, control_packet_bytes_min);
  }
  if (filters_.size() > filters_max()) {
    close_with_error("maximum subscriptions exceeded", CloseReason::maximum_subscriptions);
  }
}

void Session::on_options(const Options& before) {
  statistics_feed_.on_options(before);
  login_.recheck();
  const bool had_acl = permissions_ != nullptr && permissions_->acl() != nullptr;
  if (!is_closing() && account_ != nullptr && (had_acl || listener().mosquitto.is_enabled)) {
    on_login({LoginEvent::Kind::permissions_changed});
  }
  if (!is_closing()) {
    apply_limits();
  }
}

void Session::on_timer(const Timer& timer) {
  wire_.note_fired(timer);
  if (is_closing()) {
    return;
  }
  if (timer.kind == TimerKind::stall) {
    run();
  } else if (timer.kind == Outbox::hold_timer) {
    outbox_.on_timer();
  } else if (timer.kind == TimerKind::ping) {
    on_keep_alive_timer();
  } else if (timer.kind == TimerKind::write_deadline) {
    on_write_timer();
  } else if (timer.kind == statistics_timer && phase_ == Phase::ready) {
    statistics_feed_.on_timer();
  } else if (timer.kind == TimerKind::authentication && phase_ != Phase::awaiting_connect) {
    handshake_->is_slow = true;
    settle_reading();
  } else if (timer.kind == TimerKind::authentication) {
    close_with_error("no CONNECT within the authentication timeout",
                     CloseReason::authentication_timeout);
  } else {
    ensure(timer.kind == TimerKind::lame_duck, "an MQTT client has no other timer");
    close(CloseReason::server_shutdown, true);
  }
}

void Session::on_keep_alive_timer() {
  const Instant now = context_.step.now;
  if (is_input_delayed()) {
    wire_.keepalive.on_input(now);  // its packets could not be read
  }
  if (const Instant deadline = wire_.keepalive.last_input() + silence_max_; deadline > now) {
    wire_.arm_ping(deadline - now);
    return;
  }
  ++context_.step.counters.stale_connections;
  fail({Reason::keep_alive_timeout, "no packet within 1.5 keep-alive intervals"});
}

void Session::on_gone(CloseCause cause) {
  read_remaining_input();
  close(close_reason_of(cause), false);
  wire_.clear();
}

void Session::fail(const Error& error) {
  const CloseReason reason = to_close_reason(error.reason);
  if (reason == CloseReason::parse_error || reason == CloseReason::protocol_violation) {
    ++statistics().invalid_packets;
  }
  const bool is_routine =
      reason == CloseReason::session_taken_over || reason == CloseReason::stale_connection;
  log(is_routine ? LogLevel::info : LogLevel::error,
      "Closing MQTT connection: " + std::string(error.text));
  end(reason, error, true);
}

void Session::close_with_error(std::string_view error, CloseReason reason) {
  log(LogLevel::error, error);
  end(reason, Error{to_reason_code(reason), error}, true);
}

// A client that reads but does not acknowledge can still be told that it is too slow.
void Session::close(CloseReason reason, bool after_flush) {
  if (reason == CloseReason::server_shutdown) {
    read_remaining_input();
  }
  end(reason, Error{to_reason_code(reason), close_reason_text(reason)},
      after_flush || (reason == CloseReason::slow_consumer_pending_bytes && outbound().empty()));
}

void Session::close_link(SessionEnd how, std::optional<std::uint32_t> expiry, Duration silence) {
  if (link_ != nullptr) {
    const bool has_will =
        phase_ == Phase::ready && (permissions_ == nullptr || will_subject_.empty() ||
                                   permissions_->may_publish(will_subject_));
    std::exchange(link_, nullptr)
        ->close(has_will ? how : SessionEnd::discard_will, expiry, silence);
  }
}

void Session::end(CloseReason reason, const MaybeError& told, bool after_flush) {
  if (is_closing()) {
    return;
  }
  outbox_.release_all();
  if (told.has_value() && after_flush && phase_ != Phase::awaiting_connect) {
    const std::string packet = phase_ == Phase::ready ? encode_disconnect(client_, *told)
                                                      : encode_connect_refusal(client_, *told);
    if (!packet.empty() && packet.size() <= client_.maximum_packet_size &&
        !expects_return(reason, told->reason, phase_ == Phase::ready)) {
      wire_.send(packet);
    }
    statistics().refused_connections += phase_ == Phase::ready ? 0U : 1U;
  }
  statistics().connections -= phase_ == Phase::ready ? 1U : 0U;
  statistics().awaiting_connect -= phase_ == Phase::awaiting_connect ? 1U : 0U;
  login_.cancel();
  const Duration silence = context_.step.now - wire_.keepalive.last_input();
  close_link(session_end_of(reason), std::nullopt, is_noticed_late(reason) ? silence : Duration());
  finish_close(reason, after_flush);
  outbox_.clear();
}

ConnectionRecord Session::record() const {
  ConnectionRecord shown = common_record(transport_ == nullptr ? nullptr : transport_->tls);
  shown.pending_bytes += outbox_.queued_bytes();
  shown.user = user() == nullptr ? username_ : (user()->nkey.empty() ? user()->name : user()->nkey);
  if (user() != nullptr && listener().mosquitto.is_enabled) {
    shown.user = acl_user_name(listener().mosquitto, *user(), username_, tls());
  }
  shown.is_websocket = transport_ != nullptr && transport_->is_websocket;
  shown.mqtt_version = static_cast<std::uint8_t>(client_.version);
  shown.mqtt_client = client_id_;
  shown.jwt = login_.jwt_facts();
  return shown;
}

void Session::log(LogLevel level, std::string_view text) const {
  if (level != LogLevel::debug || context_.step.options->trace.debug) {
    context_.step.log(level, host_and_port_text(remote_) + " - mid:" + number_text(number_.value) +
                                 (client_id_.empty() ? "" : " - " + in_quotes(client_id_)) + " - " +
                                 std::string(text));
  }
}

}  // namespace rubus::mqtt
