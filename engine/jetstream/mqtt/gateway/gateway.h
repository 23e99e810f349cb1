// Gateway: connects this server's MQTT clients of one account to the coordinator. While that
// makes no progress the gateway is degraded, and serves QoS 0 on its own (ADR 87).
#pragma once

#include "engine/jetstream/mqtt/gateway/link.h"
#include "engine/meta/feature_level.h"

namespace rubus::mqtt_state {

class Gateway {
 public:
  Gateway(JetStreamContext& jetstream, Bus& bus, RouteSync& route_sync, RandomStream& random,
          Account& account, GatewayId id, FindReplica find_replica);

  mqtt::SessionLink& open(const mqtt::SessionRequest& request, mqtt::SessionClient& client);
  bool is_idle() const;
  bool has_pending_commands() const;
  bool is_degraded() const { return context_.is_degraded; }
  std::size_t unstored_retained() const { return context_.unstored.size(); }
  // Not called while this server's store is closed.
  void set_feature_level(FeatureLevel level);
  void close_links(std::string_view reason);

  void on_frame(const Frame& frame);
  void on_reply(const StoreReply& reply) { context_.stream_writes.on_reply(reply); }
  void on_notice(const OutageNotice& notice);
  void run();
  Instant wake_at() const;

 private:
  // How the outstanding batch changes which live copies the coordinator sends.
  enum class Asking : std::uint8_t { nothing, less, more };

  Link* find(ConnectionNumber number) const;
  void on_event(Event& event);
  void complete_first(Outcome& outcome);
  void complete_local();
  void fire_timers();
  Instant batch_at() const;
  bool is_ready(PendingCommand& command);
  void resync_new_listeners();
  void check_registration();
  void begin_batch();
  void set_asking(Asking asking);
  void submit(const Command& command, bool is_first);
  void set_degraded(bool is_now);
  bool has_local_work() const;
  void answer_local_commands();
  Instant reconcile_at() const;
  void reconcile();
  void submit_visits();
  void on_backfilled(const Command& command, Verdict verdict);

  GatewayContext context_;
  SortedMap<ConnectionNumber, std::unique_ptr<Link>> links_;
  ConnectionNumber links_made_ = 0;
  bool may_degrade_ = true;
  // At some time of this outage, the coordinator may have known no connection of this gateway.
  bool may_be_unregistered_ = false;
  bool has_only_unregistered_ = false;  // and they were told
  std::optional<bool> told_wants_all_;  // the last Listen on this channel
  Asking asking_ = Asking::nothing;
  Instant notice_at_;
  Instant lazy_batch_at_;  // lazy commands alone wait until then
};

}  // namespace rubus::mqtt_state
