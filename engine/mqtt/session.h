// Session: one MQTT connection from accept to close. See ADR 56.
//
//   awaiting_connect ─CONNECT─▶ authenticating ─Login─▶ opening ─SessionLink─▶ ready
//
// Input is held while the session authenticates, opens or is congested. The link is open from
// `opening` until the connection begins to close, which any send can cause.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/auth/permissions.h"
#include "engine/login/login.h"
#include "engine/mqtt/filter_requests.h"
#include "engine/mqtt/handshake.h"
#include "engine/mqtt/live_delivery.h"
#include "engine/mqtt/outbox.h"
#include "engine/mqtt/publisher.h"
#include "engine/mqtt/statistics_feed.h"
#include "engine/session/client_connection.h"

namespace rubus::mqtt {

class Session final : public ClientConnection, private SessionClient {
 public:
  Session(SessionContext& context, const ConnectionOpened& opened, ClientNumber assigned);

  // The protocol functions of ClientConnection.
  void open();
  void on_bytes(const Slice& bytes);
  void on_timer(const Timer& timer);
  void on_options(const Options& before);
  void on_gone(CloseCause cause);
  void on_shards_synced();
  void resume() {
    is_throttled_ = false;
    run();
  }
  bool deliver(Subscription& subscription, const PublishCommand& publish,
               const ClientConnection* from) {
    return !is_closing() && live_.offer(subscription, publish, from == this);
  }
  void close(CloseReason reason, bool after_flush);
  void close_with_error(std::string_view error, CloseReason reason);
  void drop_subscriptions() { filters_.clear(); }
  void remove_subscription(Subscription* subscription) { filters_.remove(subscription->sid()); }
  const User* user() const { return login_.user(); }
  std::size_t subscriptions() const { return filters_.subjects(); }
  ConnectionRecord record() const;
  std::uint64_t backlog_bytes() const {
    return outbound().held_bytes() + framer_.kept_bytes() + outbox_.queued_bytes();
  }
  void log(LogLevel level, std::string_view text) const;
  template <class V>
  void visit(V& v) const;
  // The shell completes TLS first, and MQTT has no counterpart of the other three.
  static void on_tls(const TlsChanged& /*changed*/) {}
  static bool send_no_responders(std::string_view /*reply*/, std::string_view /*subject*/) {
    return false;
  }
  static void send_lame_duck_info() {}
  static void send_news_info() {}

  // At the end of a fan-out, after Delivery::finish_later(). True if the publisher should slow
  // down.
  bool finish_delivery();

  // For the parts of the session.
  const ClientLimits& client() const { return client_; }
  bool is_bridge() const { return is_bridge_; }
  bool is_persistent() const { return is_persistent_; }
  bool awaits_response_on(std::string_view subject) const { return publisher_.awaits(subject); }
  bool has_queued_messages() const { return outbox_.queued_bytes() > 0; }
  Account& bound_account() const { return *account_; }
  // Null if a JWT, a callout or the shared secret admitted the client.
  const User* configured_user() const { return login_.jwt_facts() == nullptr ? user() : nullptr; }
  PermissionSet* permissions() const { return permissions_.get(); }
  const FilterSet& filters() const { return filters_; }
  const ListenerOptions& listener() const {
    return context_.step.options->mqtt_listener_at(login_.mqtt_listener());
  }
  Outbox& outbox() { return outbox_; }
  void schedule_statistics(Duration delay) { wire_.arm(statistics_timer, delay); }
  std::int64_t payload_max() const { return payload_max_; }
  // A negative limit becomes a very large one.
  std::uint64_t filters_max() const {
    return static_cast<std::uint64_t>(
        login_.subscriptions_max(account_->subscriptions_max(context_.step.options->limits)));
  }
  SessionLink& link() const {
    ensure(link_ != nullptr, "only an open session uses its link");
    return *link_;
  }
  void check_link() { is_link_congested_ = link().is_congested(); }
  bool reserve_memory(std::uint64_t bytes, std::string_view what);
  void release_memory(std::uint64_t bytes) { memory_.set(memory_.bytes() - bytes); }
  void send(std::string_view packet);
  bool send_message(const StateDelivery& delivery, const Slice* source);
  // Logs the error, tells the client if its version allows that, and closes.
  void fail(const Error& error);

 private:
  enum class Phase : std::uint8_t { awaiting_connect, authenticating, opening, ready };

  // It has no other use once the session is ready.
  static constexpr TimerKind statistics_timer = TimerKind::authentication;

  friend SessionClient;
  void on_session_opened(bool is_present, bool persists,
                         const std::vector<StateSubscription>& stored);
  void on_session_lost(StateResult result, std::string_view reason);
  void on_subscription_changed(StateResult result);
  void on_publish_live(const PublishCommand& publish, const MatchResult& wanted);
  void on_published(std::uint16_t packet_id, std::uint8_t qos, StateResult result,
                    std::string_view reason);
  void on_released(std::uint16_t packet_id, StateResult result);
  bool on_delivery(const StateDelivery& delivery);
  void on_send_pubrel(std::uint16_t packet_id);
  void defer_live_messages(bool defers) { outbox_.defer_live_messages(defers); }
  void on_link_drained();
  void on_link_progress() {
    if (!has_pending_publishes()) {
      publisher_.pending_subjects().clear();
    }
    wake();
  }
  void read_remaining_input() {
    if (phase_ == Phase::ready && has_unread_input()) {
      run(true);
    }
  }
  bool wants_deliveries() const { return outbox_.wants_paced_messages(); }
  std::vector<StateSubscription> retained_subscriptions() const { return filters_.for_retained(); }

