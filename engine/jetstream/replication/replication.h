// Replication: the logs that this node keeps together with others: the catalogue, and one for each
// stream that was placed here.
//
// It passes on the events of the store, the links and the Raft groups. LocalReplicas applies what a
// stream's group commits, and the Reconciler carries out what the meta group commits.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string_view>

#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/jetstream/relay/relay_service.h"
#include "engine/jetstream/replication/cluster_advisories.h"
#include "engine/jetstream/replication/cluster_space.h"
#include "engine/jetstream/replication/hung_leaders.h"
#include "engine/jetstream/replication/leader_balancer.h"
#include "engine/jetstream/replication/leader_transfers.h"
#include "engine/jetstream/replication/limit_questions.h"
#include "engine/jetstream/replication/memory_reporter.h"
#include "engine/jetstream/replication/message_repair.h"
#include "engine/jetstream/replication/metadata_tasks.h"
#include "engine/jetstream/replication/reconciler.h"
#include "engine/jetstream/replication/report_exchange.h"
#include "engine/jetstream/replication/roll_call.h"
#include "engine/links/member_links.h"
#include "engine/raft/group_table.h"

namespace rubus {

struct ApiEndpoint;

class Replication {
 public:
  // `generation` counts the earlier instances in this process; each draws its own random numbers.
  Replication(JetStreamContext& context, StreamTable& streams, MemberLinks& links,
              std::uint64_t generation = 0);
  ~Replication();
  Replication(const Replication&) = delete;
  Replication& operator=(const Replication&) = delete;

  GroupTable& groups() { return groups_; }
  const GroupTable& groups() const { return groups_; }
  const CatalogueKeeper& catalogue() const { return catalogue_; }
  ReportExchange& reports() { return reports_; }
  const ReportExchange& reports() const { return reports_; }
  const PairSurvivors& survivors() const { return reconciler_.survivors(); }
  const StreamAdoption& adoption() const { return replicas_.adoption; }
  RollCall& roll_call() { return roll_call_; }
  MetadataTasks& metadata_tasks() { return metadata_tasks_; }
  CatalogueKeeper& use_catalogue() { return catalogue_; }

  // What concerns every message goes to the leader of the stream alone.
  static constexpr auto api_subjects = std::to_array<std::string_view>(
      {"$JS.API.*", "$JS.API.STREAM.>", "$JS.API.SERVER.>", "$JS.API.META.>", "$JS.API.MQTT.>",
       "$JS.API.ACCOUNT.>", "$JS.API.CONSUMER.CREATE.>", "$JS.API.CONSUMER.DURABLE.>",
       "$JS.API.CONSUMER.NAMES.>", "$JS.API.CONSUMER.LIST.>", "$JS.API.CONSUMER.INFO.>",
       "$JS.API.CONSUMER.DELETE.>", "$JS.API.CONSUMER.PAUSE.>", "$JS.API.CONSUMER.RESET.>",
       "$JS.API.CONSUMER.UNPIN.>", "$JS.API.CONSUMER.LEADER.>", "$JS.API.CONSUMER.PEER.>",
       "$JS.API.CONSUMER.REDRIVE.>"});
  // The requests whose answers add up what all servers know.
  static std::span<const ApiEndpoint> summary_endpoints();

  // ---- start ------------------------------------------------------------------------------------
  void on(LogFound& found) { replicas_.on(found); }
  void on(EntriesFound& found) { replicas_.on(found); }
  // Everything has been told.
  void begin(const StoreReady& ready);

  // ---- a step -----------------------------------------------------------------------------------
  void begin_step();
  template <class Event>
  void on(Event& event) {
    if (!replicas_.memory.consume(event)) {
      groups_.on(event);
    }
  }
  void on(CheckpointRead& read) { replicas_.on(read); }
  void on(SpaceChanged& changed);
  void on(BacklogChanged& changed) { replicas_.receiver.on(changed); }
  void on_stream_changed(LogId log) { replicas_.on_stream_changed(log); }
  // What groups have to say is dealt with until they have said everything.
  void end_round();
  void end_step();
  Instant wake_at() const;
  // For good, and before the accounts end.
  void stop() { relay_.stop(); }
  void request_checkpoints() { replicas_.request_checkpoints(); }

  // ---- for requests -----------------------------------------------------------------------------
  // Somebody else shall lead in a moment: one of them, or whoever is nearest. False: there is
  // nobody.
  bool hand_over(GroupId group, MemberId to) { return transfers_.start(group, to); }
  void shut_down() {
    relay_.shut_down();
    groups_.shut_down();
  }
  // Before this server goes. False: it leads nothing any more.
  bool hand_over_all();
  bool awaits_peers() const { return relay_.awaits_peers(); }

  template <class V>
  void visit(V& v) const {
    groups_.visit(v);
    catalogue_.visit(v);
  }

 private:
  bool on_frame(MemberId from, const Slice& frame);
  void take_news();
  void continue_long_work();
  template <class News>
  void on_news(News& news);
  void on_metadata(LeaderChanged& news);
  void on_metadata(EntriesCommitted& news);
  void on_metadata(CommitAdvanced& news) { reconciler_.carry_out(catalogue_.on(news)); }
  void on_metadata(EntriesUndone& /*news*/) { catalogue_.undo(); }
  void on_metadata(SnapshotWanted& news) { replicas_.metadata_snapshots.send(news); }
  void on_metadata(SnapshotArrived& news);
  void on_metadata(LogDiverged& news);
  template <class News>
  void on_metadata(News& news) {
    replicas_.on(news);
  }
  void watch_space();
  void look();
  void exchange_reports();
  void note_offers();
  void stop_if_removed();
  void stop_if_copy();
  LocalReplicas::Callbacks replica_callbacks();

  JetStreamContext& context_;
  StreamTable& streams_;
  MemberLinks& links_;
  GroupTable groups_;
  CatalogueKeeper catalogue_;
  MetaGroup meta_group_{context_, catalogue_};
  MetadataTasks metadata_tasks_{catalogue_};
  RollCall roll_call_;
  LimitQuestions limit_questions_{context_, meta_group_, streams_, links_};
  MessageRepair repair_;
  ClusterSpace space_;
  ReportExchange reports_{context_, streams_, links_};
  MemoryReporter memory_reporter_{context_, links_};
  LeaderBalancer balancer_{context_, reports_, [this](GroupId group, MemberId to) {
                             return transfers_.offer(group, to);
                           }};
  QuorumWatch quorum_watch_{context_, streams_};
  Instant copy_stops_at_ = Instant::never();
  Instant stop_at_ = Instant::never();  // set once this server knows that it was removed
  RelayService relay_{context_, streams_, groups_, catalogue_, links_};
  LeaderTransfers transfers_{context_, streams_, groups_, relay_};
  HungLeaders hung_leaders_{context_, transfers_};
  LocalReplicas replicas_{context_, streams_, groups_, links_, catalogue_, replica_callbacks()};
  Reconciler reconciler_{context_, streams_, links_, catalogue_, replicas_, relay_, transfers_};
  bool is_begun_ = false;
  Instant look_at_;
};

std::span<const ApiEndpoint> local_summary_endpoints();
std::span<const ApiEndpoint> cluster_endpoints();
std::span<const ApiEndpoint> placement_endpoints();

}  // namespace rubus
