// Replication: the logs that this node keeps together with others: the catalogue, and one for each
// stream that was placed here.
//
// It joins four that know nothing of each other: the groups (engine/raft/), the links to other
// nodes, the store, and the streams. What groups tell at the end of a round goes to the stream or
// the catalogue that it concerns; what the catalogue says becomes groups that begin, change their
// members, or end.
//
//   request ─▶ leader of the catalogue ─▶ StreamWanted, certain ─▶ each member founds the group
//           ─▶ its first leader writes the stream's first entry ─▶ certain ─▶ answer
//
// A stream's log is given up only when the catalogue says so, and never because it does not know
// the stream yet. Source: architecture.md sections 6 and 11 b.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/jetstream/api/stream_assignment.h"
#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/jetstream/context/checkpoint_pacer.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/jetstream/relay/relay_service.h"
#include "engine/jetstream/replication/cluster_advisories.h"
#include "engine/jetstream/replication/cluster_space.h"
#include "engine/jetstream/replication/group_record.h"
#include "engine/jetstream/replication/leader_balancer.h"
#include "engine/jetstream/replication/leader_transfers.h"
#include "engine/jetstream/replication/limit_questions.h"
#include "engine/jetstream/replication/memory/memory_replicas.h"
#include "engine/jetstream/replication/memory_reporter.h"
#include "engine/jetstream/replication/message_repair.h"
#include "engine/jetstream/replication/metadata_barrier.h"
#include "engine/jetstream/replication/metadata_snapshots.h"
#include "engine/jetstream/replication/oversized_replicas.h"
#include "engine/jetstream/replication/replicated_durability.h"
#include "engine/jetstream/replication/report_exchange.h"
#include "engine/jetstream/replication/roll_call.h"
#include "engine/jetstream/replication/snapshot_desk.h"
#include "engine/jetstream/replication/snapshot_receiver.h"
#include "engine/jetstream/replication/stream_adoption.h"
#include "engine/links/member_links.h"
#include "engine/raft/group_table.h"

namespace rubus {

class StreamHost;
class StreamTable;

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
  const StreamAdoption& adoption() const { return adoption_; }
  RollCall& roll_call() { return roll_call_; }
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
  void on(LogFound& found);
  void on(EntriesFound& found);
  // Everything has been told.
  void begin(const StoreReady& ready);

  // ---- a step -----------------------------------------------------------------------------------
  void begin_step();
  template <class Event>
  void on(Event& event) {
    if (!memory_.consume(event)) {
      groups_.on(event);
    }
  }
  void on(CheckpointRead& read);
  void on(SpaceChanged& changed);
  void on(BacklogChanged& changed) { receiver_.on(changed); }
  // The stream is lost, oversized or served again. This server leaves the group of a lost one.
  void on_stream_changed(LogId log);
  // What groups have to say is dealt with until they have said everything.
  void end_round();
  void end_step();
  Instant wake_at() const;
  // For good, and before the accounts end.
  void stop() { relay_.stop(); }
  // False: the checkpoint of the log has to stay as it is for now.
  bool may_save(LogId log) const {
    if (is_replicated_memory_log(log)) {
      return memory_.may_checkpoint(*groups_.find_by_log(log));
    }
    return context_.is_disk_full || !snapshots_.needs_checkpoint(groups_.find_by_log(log)->id());
  }
  // Every group that has changed saves a checkpoint as soon as it can.
  void request_checkpoints();

  // ---- for requests -----------------------------------------------------------------------------
  // Somebody else shall lead in a moment: one of them, or whoever is nearest. False: there is
  // nobody.
  bool hand_over(GroupId group, MemberId to) { return transfers_.start(group, to); }
  void shut_down() { groups_.shut_down(); }
  // Before this server goes. False: it leads nothing any more.
  bool hand_over_all() {
    reports_.set_stopping();
    return transfers_.start_all() || relay_.is_holding();
  }

  template <class V>
  void visit(V& v) const {
    groups_.visit(v);
    catalogue_.visit(v);
  }