  bool is_blocked() const {
    return phase_ == Phase::authenticating || phase_ == Phase::opening || is_throttled_ ||
           is_link_congested_ || publisher_.is_congested() || requests_.is_congested();
  }
  bool is_waiting() const {
    return is_blocked() || (is_packet_deferred_ && (framer_.packet().type() == PacketType::publish
                                                        ? clears_awaited_message()
                                                        : has_pending_publishes()));
  }
  // It reads a little past a deferred packet, so that a takeover or a stop finds a DISCONNECT.
  void settle_reading() {
    const bool has_read_enough =
        is_packet_deferred_ && (intake_.held() >= 64 || intake_.held_bytes() >= 16'384 ||
                                context_.step.memory.is_loaded());
    settle_intake(has_read_enough || (is_blocked() && !watches_for_close()),
                  framer_.missing_bytes());
  }
  // Only a read shows that the client has abandoned its CONNECT.
  bool watches_for_close() const {
    return handshake_ != nullptr && handshake_->may_be_abandoned() && !has_unread_input();
  }
  bool is_input_delayed() const { return intake_.is_paused() || is_packet_deferred_; }
  bool has_pending_publishes() const { return link_ != nullptr && link_->has_pending_publishes(); }
  // For a PUBLISH. A device may subscribe to a retained command and clear it at once.
  bool clears_awaited_message() const {
    if (!framer_.packet().is_retained() || link_ == nullptr) {
      return false;
    }
    Publish publish;
    return !decode(framer_.packet(), client_.version, publish).has_value() &&
           publish.payload.empty() && link_->awaits_retained(publish.topic);
  }
  bool must_defer_packet() {
    const PacketType type = framer_.packet().type();
    if (type == PacketType::publish) {
      return clears_awaited_message();
    }
    return (type == PacketType::subscribe || type == PacketType::unsubscribe) &&
           has_pending_publishes() &&
           publisher_.pending_subjects().may_match(framer_.packet(), client_.version);
  }
  bool has_unread_input() const {
    return is_packet_deferred_ || framer_.has_input() || intake_.is_holding();
  }
  void run(bool is_last = false);
  void run_soon();
  // Goes on reading if the session has stopped waiting.
  void wake() {
    if (is_input_delayed()) {
      run_soon();
    }
  }
  MaybeError on_frame(Framing framing);
  MaybeError on_packet(const Packet& packet);
  MaybeError on_publish(const Packet& packet);
  MaybeError on_acknowledgement(const Packet& packet);
  MaybeError on_disconnect(const Packet& packet);
  MaybeError on_connect(const Packet& packet);
  void on_login(const LoginEvent& event);
  void open_link();
  void apply_permissions();
  void apply_limits();
  const TlsFacts* tls() const { return transport_ == nullptr ? nullptr : transport_->tls.get(); }
  bool is_plain_tcp() const {
    return transport_ == nullptr || (!transport_->is_websocket && transport_->tls == nullptr);
  }
  void on_keep_alive_timer();
  void close_link(SessionEnd how, std::optional<std::uint32_t> expiry, Duration silence);
  void end(CloseReason reason, const MaybeError& told, bool after_flush);
  Statistics& statistics() const { return context_.step.mqtt_workspace->statistics; }

  Phase phase_ = Phase::awaiting_connect;
  bool is_bridge_ = false;
  bool is_persistent_ = false;
  bool has_session_expiry_ = false;
  bool is_link_congested_ = false;
  bool is_packet_deferred_ = false;  // the framer's packet has not been processed
  ClientLimits client_;
  std::size_t packet_size_limit_ = Handshake::connect_bytes_max;
  std::int64_t payload_max_ = -1;
  Duration silence_max_;  // 0: no keep-alive
  std::string client_id_;
  std::string username_;
  std::string will_subject_;
  const std::shared_ptr<const TransportFacts> transport_;
  std::unique_ptr<Handshake> handshake_;  // until `ready`
  Login login_;
  std::unique_ptr<PermissionSet> permissions_;
  SessionLink* link_ = nullptr;

  PacketFramer framer_{context_.step.pool};
  Publisher publisher_{*this, context_};
  FilterSet filters_{*this, context_.step, owned_};
  FilterRequests requests_{*this, context_, filters_};
  StatisticsFeed statistics_feed_{*this, context_.step};
  LiveDelivery live_{*this, context_.delivery};
  Outbox outbox_{context_.step, wire_, client_};
};

template <class V>
void Session::visit(V& v) const {
  wire_.visit(v);
  v("cid", number_.value);
  v("phase", phase_);
  v("is_closing", is_closing_);
  v("is_paused", intake_.is_paused());
  v("version", client_.version);
  v("client_id", std::string_view(client_id_));
  v("missing", framer_.missing_bytes());
  publisher_.visit(v);
  outbox_.visit(v);
  for (const Subscription* at = owned_.first(); at != nullptr; at = at->owner_next) {
    v("filter", at->sid());
    v("qos", at->filter->options.qos);
    v("delivered", at->delivered);
  }
}

}  // namespace rubus::mqtt
