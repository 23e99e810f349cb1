// StateService: this server's part in the replicated MQTT state: a gateway for each account with
// clients here, and a coordinator for each state stream that it leads. It subscribes to nothing
// until an MQTT client connects or a state stream exists.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "engine/jetstream/host/stream_table.h"
#include "engine/mqtt/workspace.h"
#include "engine/mqtt_state/session_link.h"

namespace rubus::mqtt_state {

class Bus;
class Coordinator;
class Gateway;
class RouteSync;
class SessionTable;
class StoreTimes;
class StreamIntake;

class StateService final : public mqtt::SessionLinks {
 public:
  // `is_store_open` tells whether JetStream serves its streams.
  StateService(JetStreamContext& context, StreamTable& streams,
               std::function<bool()> is_store_open);
  ~StateService();
  StateService(const StateService&) = delete;
  StateService& operator=(const StateService&) = delete;

  mqtt::SessionLink& open(Account& account, const mqtt::SessionRequest& request,
                          mqtt::SessionClient& client);
  bool follows_pause() const { return context_.unread_for > Duration(); }
  // Call outside any fan-out, before the streams end their round.
  // Returns false if MQTT is not in use.
  bool run();
  Instant wake_at() const;
  // True while a gateway that can commit holds something that its clients have sent.
  bool has_pending_commands() const;
  // False if the session does not exist, or `host` cannot change it now.
  bool remove_session(const StreamHost& host, std::string_view client_id);
  void count_interest(const Account& account) const;
  // Before the accounts end. Links may still be closed afterwards.
  void stop();

 private:
  void start();
  StreamHost* find_host(std::string_view account) const;
  std::optional<mqtt::StateFigures> figures_of(std::string_view account) const;
  const SessionTable* find_table(std::string_view account) const;
  void observe_replicas();
  void find_state_streams();
  void provision();
  void run_coordinators();
  void run_gateways();
  void dispatch(std::string_view bytes);

  JetStreamContext& context_;
  StreamTable& streams_;
  std::function<bool()> is_store_open_;
  // Gives the coordinators a turn, however much of every step the inputs take.
  SliceQueue::Job job_{context_.step.slices, [this] { run(); }};
  RandomStream random_;
  std::uint64_t gateway_id_ = 0;
  bool is_serving_ = false;
  std::unique_ptr<Bus> bus_;
  std::unique_ptr<StreamIntake> intake_;
  std::unique_ptr<RouteSync> route_sync_;
  SortedMap<std::string, std::unique_ptr<Gateway>> gateways_;
  // For each account that has had a state stream; null unless this server leads it.
  SortedMap<std::string, std::unique_ptr<Coordinator>> coordinators_;
  SortedMap<std::string, std::unique_ptr<StoreTimes>> store_times_;  // for the same accounts
  std::uint64_t metadata_index_ = 0;
  Instant create_at_;
  Instant scale_at_;
};

}  // namespace rubus::mqtt_state
