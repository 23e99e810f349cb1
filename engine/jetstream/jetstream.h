// JetStream: everything that reaches the streams of this server.
//
// Messages come as subscriptions of the engine itself: those of streams, requests to the API,
// acknowledgements. Bytes come and go by wishes to the store and its events. At start the store
// tells what there is; only then does anything of this listen. If the store closes, the streams on
// it are unloaded until it is open again, and core messaging goes on.
// Shard 0 serves; others reach it like any peer. Source: architecture.md sections 6, 7 and 11.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/jetstream/api/call.h"
#include "engine/jetstream/backup/transfers.h"
#include "engine/jetstream/consumer_messages.h"
#include "engine/jetstream/context/account_streams.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/jetstream/context/wait_queue.h"
#include "engine/jetstream/host/stream_scheduler.h"
#include "engine/jetstream/host/stream_table.h"
#include "engine/jetstream/index_driver.h"
#include "engine/jetstream/memory_census.h"
#include "engine/jetstream/scrub.h"
#include "engine/jetstream/standalone.h"
#include "engine/raft/raft_state.h"
#include "engine/routing/message_source.h"
#include "engine/routing/service.h"
#include "engine/seam/store.h"

namespace rubus {

class MemberLinks;
class QuarantineGuard;

class JetStream {
 public:
  // `failed` is final; `store_closed` ends with the next StoreReady.
  enum class State : std::uint8_t { off, starting, serving, failed, store_closed };

  JetStream(StepContext& step, Accounts& accounts, Delivery& delivery, MemberLinks& members);
  ~JetStream();
  JetStream(const JetStream&) = delete;
  JetStream& operator=(const JetStream&) = delete;

  State state() const { return state_; }
  const std::string& trouble() const { return trouble_; }  // of a failed store
  StoreFault store_fault() const { return store_fault_; }  // while the store is closed
  std::uint64_t store_outages() const { return store_outages_; }
  const StreamTable& streams() const { return streams_; }
  const JetStreamContext& context() const { return context_; }
  // For the MQTT state, which lives in streams.
  StreamTable& streams() { return streams_; }
  // Whether closing the store would lose acknowledged async messages, or a memory consumer without
  // which an interest stream drops its messages.
  bool unloading_loses_data() const;
  JetStreamContext& context() { return context_; }
  // That came when the step had done enough.
  std::size_t waiting_requests() const { return requests_.size(); }
  // For the pages that report on the cluster. Null without one.
  const Replication* replication() const { return replication_.get(); }

  // In the first step; before the accounts end.
  void start();
  void stop();
  void count_interest(const Account& account) const;
  void on_options();

  // A message for one of the subscriptions. False: it is none of ours after all.
  bool on_message(const Service& service, const MessageSource& source,
                  const PublishCommand& publish);
  // False: the event has to be offered again in the next step.
  bool prepare_for(const StoreEvent& event);
  void on_event(StoreEvent& event);
  void on_timer(const Timer& timer);
  void begin_step();
  // Before the wishes of the round are carried out.
  void end_round();
  void end_step();
  // Before this server goes others shall lead what it leads. False: it leads nothing any more.
  bool hand_over();
  // True from a pause of the process until the relay knows the leaders again.
  bool awaits_peers();
  // Called before the connections close.
  void shut_down();
  // Called before the routes close, in lame duck mode too.
  void refuse_long_gets();
  // Besides the timers.
  Instant wake_at() const;

  template <class V>
  void visit(V& v) const {
    v("state", state_);
    v("reads", context_.reads.size());
    v("tokens", context_.tokens.state());
    for (const auto& [number, home] : streams_.all()) {
      v("stream", number);
      home->visit(v);
    }
    with_logs([&v](const auto& logs) { logs.visit(v); });
  }