 private:
  bool on_frame(MemberId from, const Slice& frame);
  void on_news(LeaderChanged& news);
  void on_news(EntriesCommitted& news);
  void on_news(CommitAdvanced& news);
  void on_news(EntriesUndone& news);
  void on_news(MembershipCommitted& news);
  void on_news(ReadAnswered& news);
  void on_news(SnapshotWanted& news);
  void on_news(CheckpointNeeded& news);
  void on_news(SnapshotArrived& news);
  void on_news(VoterAwaited& news) { durability_.on(news, catalogue_.certain()); }

  // Both require a local group. The reference is valid until a record is added or erased.
  GroupRecord& record(GroupId group);
  GroupRecord& wait(GroupId group);  // also visits the group at the end of each round
  void check_records();
  void pause(GroupId group);

  void carry_out(const std::vector<CatalogueKeeper::Change>& changes);
  void settle_streams();
  void found(GroupId group, const CatalogueStream& stream);
  void give_up(GroupId group);
  void apply(GroupId group, const RaftEntry& entry);
  void bring_in_line(GroupId group);
  void settle_members(RaftGroup& group, const CatalogueStream& wanted);
  void settle_stream(GroupId id);
  bool balance(GroupId group, MemberId to);
  void reconcile_led_streams();
  bool has_current_metadata() const;
  StreamHost* home_of(GroupId group) const;
  void begin_leading(GroupId group);
  void resume_waiting();
  void make_again(GroupId group);
  void leave(GroupId group);
  void tell_former_members();
  void ask_for_dismissals();
  bool on_dismissal(std::string_view text);
  void take_news();
  bool try_paced_checkpoint(GroupId id);
  bool try_checkpoint(GroupId id);
  void watch_space();
  void look();
  void exchange_reports();
  void note_offers();
  void stop_if_removed();
  MemoryReplicas::Callbacks memory_callbacks();

  JetStreamContext& context_;
  StreamTable& streams_;
  MemberLinks& links_;
  GroupTable groups_;
  CatalogueKeeper catalogue_;
  MetaGroup meta_group_{context_, catalogue_};
  SnapshotDesk snapshots_;
  SnapshotReceiver receiver_{context_, streams_, groups_, links_};
  MetadataSnapshots metadata_snapshots_{context_.step, catalogue_, groups_};
  RollCall roll_call_;
  LimitQuestions limit_questions_{context_, meta_group_, streams_, links_};
  MessageRepair repair_;
  ClusterSpace space_;
  StreamAdoption adoption_{context_, streams_};
  ReportExchange reports_{context_, streams_, links_};
  MemoryReporter memory_reporter_{context_, links_};
  LeaderBalancer balancer_{context_, reports_,
                           [this](GroupId group, MemberId to) { return balance(group, to); }};
  QuorumWatch quorum_watch_{context_, streams_};
  Instant stop_at_ = Instant::never();  // set once this server knows that it was removed
  RelayService relay_{context_, streams_, groups_, catalogue_, links_};
  LeaderTransfers transfers_{context_, streams_, groups_, relay_};
  MemoryReplicas memory_{context_, streams_, links_, memory_callbacks()};
  OversizedReplicas oversized_{context_, streams_, groups_};
  CheckpointPacer pacer_{context_.step};
  MemoryCharge reply_memory_{context_.step.memory, MemoryUse::queues};  // of records_
  MetadataBarrier barrier_{context_};
  ReplicatedDurability durability_{context_, groups_};
  SortedMap<GroupId, GroupRecord> records_;
  SortedSet<GroupId> waiting_;     // includes every group whose record is_waiting()
  SortedSet<GroupId> reassigned_;  // their local replica may have to begin or end
  bool is_begun_ = false;
  bool has_settled_ = false;  // since the catalogue was last found to be current
  Instant check_at_;
  Instant ask_for_dismissals_at_;
  Instant look_at_;
};

std::span<const ApiEndpoint> local_summary_endpoints();
std::span<const ApiEndpoint> cluster_endpoints();
std::span<const ApiEndpoint> placement_endpoints();

}  // namespace rubus
