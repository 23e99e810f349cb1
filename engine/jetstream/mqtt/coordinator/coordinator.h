// Coordinator: serves the gateways of one account while this server leads its state stream.
// It lives for one term of one StreamHost, and its destructor does not use that host.
#pragma once

#include "engine/jetstream/mqtt/coordinator/lifecycle.h"
#include "engine/jetstream/mqtt/coordinator/session_remover.h"

namespace rubus::mqtt_state {

class Coordinator {
 public:
  // The host must be serving.
  Coordinator(JetStreamContext& context, Bus& bus, RandomStream& random, StreamHost& host,
              const StoreTimes& store_times);
  ~Coordinator() { bus_.stop_listening(address_); }
  Coordinator(const Coordinator&) = delete;
  Coordinator& operator=(const Coordinator&) = delete;

  // The other methods may be called only while this is true of the account's state stream.
  // It stays true during a leadership transfer.
  bool leads(const StreamHost* host) const;
  void on_request(const TimedRequest& timed);
  void run();
  bool remove_session(std::string_view client_id) { return remover_.remove(client_id); }
  Instant wake_at() const;

 private:
  // The last sign of life from a gateway.
  struct Contact {
    // Counted in ticks, so that a pause of this server does not make the others look dead.
    std::int64_t silent_seconds = 0;
    std::uint64_t sequence = 0;  // the end of the stream at that time
    Instant at;
  };

  void note_contact(GatewayId gateway);
  void execute_batches();
  void watch_gateways();
  bool remove_gateway(GatewayId gateway, const Contact& contact);
  void close_channel(GatewayId gateway);

  Bus& bus_;
  RandomStream& random_;
  const std::string address_;
  const std::uint32_t host_number_;
  const std::uint64_t term_;
  StateLog log_;
  Channels channels_;
  Feeds feeds_{log_};
  Broadcast broadcast_{log_, bus_, channels_};
  Router router_{log_, feeds_, channels_, broadcast_};
  Lifecycle lifecycle_{log_, feeds_, router_, channels_};
  SessionRemover remover_{log_, lifecycle_, channels_};
  SortedMap<GatewayId, Contact> contacts_;
  Instant tick_at_;
  bool is_removing_gateway_ = false;
  GatewayId last_served_ = 0;
};

}  // namespace rubus::mqtt_state