 private:
  // Calls `use` with whichever of Standalone and Replication runs the logs. See ADR 76.
  template <class Use>
  auto with_logs(const Use& use) const {
    return replication_ == nullptr ? use(*standalone_) : use(*replication_);
  }
  template <class Event>
  void pass_on(Event& event) {
    with_logs([&event](auto& logs) { logs.on(event); });
  }
  template <class Event>
  void on(Event& event) {
    pass_on(event);
  }
  void on(StoreReady& ready);
  void on(MessagesRead& read);
  void on(CheckpointWanted& /*wanted*/) { wants_checkpoints_ = true; }
  void on(SpaceChanged& changed);
  void on(ErasuresChanged& changed) { context_.has_too_many_erasures = changed.is_full; }
  void on(StoreFailed& failed);
  void on(EntriesRead& read);
  void on(PartsRead& read) { index_.on(read); }
  void begin_serving(const StoreReady& ready);
  void run_index();
  void on_stream_changed(LogId log);

  bool pass_to_stream(const Service& service, const MessageSource& source,
                      const PublishCommand& publish);
  bool on_other_message(const Service& service, const MessageSource& source,
                        const PublishCommand& publish);
  bool serve(const Service& service, const MessageSource& source, const PublishCommand& publish,
             std::string_view sender);
  void keep_own(const Service& service, const PublishCommand& publish, std::string sender,
                LeaderScope scope);
  bool on_api(AccountStreams& streams, std::string_view subject, const MessageSource& source,
              const PublishCommand& publish, std::string_view sender);
  bool find_endpoint(ApiCall& call, std::string_view subject);
  void on_request(ApiCall& call);
  bool on_direct_get(AccountStreams& streams, std::string_view names,
                     const PublishCommand& publish);
  bool put_off(const AccountStreams& streams, WaitingStep request);
  void take_up();
  void unload_store();
  void log_store_fault(const StoreFailed& failed);
  void watch_cluster();
  bool is_running() const { return state_ == State::serving || state_ == State::store_closed; }
  void listen(AccountStreams& streams);
  void stop_listening();
  void halt(const std::string& reason);
  void go_on() { scheduler_.wake_next_step(); }
  void set_up_accounts();

  JetStreamContext context_;
  MemberLinks& members_;
  State state_ = State::off;
  std::string trouble_;
  StreamTable streams_;
  ConsumerMessages consumer_messages_{context_};
  const std::unique_ptr<Standalone> standalone_ = std::make_unique<Standalone>(context_, streams_);
  bool is_answering_ = true;  // false while other servers answer because the store is closed
  // Requests that came when the step had done enough.
  WaitQueue<WaitingStep> requests_{context_, api_gate};
  std::uint64_t dropped_requests_ = 0;                        // since the last advisory
  static constexpr std::uint32_t request_timer = UINT32_MAX;  // the number of no stream
  StreamScheduler scheduler_{context_, request_timer};
  // What JetStream said to itself, until nobody is in the middle of anything.
  WaitQueue<WaitingStep> own_{context_, std::nullopt};
  MemoryCharge queue_memory_{context_.step.memory, MemoryUse::queues};
  Transfers transfers_{context_, streams_};
  MemoryCensus census_{context_, streams_};
  IndexDriver index_{context_, streams_, census_, [this] { return state_ == State::serving; },
                     [this](LogId log) { on_stream_changed(log); }};
  // The store is ready, but streams still read their indexes. Its other events wait too.
  std::optional<StoreReady> recovered_;
  std::vector<StoreEvent> early_events_;
  bool wants_checkpoints_ = false;

  std::vector<std::unique_ptr<Service>> services_;
  std::vector<Subscription*> subscriptions_;
  std::unique_ptr<Replication> replication_;
  std::vector<HeldEntries> held_;  // while the store is closed
  std::optional<Scrub> scrub_;     // from StoreReady on

  StoreFault store_fault_ = StoreFault::damaged;
  std::uint64_t store_outages_ = 0;
  std::uint64_t unloads_ = 0;
  Instant fault_logged_at_;
  Instant discard_at_;
  std::unique_ptr<QuarantineGuard> quarantine_guard_;
};

}  // namespace rubus
