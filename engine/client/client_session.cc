// Life of a connection: open, TLS, timers, bytes out, close.
#include "engine/client/client_session.h"

#include <algorithm>
#include <bit>

#include "engine/base/ensure.h"
#include "engine/base/text_number.h"
#include "engine/routing/subscription_record.h"
#include "engine/wire/flow_control.h"

namespace rubus {

namespace {

// Of this shard. Clients are handed to the shard with the fewest, so together they take no more
// than one client per shard beyond what is configured.
std::uint64_t connections_max(const Options& options) {
  const std::int64_t all = std::max<std::int64_t>(options.limits.max_connections, 0);
  const std::int64_t shards = options.shard.count;
  return static_cast<std::uint64_t>((all + shards - 1) / shards);
}

constexpr Duration stall_length = milliseconds(5);
// Estimates for the session, its socket in the shell, and a TLS library's buffers.
constexpr std::uint64_t connection_bytes = 3072;
constexpr std::uint64_t tls_connection_bytes = 49'152;
constexpr std::size_t large_payload_bytes = 32'768;

}  // namespace

ClientSession::ClientSession(SessionContext& context, const ConnectionOpened& opened,
                             ClientNumber number)
    : context_(context),
      number_(number),
      remote_(opened.remote),
      nonce_(opened.nonce),
      start_(context.step.wall),
      last_activity_(context.step.wall),
      parser_(context.step.pool),
      wire_(context.step, opened.connection),
      by_sid_(SidHash{context.step.table_seed}) {}

ClientSession::~ClientSession() { ensure(owned_.empty(), "a session ends without subscriptions"); }

void ClientSession::open() {
  const Options& options = *context_.step.options;
  log(LogLevel::debug, "Client connection created");
  account_ = nullptr;
  apply_limits();
  const bool is_plain = options.tls.policy == TlsPolicy::off;
  memory_.set(is_plain ? connection_bytes : tls_connection_bytes);
  if (!has_memory_for(0, "connection")) {
    if (is_plain) {
      send_info(info_facts());
      send_error("maximum connections exceeded");
    }
    close(CloseReason::maximum_connections, true);
    return;
  }
  if (is_plain) {
    begin_plain();
    return;
  }
  begin_tls();
}

void ClientSession::begin_tls() {
  const TlsOptions& tls = context_.step.options->tls;
  phase_ = Phase::tls;
  if (tls.handshake_first) {
    context_.step.output->tls.push_back({wire_.id(), TlsStart::now});
    if (tls.handshake_first_fallback.nanoseconds > 0) {
      wire_.arm(TimerKind::handshake_first, tls.handshake_first_fallback);
    } else {
      tls_first_ = true;
      wire_.arm(TimerKind::tls_handshake, tls.timeout);
    }
    return;
  }
  send_info(info_facts());
  if (tls.policy == TlsPolicy::optional) {
    context_.step.output->tls.push_back({wire_.id(), TlsStart::peek});
    wire_.arm(TimerKind::authentication, context_.step.options->authorization.timeout);
    return;
  }
  context_.step.output->tls.push_back({wire_.id(), TlsStart::after_flush});
  wire_.arm(TimerKind::tls_handshake, tls.timeout);
}

// From here on protocol bytes flow, in clear or through TLS.
void ClientSession::begin_plain() {
  phase_ = Phase::awaiting_connect;
  const bool info_is_due = context_.step.options->tls.policy == TlsPolicy::off || tls_first_;
  if (info_is_due) {
    send_info(info_facts());
  }
  if (context_.step.counters.connections > connections_max(*context_.step.options)) {
    close_with_error("maximum connections exceeded", CloseReason::maximum_connections);
    return;
  }
  parser_.is_gate_open = !is_login_pending();
  if (is_login_pending()) {
    wire_.arm(TimerKind::authentication, context_.step.options->authorization.timeout);
  } else {
    bind(nullptr);
  }
  if (phase_ != Phase::closing) {
    wire_.arm_ping(context_.step.options->limits.ping_interval);
  }
}

void ClientSession::on_tls(const TlsChanged& changed) {
  if (phase_ != Phase::tls) {
    return;
  }
  switch (changed.stage) {
    case TlsStage::started:
      if (wire_.is_armed(TimerKind::handshake_first)) {
        wire_.disarm(TimerKind::handshake_first);
        tls_first_ = true;
      }
      wire_.disarm(TimerKind::authentication);
      if (!wire_.is_armed(TimerKind::tls_handshake)) {
        wire_.arm(TimerKind::tls_handshake, context_.step.options->tls.timeout);
      }
      return;
    case TlsStage::absent:
      wire_.disarm(TimerKind::authentication);
      wire_.disarm(TimerKind::handshake_first);
      wire_.disarm(TimerKind::tls_handshake);
      begin_plain();
      return;
    case TlsStage::established:
      wire_.disarm(TimerKind::tls_handshake);
      wire_.disarm(TimerKind::handshake_first);
      tls_facts_ = changed.facts;
      begin_plain();
      return;
  }
}

void ClientSession::on_timer(const Timer& timer) {
  wire_.note_fired(timer);
  if (is_closing()) {
    return;
  }
  switch (timer.kind) {
    case TimerKind::authentication:
      log(LogLevel::error, "Authentication Timeout");
      send_error("Authentication Timeout");
      close(CloseReason::authentication_timeout, true);
      return;
    case TimerKind::handshake_first:
      // No ClientHello in time: the classic flow, INFO in clear and then the handshake.
      send_info(info_facts());
      context_.step.output->tls.push_back(
          {wire_.id(), context_.step.options->tls.policy == TlsPolicy::optional
                           ? TlsStart::peek
                           : TlsStart::after_flush});
      wire_.arm(TimerKind::tls_handshake, context_.step.options->tls.timeout);
      return;
    case TimerKind::tls_handshake:
      log(LogLevel::error, "TLS handshake timeout");
      close(CloseReason::tls_handshake_failure, false);
      return;
    case TimerKind::ping:
      on_ping_timer();
      return;
    case TimerKind::write_deadline:
      on_write_timer();
      return;
    case TimerKind::stall:
      if (phase_ == Phase::checking || is_throttled_) {
        settle_reading();
      } else {
        run();
      }
      return;
    case TimerKind::lame_duck:
      close(CloseReason::server_shutdown, true);
      return;
    case TimerKind::first_info:
    case TimerKind::handshake:
    case TimerKind::redial:
    case TimerKind::resolve:
    case TimerKind::heartbeat:
    case TimerKind::service:
    case TimerKind::jetstream:
      ensure(false, "a client has no timer of a peer");
  }
}

void ClientSession::on_ping_timer() {
  const Limits& limits = context_.step.options->limits;
  if (is_throttled_) {
    wire_.keepalive.on_input(context_.step.now);  // its PONG could not be read
  }
  switch (wire_.keepalive.on_timer(context_.step.now, limits.ping_interval, limits.ping_max)) {
    case KeepaliveVerdict::wait:
      break;
    case KeepaliveVerdict::ping:
      send("PING\r\n");
      break;
    case KeepaliveVerdict::stale:
      ++context_.step.counters.stale_connections;
      log(LogLevel::debug, "Stale Client Connection - Closing");
      send_error("Stale Connection");
      close(CloseReason::stale_connection, true);
      return;
  }
  wire_.arm_ping(limits.ping_interval);
}

void ClientSession::on_write_timer() {
  if (wire_.on_write_timer() == WriteVerdict::fine) {
    return;
  }
  count_slow();
  log(LogLevel::info,
      "Slow Consumer Detected: WriteDeadline of " +
          number_text(static_cast<std::uint64_t>(wire_.write_deadline.nanoseconds / 1'000'000)) +
          "ms exceeded with " + number_text(wire_.outbound().size()) + " total bytes");
  close(CloseReason::slow_consumer_write_deadline, false);
}

void ClientSession::on_sent(std::uint64_t count) { wire_.on_sent(count); }

void ClientSession::on_gone(CloseCause cause) {
  if ((parser_.has_input() || intake_.is_holding()) && !is_closing() && phase_ != Phase::checking) {
    // What was sent before the end counts.
    is_last_run_ = true;
    run();
  }
  if (phase_ == Phase::tls && cause == CloseCause::peer_closed) {
    log(LogLevel::error, "TLS handshake error: EOF");
    close(CloseReason::tls_handshake_failure, false);
  } else if (!is_closing()) {
    close(close_reason_of(cause), false);
  }
  drop_subscriptions();
  wire_.clear();
}

void ClientSession::close(CloseReason reason, bool after_flush) {
  if (is_closing()) {
    return;
  }
  phase_ = Phase::closing;
  ConnectionRecord closed = record();
  closed.stop = context_.step.wall;
  closed.reason = reason;
  closed.subscription_records = record_last_subscriptions(owned_.first());
  log(LogLevel::debug, std::string("Client connection closed: ").append(close_reason_text(reason)));
  wire_.disarm_all();
  intake_.clear();
  // Bytes that were gathered stay in place until ConnectionClosed, even if none of them leaves.
  is_flushed_close_ = after_flush;
  ensure(context_.step.counters.connections > 0, "open connections are counted");
  --context_.step.counters.connections;
  if (account_ != nullptr) {
    account_->remove_client();
    account_->left_traffic.add(wire_.traffic);
  }
  context_.tell_ended(std::move(closed));
  context_.leaving.push_back(this);
  context_.step.output->closes.push_back({wire_.id(), after_flush});
}

void ClientSession::count_interest() const {
  for (const Subscription* at = owned_.first(); at != nullptr; at = at->owner_next) {
    account_->count_interest(*at);
  }
}

void ClientSession::drop_subscriptions() {
  while (!owned_.empty()) {
    remove_subscription(owned_.first());
  }
}

void ClientSession::remove_subscription(Subscription* subscription) {
  ensure(account_ != nullptr, "a subscription lives in an account");
  account_->remove(subscription);
  --context_.step.counters.subscriptions;
  memory_.set(memory_.bytes() - subscription->memory_bytes());
  by_sid_.erase(subscription->sid());
  owned_.unlink(subscription);
  Subscription::destroy(subscription);
}

void ClientSession::settle_reading() {
  if (is_closing()) {
    return;
  }
  const auto is_stalled = [this]() { return wire_.is_armed(TimerKind::stall); };
  if (stall_requested_ && !is_stalled()) {
    ++context_.step.counters.stalled_clients;
    ++stalls_;
    wire_.arm(TimerKind::stall, stall_length);
  } else if (awaits_sibling_ && !is_stalled() && context_.links.has_full_sibling()) {
    wire_.arm(TimerKind::stall, stall_length);
  }
  stall_requested_ = false;
  awaits_sibling_ = awaits_sibling_ && is_stalled();
  if (parser_.missing_payload() < large_payload_bytes) {
    context_.step.flow->end_large(id());
  } else if (!is_stalled() &&
             !context_.step.flow->may_receive_large(id(), parser_.missing_payload())) {
    wire_.arm(TimerKind::stall, stall_length * 4);
  }
  const bool pause = phase_ == Phase::checking || is_stalled() || is_throttled_;
  intake_.settle(context_.step, wire_.id(), pause, parser_.missing_payload());
}

void ClientSession::send(std::string_view text) {
  if (is_closing()) {
    return;
  }
  wire_.send(text);
  check_pending();
}

void ClientSession::count_slow() {
  ++context_.step.counters.slow_consumers;
  if (account_ != nullptr) {
    ++account_->slow_consumers;
  }
}

void ClientSession::check_pending() {
  if (wire_.is_overfull()) [[unlikely]] {
    close_as_slow(
        "Slow Consumer Detected: MaxPending of " +
        number_text(static_cast<std::uint64_t>(context_.step.options->limits.max_pending)) +
        " Exceeded");
  }
}

void ClientSession::close_with_error(std::string_view error, CloseReason reason) {
  log(LogLevel::error, error);
  send_error(error);
  close(reason, true);
}

void ClientSession::close_as_slow(std::string_view reason) {
  count_slow();
  log(LogLevel::info, reason);
  close(CloseReason::slow_consumer_pending_bytes, false);
}

// The last part of the clients' share is for small clients, so that one with very many
// subscriptions does not lock out all others.
bool ClientSession::has_memory_for(std::uint64_t bytes, std::string_view what) {
  const MemoryBudget& budget = context_.step.memory;
  const std::uint64_t own = memory_.bytes() + bytes;
  const bool is_small = own < 2 * tls_connection_bytes;
  if (is_small ? budget.admits_client_state(bytes) ||
                     budget.used(MemoryUse::clients) < budget.limit() / 16
               : budget.admits_stream_state(bytes + own / 4) ||
                     budget.used(MemoryUse::clients) < budget.limit() / 32) {
    return true;
  }
  // Logged at powers of two: a client may retry without end.
  if (const std::uint64_t refusals = ++context_.step.counters.memory_refusals;
      std::has_single_bit(refusals)) {
    log(LogLevel::error,
        "Refused a " + std::string(what) + ": the memory budget is used up (" +
            number_text(refusals) +
            " refusals so far); raise the memory limit or reduce connections and subscriptions");
  }
  return false;
}

void ClientSession::resume() {
  is_throttled_ = false;
  if (!is_closing() && phase_ != Phase::checking) {
    run();
  }
}

ConnectionRecord ClientSession::record() const {
  ConnectionRecord shown;
  shown.number = number_;
  shown.remote = remote_;
  shown.start = start_;
  shown.last_activity = last_activity_;
  shown.round_trip = wire_.keepalive.round_trip();
  shown.pending_bytes = wire_.outbound().size();
  shown.traffic = wire_.traffic;
  shown.subscriptions = by_sid_.size();
  shown.stalls = stalls_;
  shown.name = connect_.name;
  shown.lang = connect_.lang;
  shown.version = connect_.version;
  shown.user = user_ != nullptr ? (user_->nkey.empty() ? user_->name : user_->nkey)
                                : connect_.credentials.username;
  if (shown.user.empty() && !connect_.credentials.token.empty()) {
    shown.user = "[REDACTED]";
  }
  shown.account = account_ == nullptr ? std::string() : account_->name();
  if (tls_facts_ != nullptr) {
    shown.tls_version = tls_facts_->version;
    shown.tls_cipher = tls_facts_->cipher;
    shown.tls_first = tls_first_;
    shown.tls_facts = tls_facts_;
  }
  return shown;
}

}  // namespace rubus
