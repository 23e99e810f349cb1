#include "engine/peer/route_session.h"

#include <algorithm>

#include "engine/base/ensure.h"
#include "engine/peer/link_event.h"
#include "engine/peer/member_table.h"
#include "engine/peer/peer_table.h"
#include "engine/peer/peer_tls.h"
#include "engine/seam/close_reason.h"
#include "engine/text/quoted.h"

namespace rubus {

namespace {

constexpr Duration first_ping = seconds(1);
// Half of the shell's smallest read from a route. Only a server that lags reads this much at once.
constexpr std::size_t interest_backlog_bytes = std::size_t{32} << 10U;

}  // namespace

RouteSession::RouteSession(SessionContext& context, PeerTable& table, MemberTable& members,
                           const ConnectionOpened& opened, ClientNumber number)
    : context_(context),
      table_(table),
      members_(members),
      dial_(opened.dial),
      nonce_(opened.nonce),
      link_(context, opened, number) {
  link_.wire.write_deadline = context.step.options->cluster.write_deadline;
}

// ---- life ---------------------------------------------------------------------------------------

void RouteSession::open() {
  const ClusterOptions& cluster = context_.step.options->cluster;
  link_.log(LogLevel::info, "Route connection created");
  const bool is_link = MemberTable::owns(dial_);
  if (is_link ? members_.route_beside(dial_) == nullptr
              : is_dialed() && !table_.dialer().owns(dial_)) {
    close("the route was removed while it was dialed", false);
    return;
  }
  if (!cluster.tls.enabled) {
    begin();
    return;
  }
  // Routes begin with the handshake; no byte is sent in clear.
  context_.step.output->tls.push_back({id(), is_dialed() ? TlsStart::dial : TlsStart::now});
  link_.wire.arm(TimerKind::tls_handshake, cluster.tls.timeout);
}

void RouteSession::begin() {
  link_.wire.arm(TimerKind::authentication, context_.step.options->cluster.authentication_timeout);
  if (is_dialed()) {
    phase_ = Phase::awaiting_info;
    if (!MemberTable::owns(dial_) && !table_.dialer().is_in_doubt(dial_)) {
      link_.send(build_route_connect(own_connect()));
      send_info();
    }
    return;
  }
  phase_ = Phase::awaiting_connect;
  send_info();
}

void RouteSession::on_tls(const TlsChanged& changed) {
  if (phase_ == Phase::tls && is_secured(*this, changed)) {
    heard_at_ = context_.step.now;
    begin();
  }
}

void RouteSession::on_bytes(const Slice& bytes) {
  if (is_closing() || phase_ == Phase::tls) {
    return;
  }
  link_.last_activity = context_.step.wall;
  heard_at_ = context_.step.now;
  silence_.on_heard();
  link_.role.is_quiet = false;
  if (phase_ == Phase::member) {
    member_->on_bytes(bytes);
    return;
  }
  if (phase_ == Phase::checking || phase_ == Phase::spare || link_.must_yield ||
      link_.intake.is_holding()) {
    link_.intake.hold(bytes);
    if (phase_ == Phase::spare) {
      table_.on_spare_spoke(*this);
    }
    settle_reading();
    return;
  }
  link_.parser.feed(bytes);
  run();
}

void RouteSession::run() {
  std::size_t changes = 0;
  while (phase_ != Phase::member && !link_.must_yield) {
    const PeerResult result = link_.parser.next();
    if (result == PeerResult::message && phase_ == Phase::joined) [[likely]] {
      link_.on_message(link_.parser.message());
    } else if (result == PeerResult::need_more) {
      if (!link_.intake.is_holding()) {
        break;
      }
      link_.parser.feed(link_.intake.take());
    } else if (!run_command(result)) {
      break;
    } else if (is_interest(result) && ++changes == interest_changes_per_step) {
      link_.must_yield = true;
      if (link_.parser.unparsed_bytes() >= interest_backlog_bytes) {
        context_.links.note_interest_backlog(context_.step.now);
      }
    }
    if (is_closing() || phase_ == Phase::checking || phase_ == Phase::spare) {
      break;
    }
  }
  if (phase_ == Phase::member) {
    read_on_as_member();
  } else if (phase_ == Phase::spare && (link_.parser.has_input() || link_.intake.is_holding())) {
    table_.on_spare_spoke(*this);
  }
  settle_reading();
}

// Frames follow the last line at once.
void RouteSession::read_on_as_member() {
  member_->on_bytes(link_.parser.take_rest());
  while (!is_closing() && link_.intake.is_holding()) {
    member_->on_bytes(link_.intake.take());
  }
}

void RouteSession::settle_reading() {
  if (is_closing()) {
    return;
  }
  // A spare is read on, so that its end is noticed; but not for ever.
  constexpr std::size_t held_bytes_max = std::size_t{1} << 20U;
  const bool pause = link_.settle_stall() || phase_ == Phase::checking ||
                     link_.intake.held_bytes() > held_bytes_max;
  link_.intake.settle(context_.step, id(), pause, 0);
}

// False: nothing more may be parsed.
bool RouteSession::run_command(PeerResult result) {
  if (phase_ == Phase::awaiting_connect && result != PeerResult::connect &&
      result != PeerResult::member) {
    link_.log(LogLevel::error, "the peer did not begin with CONNECT");
    link_.send_error("Authorization Violation");
    close("it did not begin with CONNECT", true);
    return false;
  }
  switch (result) {
    case PeerResult::connect:
    case PeerResult::member:
      on_connect(link_.parser.argument(), result == PeerResult::member);
      return true;
    case PeerResult::info:
      on_info(link_.parser.argument());
      return true;
    case PeerResult::interest:
    case PeerResult::no_interest:
    case PeerResult::message:
      if (phase_ != Phase::joined) {
        close("the peer sent subscriptions or messages before its INFO", true);
        return false;
      }
      if (result == PeerResult::interest) {
        link_.on_interest(link_.parser.interest());
      } else if (result == PeerResult::no_interest) {
        link_.on_no_interest(link_.parser.interest());
      }
      return true;
    case PeerResult::leader:
      if (phase_ != Phase::joined || !link_.on_leader_line(link_.parser.argument())) {
        on_ending(PeerResult::argument_error);
        return false;
      }
      return true;
    case PeerResult::need_more:
    case PeerResult::ok:
      return true;
    case PeerResult::ping:
      link_.send("PONG\r\n");
      return true;
    case PeerResult::pong:
      link_.wire.keepalive.on_pong(context_.step.now);
      silence_.on_pong();
      return true;
    case PeerResult::error:
      link_.log(LogLevel::error, "Route Error " + in_quotes(link_.parser.argument()));
      if (link_.parser.argument() == "Invalid Subscription") {
        return true;  // nats-server says so and goes on
      }
      if (RouteSession* const route = members_.route_beside(dial_);
          phase_ == Phase::awaiting_member && route != nullptr &&
          link_.parser.argument().starts_with("only the server that dialed")) {
        route->on_member_link_closed(true);  // the peer has probably closed its end
      }
      close("the peer reports an error", false);
      return false;
    case PeerResult::unknown_operation:
    case PeerResult::argument_error:
    case PeerResult::control_line_exceeded:
    case PeerResult::payload_exceeded:
      on_ending(result);
      return false;
  }
  return false;
}

void RouteSession::on_ending(PeerResult result) {
  std::string_view why = "unknown route protocol operation; check the port";
  if (result == PeerResult::control_line_exceeded) {
    why = "the peer sent a control line that is too long";
  } else if (result == PeerResult::payload_exceeded) {
    why = "the peer sent a message larger than max_payload";
    link_.send_error("Maximum Payload Violation");
  } else if (result == PeerResult::argument_error) {
    why = "the peer sent a malformed line";
  }
  close(why, true);
}

void RouteSession::on_timer(const Timer& timer) {
  link_.wire.note_fired(timer);
  if (is_closing()) {
    return;
  }
  switch (timer.kind) {
    case TimerKind::authentication:
      if (phase_ == Phase::spare) {
        table_.on_spare_timeout(*this);
        return;
      }
      link_.send_error("Authentication Timeout");
      close("Authentication Timeout", true);
      return;
    case TimerKind::tls_handshake:
      close("TLS handshake timeout", false);
      return;
    case TimerKind::ping:
      if (member_ != nullptr) {
        member_->on_timer(timer, members_.route_to(member_->node().server_id) != nullptr);
      } else {
        on_ping_timer(timer);
      }
      return;
    case TimerKind::write_deadline:
      // A backlog delays the ping timer's verdict.
      if (link_.wire.on_write_timer() == WriteVerdict::slow &&
          !(member_ == nullptr && silence_.is_quiet() && outlasts_silence())) {
        on_slow();
      }
      return;
    case TimerKind::lame_duck:
      close("Server Shutdown", true);
      return;
    case TimerKind::stall:
      if (link_.end_yield()) {
        run();
      }
      settle_reading();
      return;
    case TimerKind::handshake_first:
    case TimerKind::first_info:
    case TimerKind::handshake:
    case TimerKind::redial:
    case TimerKind::resolve:
    case TimerKind::heartbeat:
    case TimerKind::service:
    case TimerKind::jetstream:
      ensure(false, "a route has no such timer");
  }
}

void RouteSession::on_ping_timer(const Timer& timer) {
  const ClusterOptions& cluster = context_.step.options->cluster;
  const Instant now = context_.step.now;
  const bool is_silent = !silence_.on_timer(timer.deadline) && !outlasts_silence();
  const bool is_due = now >= keepalive_at_;
  // A route is pinged whatever came in: messages one way say nothing about the other.
  if (is_silent || (is_due && link_.wire.keepalive.on_timer(now, Duration{}, cluster.ping_max) ==
                                  KeepaliveVerdict::stale)) {
    count_as_stale();
    link_.send_error("Stale Connection");
    close("Stale Connection", !is_silent);
    return;
  }
  if (is_due) {
    keepalive_at_ = now + cluster.ping_interval;
    silence_.ping();
  }
  arm_ping_timer();
}

// The host of a paused process still acknowledges what this server sends. That route loses nothing
// and has no backoff to wait for, so only a stuck one is replaced at once.
bool RouteSession::outlasts_silence() {
  context_.links.note_silent_peer(context_.step.now);
  if (!silence_.wait_for_paused_peer()) {
    return false;
  }
  link_.role.is_quiet = true;
  link_.wire.begin_waiting();
  context_.step.output->closes_if_stuck.push_back(id());
  return true;
}

void RouteSession::on_namesake() {
  if (silence_.is_quiet()) {
    silence_.suspect();
    if (is_suspect()) {
      silence_.hurry(true);
      arm_ping_timer();
    }
  }
}

void RouteSession::count_as_stale() {
  ++context_.step.counters.stale_routes;
  context_.step.reached.mark(Reached::route_stale);
}

void RouteSession::arm_ping_timer() {
  link_.wire.arm_ping(std::min(keepalive_at_, silence_.due_at()) - context_.step.now);
}

// The PING also tells a peer that was only busy that this end of the route works.
void RouteSession::on_member_link_closed(bool was_silent) {
  ping();
  if (was_silent) {
    silence_.suspect();
    arm_ping_timer();
  }
}

void RouteSession::on_peer_returned() {
  if (is_suspect()) {
    silence_.hurry(false);
    arm_ping_timer();
  }
}

// Asks at once for a sign of life, which also makes the kernel find out that the peer is gone.
void RouteSession::ping() {
  if (phase_ == Phase::joined) {
    silence_.ping();
  }
}

void RouteSession::on_options() {
  link_.on_options();
  link_.wire.write_deadline = context_.step.options->cluster.write_deadline;
}

void RouteSession::on_slow() {
  if (is_closing()) {
    return;
  }
  if (member_ == nullptr) {
    ++context_.step.counters.slow_routes;
    context_.step.reached.mark(Reached::route_slow);
  }
  link_.log(LogLevel::info, "Slow Consumer Detected");
  close("Slow Consumer", false);
}

void RouteSession::on_gone(CloseCause cause) {
  link_.is_gone = true;
  while (!is_closing() && std::exchange(link_.must_yield, false)) {
    run();
  }
  if (cause == CloseCause::tls_failed) {
    heard_at_ = context_.step.now;  // one of both did not like what the other showed
  }
  if (cause == CloseCause::stuck && !is_closing()) {
    count_as_stale();
  }
  close(close_reason_text(close_reason_of(cause)), false);
  link_.wire.clear();
}

void RouteSession::close(std::string_view why, bool after_flush) {
  if (is_closing()) {
    return;
  }
  const bool was_member = phase_ == Phase::member;
  if (was_member || is_joined()) {
    record_link_event(context_.step, was_member ? EventKind::link_down : EventKind::route_down,
                      link_, why)
        .duration_us = (context_.step.now - heard_at_).nanoseconds / 1000;
  }
  phase_ = Phase::closing;
  link_.log(LogLevel::info, std::string(was_member ? "Replication connection closed: "
                                                   : "Router connection closed: ")
                                .append(why));
  link_.end(after_flush);
  table_.on_closed(*this);
  if (was_member) {
    context_.members.leave(*member_);
    if (RouteSession* const route = members_.route_to(member_->node().server_id)) {
      route->on_member_link_closed(member_->is_silent());
    }
  }
  members_.on_closed(dial_, was_member ? joined_at_ : Instant::never());
}

void RouteSession::refuse(std::string_view log_text) {
  link_.log(LogLevel::error, log_text);
  close(log_text, true);
}

void RouteSession::join() {
  record_opening(EventKind::route_up);
  ensure(phase_ == Phase::awaiting_info || phase_ == Phase::spare, "only a known peer joins");
  const bool was_spare = phase_ == Phase::spare;
  phase_ = Phase::joined;
  joined_at_ = context_.step.now;
  link_.wire.disarm(TimerKind::authentication);
  link_.join();
  if (!info_.rubus.empty()) {
    // Not towards nats-server, which refuses a new route for as long as it has the old one.
    silence_.start();
    ping();  // the word that the other end may be waiting for
  }
  keepalive_at_ = context_.step.now + first_ping;
  arm_ping_timer();
  context_.step.reached.mark(Reached::route_registered);
  context_.members.reconsider();
  if (was_spare) {
    run();
  }
}

RouteRecord RouteSession::record(SubscriptionRoom* room) const {
  RouteRecord shown;
  shown.connection = link_.record(room);
  shown.remote_id = info_.server_id;
  shown.remote_name = info_.server_name;
  shown.did_solicit = is_dialed();
  shown.is_configured = table_.dialer().is_configured(dial_);
  shown.import_filter = info_.import_filter;
  shown.export_filter = info_.export_filter;
  return shown;
}

}  // namespace rubus
