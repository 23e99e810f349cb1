// CONNECT, login, and what a reload of the configuration changes for an open connection.
#include "engine/base/ensure.h"
#include "engine/base/text_number.h"
#include "engine/client/client_session.h"
#include "engine/client/server_info.h"
#include "engine/login/connect_line.h"
#include "engine/routing/origin_rules.h"
#include "engine/text/address_text.h"
#include "engine/text/quoted.h"

namespace rubus {

bool ClientSession::is_login_pending() const {
  return login_.authorization().is_required() && !has_connected_;
}

void ClientSession::on_connect(std::string_view json) {
  if (traces()) {
    trace_in("CONNECT", "{[REDACTED]}");
  }
  wire_.keepalive.on_input(context_.step.now);
  drop_subscriptions();
  if (!merge_connect_options(json, connect_)) {
    log(LogLevel::error, "CONNECT with invalid JSON");
    close(CloseReason::protocol_violation, true);
    return;
  }
  wire_.disarm(TimerKind::authentication);
  answers_connect_ = true;
  if (!connect_.account.empty() || connect_.new_account) {
    reject_login("authentication error - CONNECT must not name an account");
    return;
  }
  const LoginStatus status = begin_login(true);
  if (status == LoginStatus::pending) {
    phase_ = Phase::checking;
  } else {
    status == LoginStatus::admitted ? accept_login() : reject_login(login_.refusal());
  }
}

// A verb other than CONNECT comes first though a login is needed: only a no_auth_user helps.
bool ClientSession::on_first_verb() {
  begin_login(false) == LoginStatus::admitted ? accept_login()
                                              : reject_login("authentication error");
  return !is_closing();
}

LoginStatus ClientSession::begin_login(bool has_connect) {
  return login_.begin(
      {connect_.credentials,
       remote_,
       nonce_text(nonce_),
       tls_facts_,
       transport_,
       has_connect,
       {number_.value, connect_.name, connect_.lang, connect_.version, connect_.protocol}});
}

void ClientSession::on_login_event(const LoginEvent& event) {
  switch (event.kind) {
    case LoginEvent::Kind::admitted:
      accept_login();
      if (!is_closing()) {
        run();
      }
      return;
    case LoginEvent::Kind::refused:
      reject_login(login_.refusal());
      return;
    case LoginEvent::Kind::permissions_changed:
      bind(user());
      recheck_subscriptions();
      return;
    case LoginEvent::Kind::ended:
      event.end.error.empty() ? close(event.end.reason, true)
                              : close_with_error(event.end.error, event.end.reason);
      return;
  }
}

void ClientSession::accept_login() {
  phase_ = Phase::ready;
  parser_.is_gate_open = true;
  wire_.disarm(TimerKind::authentication);
  permissions_.reset();  // a second CONNECT inherits no pending response
  bind(user());
  if (!is_closing() && login_.jwt_facts() != nullptr && max_subscriptions() == 0) {
    close_with_error("maximum subscriptions exceeded", CloseReason::maximum_subscriptions);
  }
  if (is_closing()) {
    return;
  }
  if (connect_.protocol != 0 && connect_.protocol != 1) {
    send_error("invalid client protocol");
    close(CloseReason::bad_protocol_version, true);
    return;
  }
  headers_ = context_.step.options->headers && connect_.headers;
  if (connect_.no_responders && !headers_) {
    send_error("no responders requires headers support");
    close(CloseReason::no_responders_requires_headers, true);
    return;
  }
  apply_limits();
  const bool is_first = !has_connected_;
  if (is_first) {
    has_connected_ = true;
    wire_.keepalive.estimate(context_.step.wall - start_);
    // Why a fifth at random: clients that reconnect together should not be pinged together.
    const Duration first = std::min(ping_interval(), Keepalive::first_ping_max);
    const std::uint64_t spread =
        static_cast<std::uint64_t>(std::max<std::int64_t>(first.nanoseconds, 0) / 5) + 1;
    wire_.arm_ping(first +
                   nanoseconds(static_cast<std::int64_t>(context_.step.ping_jitter.below(spread))));
  }
  if (connect_.verbose && answers_connect_) {
    send_ok();
  }
  answers_connect_ = false;
  if (is_first) {
    context_.tell_connected(record());
  }
}

void ClientSession::reject_login(std::string_view log_line) {
  log(LogLevel::error, log_line);
  send_error("Authorization Violation");
  close(CloseReason::authentication_failure, true);
}

// Binds the connection to its account and its rights; null is "no named user".
void ClientSession::bind(const User* user) {
  Account* account = context_.accounts.find(user == nullptr ? std::string_view()
                                                            : std::string_view(user->account));
  if (account == nullptr) {
    log(LogLevel::error, "account of the user does not exist");
    send_error("Authorization Violation");
    close(CloseReason::missing_account, true);
    return;
  }
  if (account != account_ && account->is_full()) {
    close_with_error("maximum account active connections exceeded",
                     CloseReason::maximum_account_connections);
    return;
  }
  if (account != account_) {
    ensure(owned_.empty(), "subscriptions do not move between accounts");
    if (account_ != nullptr) {
      account_->remove_client();
    }
    account_ = account;
    account_->add_client();
  }
  auto fresh = user != nullptr && user->permissions.has_value()
                   ? std::make_unique<PermissionSet>(*user->permissions)
                   : nullptr;
  permissions_ = PermissionSet::replace(std::move(permissions_), std::move(fresh));
  if (permissions_ != nullptr) {
    permissions_->set_own_domain(own_domain_prefix(*context_.step.options));
    wire_.consumers.keep_only(
        [this](std::string_view subject) { return permissions_->may_publish(subject); });
  }
  last_route_ = {};
}

std::int64_t ClientSession::max_payload() const {
  const Limits& limits = context_.step.options->limits;
  return account_ == nullptr ? limits.max_payload
                             : login_.payload_max(account_->payload_max(limits));
}

std::int64_t ClientSession::max_subscriptions() const {
  return login_.subscriptions_max(account_->subscriptions_max(context_.step.options->limits));
}

void ClientSession::apply_limits() {
  const Limits& limits = context_.step.options->limits;
  parser_.limits.max_control_line =
      account_ == nullptr ? max_connect_line(*context_.step.options) : limits.max_control_line;
  parser_.limits.max_payload = max_payload();
  parser_.limits.headers = headers_;
  wire_.write_deadline = context_.step.options->limits.write_deadline;
}

void ClientSession::on_options(const Options& before) {
  if (is_closing()) {
    return;
  }
  if (context_.step.options->tls.policy == TlsPolicy::required && phase_ != Phase::tls &&
      transport_ == nullptr && tls_facts_ == nullptr) {
    // Without an error, after which some clients would not reconnect.
    log(LogLevel::info, "Closing a plaintext connection: TLS is now required");
    close(CloseReason::tls_handshake_failure, true);
    return;
  }
  apply_limits();
  last_route_ = {};  // mappings may have come or gone
  if (phase_ == Phase::ready || phase_ == Phase::awaiting_connect) {
    has_connected_ ? login_.recheck() : recheck_anonymous();
  }
  if (!is_closing() && account_ != nullptr) {
    const std::int64_t limit = max_subscriptions();
    if (limit >= 0 && static_cast<std::int64_t>(by_sid_.size()) > limit) {
      close_with_error("maximum subscriptions exceeded", CloseReason::maximum_subscriptions);
    }
  }
  if (!is_closing() && context_.step.options->limits.ping_interval != before.limits.ping_interval &&
      phase_ != Phase::tls) {
    wire_.arm_ping(ping_interval());
  }
}

// Nobody has logged in yet: from now on a login may be needed, or no longer be.
void ClientSession::recheck_anonymous() {
  const bool is_pending = is_login_pending();
  parser_.is_gate_open = !is_pending;
  if (!is_pending) {
    wire_.disarm(TimerKind::authentication);
    if (account_ == nullptr) {
      bind(nullptr);
    }
    return;
  }
  // What was done without a login does not follow into an account, and a command that had begun
  // is read to its end but does nothing.
  drop_subscriptions();
  if (account_ != nullptr) {
    account_->remove_client();
    account_ = nullptr;
  }
  if (!wire_.is_armed(TimerKind::authentication)) {
    wire_.arm(TimerKind::authentication, login_.authorization().timeout);
  }
}

void ClientSession::recheck_subscriptions() {
  for (Subscription* at = owned_.first(); at != nullptr;) {
    Subscription* next = at->owner_next;
    if (permissions_ != nullptr && !permissions_->may_subscribe(at->subject(), at->queue())) {
      std::string text = "Permissions Violation for Subscription to " + in_quotes(at->subject());
      if (at->is_queue()) {
        text.append(" using queue ").append(in_quotes(at->queue()));
      }
      text.append(" (sid ").append(in_quotes(at->sid())).append(")");
      remove_subscription(at);
      send_error(text);
    } else {
      at->filters_denied =
          permissions_ != nullptr && permissions_->needs_filter(at->subject(), at->queue());
    }
    at = next;
  }
}

InfoFacts ClientSession::info_facts() const {
  InfoFacts facts;
  facts.client_id = number_.value;
  facts.client_ip = host_text(remote_);
  facts.auth_required =
      login_.authorization().is_required() && login_.authorization().no_auth_user.empty();
  facts.lame_duck = context_.step.lame_duck;
  facts.is_websocket = transport_ != nullptr;
  facts.connect_urls =
      facts.is_websocket ? context_.step.websocket_urls : context_.step.connect_urls;
  facts.cluster = context_.step.cluster_name;
  if (connect_info_sent_) {
    facts.max_payload = max_payload();
  }
  return facts;
}

void ClientSession::send_info(InfoFacts facts) {
  bool has_nkeys = login_.authorization().operators.is_enabled();
  for (const User& user : login_.authorization().users) {
    has_nkeys = has_nkeys || !user.nkey.empty();
  }
  const std::string nonce = nonce_text(nonce_);
  if (has_nkeys && !facts.connect_info) {
    facts.nonce = nonce;
  }
  send(build_info(*context_.step.options, facts));
}

// Some clients take the first line after CONNECT for the PONG. The INFO that follows it is current.
void ClientSession::send_news_info() {
  if (!is_closing() && connect_info_sent_ && connect_.protocol >= 1) {
    send_info(info_facts());
  }
}

void ClientSession::send_lame_duck_info() {
  if (!is_closing() && connect_info_sent_ && connect_.protocol >= 1) {
    InfoFacts facts = info_facts();
    facts.lame_duck = true;
    send_info(facts);
  }
}

std::string ClientSession::label() const {
  std::string text = host_and_port_text(remote_);
  if (transport_ != nullptr && !transport_->forwarded_for.empty()) {
    text.insert(0, transport_->forwarded_for + "/");
  }
  text.append(transport_ != nullptr ? " - wid:" : " - cid:");
  append_number(text, number_.value);
  if (!has_connected_) {
    return text;
  }
  if (!connect_.version.empty() || !connect_.lang.empty() || !connect_.name.empty()) {
    text.append(" - ");
    text.append(in_quotes("v" + connect_.version + ":" + connect_.lang + ":" + connect_.name));
  }
  if (account_ != nullptr && user() != nullptr) {
    text.append(" - \"").append(account_->name()).append("/");
    text.append(user()->nkey.empty() ? user()->name : user()->nkey).append("\"");
  }
  return text;
}

void ClientSession::log(LogLevel level, std::string_view text) const {
  if (level == LogLevel::debug && !context_.step.options->trace.debug) {
    return;
  }
  context_.step.log(level, label().append(" - ").append(text));
}

void ClientSession::trace_in(std::string_view verb, std::string_view arguments) const {
  std::string text = "<<- [";
  text.append(verb);
  if (!arguments.empty()) {
    text.append(" ").append(arguments);
  }
  log(LogLevel::trace, text.append("]"));
}

void ClientSession::trace_publish(const PublishCommand& publish) const {
  std::string line(publish.subject);
  line.append(" ").append(publish.line_tail.substr(0, publish.line_tail.size() - 2));
  trace_in(publish.has_headers ? "HPUB" : "PUB", line);
  const std::size_t shown_max =
      context_.step.options->trace.message_bytes_max > 0
          ? static_cast<std::size_t>(context_.step.options->trace.message_bytes_max)
          : publish.body.size();
  std::string_view shown = publish.body.substr(0, publish.body.size() - 2);
  if (context_.step.options->trace.headers_only) {
    shown = shown.substr(0, publish.header_size);
  }
  const bool is_cut = shown.size() > shown_max;
  std::string text = "<<- MSG_PAYLOAD: [";
  text.append(in_quotes(std::string(shown.substr(0, shown_max)).append(is_cut ? "..." : "")));
  text.append("]");
  log(LogLevel::trace, text);
}

void ClientSession::trace_out(std::string_view text) const {
  while (!text.empty() && (text.back() == '\r' || text.back() == '\n')) {
    text.remove_suffix(1);
  }
  log(LogLevel::trace, std::string("->> [").append(text).append("]"));
}

}  // namespace rubus
