// Engine: every decision of the broker, as one object that is led through one step at a time.
//
// A step takes what happened (a batch of inputs, stamped once) and fills in what is wanted. It
// reads no clock, draws randomness only from named streams of its seed, calls nothing back and is
// never re-entered. The same batches give the same outputs and digests on every machine.
// It only hands on: inputs to the sessions of clients and peers, and what these told meanwhile to
// those who act on it (settle). Who may know whom stands in tests/tidy/rooms.txt.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "engine/accounts/accounts.h"
#include "engine/base/block.h"
#include "engine/base/byte_queue.h"
#include "engine/connections/connections.h"
#include "engine/connections/memory_guard.h"
#include "engine/connections/pause_notices.h"
#include "engine/delivery.h"
#include "engine/departure.h"
#include "engine/jetstream/jetstream.h"
#include "engine/jetstream/mqtt/state_service.h"
#include "engine/links/member_links.h"
#include "engine/links/peer_links.h"
#include "engine/monitor/monitor_desk.h"
#include "engine/mqtt/workspace.h"
#include "engine/operator_mode.h"
#include "engine/peer/leaf_table.h"
#include "engine/peer/member_table.h"
#include "engine/peer/peer_table.h"
#include "engine/seam/input.h"
#include "engine/seam/output.h"
#include "engine/session/session_context.h"
#include "engine/startup_gate.h"
#include "engine/step_context.h"
#include "engine/system/system_services.h"
#include "engine/wire/flow_control.h"

namespace rubus {

class Engine {
 public:
  Engine(const Options& options, std::uint64_t seed, WallTime started, BlockPool& pool);
  ~Engine();

  // One step: begin, then inputs and events of the store in any number of rounds, then end.
  // `wishes` is for the store; whoever carries them out may bring back events in the same step.
  void begin_step(const InputBatch& batch, Output& output, StoreWishes& wishes);
  void take_inputs(std::span<const Input> inputs);
  // Returns how many it has taken. The rest is for the next step.
  std::size_t take_events(std::span<StoreEvent> events);
  // What happened in a round is written before its wishes are carried out.
  void end_round();
  void end_step();
  // After the store has finished the step, too.
  void observe(const InputBatch& batch, Output& output);
  std::size_t gather(ConnectionId connection, std::span<ByteView> views) const;
  std::uint64_t digest() const;
  void describe(std::string& text) const;
  const MemoryBudget& memory() const { return context_.memory; }
  // Why the streams that exist rule out a reload with these options. Between steps.
  std::optional<std::string> reload_refusal(const Options& fresh) const;
  bool unloading_loses_data() const { return jetstream_.unloading_loses_data(); }
  // Charges tables of the store as state.
  void set_store_memory(std::uint64_t bytes) { store_memory_.set(bytes); }
  const ReachedMarks& reached() const { return context_.reached; }

 private:
  void on(const ConnectionOpened& opened);
  void on(const BytesReceived& received);
  void on(const BytesSent& sent);
  void on(const ConnectionClosed& closed);
  void on(const TlsChanged& changed);
  void on(const JobDone& done);
  void on(const DiskDone& /*done*/) {}         // the store has taken it
  void on(const HistoryLoaded& /*loaded*/) {}  // the observer takes it
  void on(const OptionsChanged& changed);
  void on(const ReloadDone& done);
  void on(const AccountsResolved& resolved) { directory_.apply(resolved); }
  void on(const LameDuckRequested& requested);
  void on(const ShutdownRequested& requested);
  void on(const MonitorAsked& asked);
  void on(const HostResolved& resolved);
  void on(const DialFailed& failed);
  void on(const ProcessSampled& sampled);
  void on(const SnapshotAsked& asked);
  void on(const SnapshotTaken& taken);

  void begin();
  void open_peer(const ConnectionOpened& opened);
  void fire_timers();
  void resume_publishers();
  void settle();
  void pass_news();
  void drop_leaving();
  void close_slow_links();
  void tell_connect_urls();
  void update_accounts();
  void settle_accounts();
  void begin_linking();
  ClientNumber next_number();
  template <class V>
  void visit_context(V& v) const;

  StepContext context_;
  FlowControl flow_{context_};
  mqtt::Workspace mqtt_workspace_{context_};
  PeerLinks links_;
  Delivery delivery_{context_};
  Accounts accounts_{context_, links_, delivery_};
  std::unique_ptr<Tracer> tracer_;
  std::unique_ptr<ServiceLatency> latency_;
  MemberLinks member_links_;
  AccountDirectory directory_{context_};
  Logins logins_{accounts_, directory_};
  std::unique_ptr<OperatorMode> operator_mode_;  // null in other modes
  SessionContext sessions_{context_, accounts_, links_, delivery_, member_links_, {}, {}, {}};
  PeerTable peer_table_;
  MemberTable member_table_{context_, peer_table_, member_links_};
  LeafTable leaf_table_;
  Connections connections_;
  MemoryGuard memory_guard_{context_, accounts_, connections_};
  JetStream jetstream_{context_, accounts_, delivery_, member_links_};
  StartupGate startup_gate_{context_, jetstream_, connections_, directory_};
  PauseNotices pause_notices_{context_, accounts_, connections_};
  mqtt_state::StateService mqtt_state_{jetstream_.context(), jetstream_.streams(), [this] {
                                         return jetstream_.state() == JetStream::State::serving;
                                       }};
  MonitorDesk desk_{context_, accounts_, jetstream_, connections_, peer_table_};
  SystemServices system_{context_, accounts_, delivery_, desk_, connections_};
  Departure departure_{context_,   connections_, peer_table_, leaf_table_,       member_links_,
                       jetstream_, mqtt_state_,  system_,     sessions_.retiring};
  std::unique_ptr<Observer> observer_;
  MemoryCharge store_memory_{context_.memory, MemoryUse::streams};
  bool has_begun_ = false;
  std::size_t accounts_known_ = 0;  // to the routes
  std::uint64_t clients_made_ = 0;
};

}  // namespace rubus
