// Gateway: connects this server's MQTT clients of one account to the coordinator.
#pragma once

#include "engine/jetstream/mqtt/gateway/link.h"

namespace rubus::mqtt_state {

class Gateway {
 public:
  Gateway(JetStreamContext& jetstream, Bus& bus, RandomStream& random, Account& account,
          GatewayId id);

  mqtt::SessionLink& open(const mqtt::SessionRequest& request, mqtt::SessionClient& client);
  bool is_idle() const { return links_.empty() && context_.commands.empty(); }
  void close_links(std::string_view reason);

  void on_frame(const Frame& frame);
  void on_reply(const StoreReply& reply) { context_.stream_writes.on_reply(reply); }
  void run();
  Instant wake_at() const;

 private:
  Link* find(ConnectionNumber number) const;
  void on_event(Event& event);
  void complete_first(Outcome& outcome);
  void complete_local();
  void fire_timers();
  void begin_batch();

  GatewayContext context_;
  SortedMap<ConnectionNumber, std::unique_ptr<Link>> links_;
  ConnectionNumber links_made_ = 0;
};

}  // namespace rubus::mqtt_state
