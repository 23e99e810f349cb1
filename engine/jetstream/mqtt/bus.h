// Bus: carries the MQTT state protocol between servers, and within one, as core messages of the
// system account, where ordinary clients can neither read nor send them. Messages may be lost.
#pragma once

#include <deque>
#include <string>

#include "engine/jetstream/context/jetstream_context.h"
#include "engine/mqtt_state/protocol.h"
#include "engine/routing/inbox_service.h"

namespace rubus::mqtt_state {

class Bus {
 public:
  explicit Bus(JetStreamContext& context);
  ~Bus();
  Bus(const Bus&) = delete;
  Bus& operator=(const Bus&) = delete;

  std::string coordinator_address(std::string_view account) const;
  std::string gateway_address(GatewayId gateway) const;
  std::string streams_address() const { return prefix_ + "S"; }
  std::string all_gateways_address() const { return prefix_ + "A"; }

  void listen(const std::string& address);
  void stop_listening(const std::string& address);
  void count_interest(const Account& account) const;

  bool is_heard(std::string_view address) { return context_.post.is_heard(account_, address); }
  // The other servers that send() would reach.
  std::size_t count_routes(std::string_view address);
  // False if no server listens.
  bool send(std::string_view address, const Envelope& envelope);
  // To the leader of a stream alone, or to all servers if the stream is unknown or unavailable.
  // False if nothing was sent, because the stream is changing its leader.
  bool send_to_leader(std::string_view stream, const Envelope& envelope);
  bool has_received() const { return !received_.empty(); }
  Slice take();

 private:
  bool keep(const PublishCommand& publish);

  JetStreamContext& context_;
  Account& account_;
  const std::string prefix_;
  InboxService inbox_;
  SortedMap<std::string, Subscription*> subscriptions_;
  std::deque<Slice> received_;
  std::uint64_t received_bytes_ = 0;
};

}  // namespace rubus::mqtt_state
