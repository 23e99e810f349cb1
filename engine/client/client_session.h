// ClientSession: one client connection from accept to close.
//
// Decides what each command means, who may do it, and what is answered; owns the connection's
// subscriptions and its outbound bytes. It never waits: slow checks leave as jobs, and while one
// is pending the connection's input is held (not lost, not processed).
//
//   opened ─▶ (tls) ─▶ awaiting_connect ─CONNECT─▶ checking ─job─▶ ready ─▶ closing ─▶ gone
//                            └────no authentication needed──────▶ ready
//
// Invariants: after close() no byte of input is processed and nothing more is delivered; the
// queue never holds more than max_pending when a step ends; at most one job is outstanding.
// Source: client_protocol.md §3-§5, §7-§11.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/auth/permissions.h"
#include "engine/base/lookup.h"
#include "engine/client/client_parser.h"
#include "engine/client/connect_options.h"
#include "engine/client/server_info.h"
#include "engine/login/login.h"
#include "engine/routing/match_cache.h"
#include "engine/seam/close_reason.h"
#include "engine/seam/input.h"
#include "engine/session/client_connection.h"
#include "engine/session/session_context.h"
#include "engine/wire/intake.h"
#include "engine/wire/wire.h"

namespace rubus {

class ClientSession : public ClientConnection {
 public:
  ClientSession(SessionContext& context, const ConnectionOpened& opened, ClientNumber number);

  // What happened (inputs).
  void open();
  void on_bytes(const Slice& bytes);
  void on_tls(const TlsChanged& changed);
  void on_timer(const Timer& timer);
  void on_options(const Options& before);
  void on_gone(CloseCause cause);

  // What others want of it.
  bool deliver(Subscription& subscription, const PublishCommand& publish,
               const ClientConnection* from);
  bool is_denied(const Subscription& subscription, std::string_view subject) const {
    return subscription.filters_denied &&
           permissions_->is_delivery_denied(subject, subscription.queue());
  }
  // True if a plain subscription here takes the "no responders" status.
  bool send_no_responders(std::string_view reply, std::string_view subject);
  void send_lame_duck_info();
  // The addresses of the cluster changed.
  void send_news_info();
  void close(CloseReason reason, bool after_flush);
  // Logs the error and sends it to the client first.
  void close_with_error(std::string_view error, CloseReason reason);
  void drop_subscriptions();
  void remove_subscription(Subscription* subscription);

  // What others ask.
  const User* user() const { return login_.user(); }  // null: no named user
  std::size_t subscriptions() const { return by_sid_.size(); }
  ConnectionRecord record() const;
  bool wants_echo() const { return connect_.echo; }
  // Without echo: it has published to a queue group on another server or shard.
  bool has_published_to_group = false;
  // And it was a member of that group, or has joined one since. A rerouted message may be its own.
  bool may_get_own_message = false;
  void log(LogLevel level, std::string_view text) const;

  void resume();
  // Every other shard knows this client's subscriptions: answers its PING and resumes.
  void on_shards_synced();
  // What closing the connection would free.
  std::uint64_t backlog_bytes() const { return outbound().held_bytes() + parser_.kept_bytes(); }

  template <class V>
  void visit(V& v) const;

 private:
  enum class Phase : std::uint8_t { tls, awaiting_connect, checking, ready, closing };

  struct SidHash {
    using is_transparent = void;
    std::uint64_t seed = 0;
    std::size_t operator()(std::string_view text) const { return hash_of(text, seed); }
    std::size_t operator()(const Subscription* sub) const { return hash_of(sub->sid(), seed); }
  };
  struct SidEqual {
    using is_transparent = void;
    static std::string_view text_of(std::string_view text) { return text; }
    static std::string_view text_of(const Subscription* sub) { return sub->sid(); }
    template <class A, class B>
    bool operator()(const A& a, const B& b) const {
      return text_of(a) == text_of(b);
    }
  };
  // A publish whose subject or origin is not the one that the parser gave it.
  struct MappedPublish {
    PublishCommand command;
    std::string subject;
  };
  // What is known about the subject of the last publish.
  struct LastRoute {
    const MatchCache::Entry* entry = nullptr;
    std::uint64_t epoch = 0;
    bool is_judged = false;
    bool allowed = false;
  };

  // Commands (client_session_verbs.cc).
  void run();
  [[gnu::noinline]] bool hold_publish();
  bool run_command(ParseResult result);
  void on_ending(ParseResult result);
  void on_publish(const PublishCommand& written);
  const MatchResult& look_up(const PublishCommand& publish);
  const PublishCommand& mapped_publish(const PublishCommand& written);
  const PublishCommand* admit(const PublishCommand& publish);
  [[gnu::noinline]] const PublishCommand* admit_restricted(const PublishCommand& publish);
  [[gnu::noinline]] bool deliver_bare(Subscription& subscription, const PublishCommand& publish,
                                      const ClientConnection* from);
  [[gnu::noinline]] void note_delivery(std::string_view reply);
  [[gnu::noinline]] void note_jetstream_request(const PublishCommand& request);
  void on_subscribe(SubscribeCommand command);
  std::string observer_queue(std::string_view sid) const;
  bool may_subscribe(const SubscribeCommand& command);
  void on_unsubscribe(const UnsubscribeCommand& command);
  void on_ping();
  void send_pong();
  [[gnu::noinline]] void publish_without_server_headers(const PublishCommand& written);
  void publish_written(const PublishCommand& written);
  [[gnu::noinline]] bool publish_traced(const PublishCommand& written);
  void send_connect_info();
  void report_publish_violation(std::string_view subject);

  // Login (client_session_login.cc).
  void on_connect(std::string_view json);
  bool on_first_verb();
  LoginStatus begin_login(bool has_connect);
  void on_login_event(const LoginEvent& event);
  void accept_login();
  void reject_login(std::string_view log_line);
  void bind(const User* user);
  void recheck_anonymous();
  void recheck_subscriptions();
  bool is_login_pending() const;

  // TLS and timers (client_session.cc).
  void begin_tls();
  void begin_plain();
  Duration ping_interval() const;
  void on_ping_timer();
  void settle_reading();

  void send(std::string_view text);
  void send_info(InfoFacts facts);
  InfoFacts info_facts() const;
  void send_error(std::string_view text);
  void send_ok();
  std::string label() const;
  void trace_in(std::string_view verb, std::string_view arguments) const;
  void trace_publish(const PublishCommand& publish) const;
  void trace_out(std::string_view text) const;
  void apply_limits();
  // Of the server and the account, whichever is lower; negative: none.
  std::int64_t max_payload() const;
  std::int64_t max_subscriptions() const;

  const Nonce nonce_;

  Phase phase_ = Phase::awaiting_connect;
  bool has_connected_ = false;    // a CONNECT (or a login without one) was accepted
  bool answers_connect_ = false;  // the login in progress came with a CONNECT
  bool connect_info_sent_ = false;
  bool is_publish_held_ = false;  // the parser's publish waits at startup_gate
  bool is_last_run_ = false;
  bool has_unsynced_interest_ = false;  // SUB or UNSUB since the last PING
  bool tls_first_ = false;
  bool headers_ = false;  // negotiated

  ClientParser parser_;
  ConnectOptions connect_;
  std::shared_ptr<const TlsFacts> tls_facts_;
  std::shared_ptr<const TransportFacts> transport_;  // null unless it is a WebSocket

  Login login_;
  std::unique_ptr<PermissionSet> permissions_;
  LastRoute last_route_;
  std::unique_ptr<MappedPublish> mapped_;  // used within on_publish() alone

  LookupSet<Subscription*, SidHash, SidEqual> by_sid_;
};

template <class V>
void ClientSession::visit(V& v) const {
  wire_.visit(v);
  v("cid", number_.value);
  v("phase", phase_);
  v("has_connected", has_connected_);
  v("connect_info_sent", connect_info_sent_);
  v("is_paused", intake_.is_paused());
  v("headers", headers_);
  v("verbose", connect_.verbose);
  v("pedantic", connect_.pedantic);
  v("echo", connect_.echo);
  v("no_responders", connect_.no_responders);
  v("protocol", connect_.protocol);
  v("account", account_ == nullptr ? std::string_view() : std::string_view(account_->name()));
  v("held", intake_.held());
  parser_.visit(v);
  if (permissions_ != nullptr) {
    permissions_->visit(v);
  }
  for (const Subscription* at = owned_.first(); at != nullptr; at = at->owner_next) {
    v("sid", at->sid());
    v("subject", at->subject());
    v("queue", at->queue());
    v("delivered", at->delivered);
    v("delivered_max", at->delivered_max);
  }
}

}  // namespace rubus
