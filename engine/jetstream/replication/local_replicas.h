// LocalReplicas: joins each of this server's Raft groups to its state machine. It loads them,
// applies what they commit, lets an elected stream lead, saves checkpoints and installs snapshots.
#pragma once

#include <functional>

#include "engine/base/slim_deque.h"
#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/jetstream/context/checkpoint_pacer.h"
#include "engine/jetstream/replication/memory/memory_replicas.h"
#include "engine/jetstream/replication/metadata_snapshots.h"
#include "engine/jetstream/replication/orphaned_replies.h"
#include "engine/jetstream/replication/oversized_replicas.h"
#include "engine/jetstream/replication/replicated_durability.h"
#include "engine/jetstream/replication/snapshot_desk.h"
#include "engine/jetstream/replication/snapshot_receiver.h"
#include "engine/jetstream/replication/stream_adoption.h"

namespace rubus {

class LocalReplicas {
 public:
  struct Callbacks {
    std::function<void(GroupId)> on_loaded;
    std::function<void(GroupId)> on_elected;  // once, before the first attempt to lead
    std::function<void(GroupId)> on_leading;
    std::function<void(GroupId)> on_leaving;
  };

  LocalReplicas(JetStreamContext& context, StreamTable& streams, GroupTable& groups,
                MemberLinks& links, CatalogueKeeper& catalogue, Callbacks callbacks)
      : context_(context),
        streams_(streams),
        groups_(groups),
        links_(links),
        catalogue_(catalogue),
        callbacks_(std::move(callbacks)) {}

  GroupTable& groups() { return groups_; }
  RaftGroup& add_group(GroupId id, LogId log);
  StreamHost* home_of(GroupId group) const;
  // The stream has taken up this server's leadership.
  bool is_leading(GroupId group) const;

  void on(LogFound& found);
  void on(EntriesFound& found);
  void on(CheckpointRead& read);
  // News of a stream's group.
  void on(LeaderChanged& news);
  void on(EntriesCommitted& news);
  void on(CommitAdvanced& news);
  void on(EntriesUndone& news) { make_again(news.group); }
  void on(ReadAnswered& news);
  void on(SnapshotWanted& news) { snapshots.on(news); }
  void on(CheckpointNeeded& news);
  void on(SnapshotArrived& news);
  void on(VoterAwaited& news) { durability.on(news, catalogue_.certain()); }
  void on(LogDiverged& news);
  // The stream is lost, oversized or served again. This server leaves the group of a lost one.
  void on_stream_changed(LogId log);

  // An only voter needs no election, so after a start it could serve a stream that was deleted
  // meanwhile. It leads from this time on.
  void delay_sole_voters(Instant until) { sole_voters_lead_at_ = until; }

  // Gives some of the groups that are behind their turn to apply entries.
  void begin_step();
  void make_again(GroupId group);
  void leave(GroupId group);
  // Every group that has changed saves a checkpoint as soon as it can.
  void request_checkpoints();
  void request_checkpoint(GroupId id) { checkpoints_due_.insert(id); }
  // Both return true if groups may have news.
  bool save_checkpoints();
  bool resume_waiting();
  void check_records();
  Instant wake_at() const {
    return postponed_.empty() ? pacer_.wake_at() : context_.step.now + nanoseconds(1);
  }

 private:
  // Made on first use, and erased when this server leaves the group.
  struct Record {
    // The read of the checkpoint from which the stream is rebuilt, or 0. Until it completes there
    // is no StreamHost, and no entry is applied.
    ReadTicket reload;
    bool is_leading = false;               // implies that this server is the Raft leader
    bool is_postponed = false;             // it applies nothing before its turn in begin_step()
    bool has_waited_for_creation = false;  // that happens only once
    // While one of these is set, the group is visited in every round.
    bool is_elected = false;  // but its stream cannot lead yet
    bool is_paused = false;   // until its stream has applied its backlog; see ADR 62

    bool is_waiting() const { return is_elected || is_paused; }
  };

  // Both require a local group. The reference is valid until a record is added or erased.
  Record& record(GroupId group);
  Record& wait(GroupId group);  // also visits the group at the end of each round
  void pause(GroupId group);
  void postpone(GroupId id);
  void pace(GroupId id);
  bool postpone_creation(const EntriesCommitted& news);
  void apply(GroupId group, const RaftEntry& entry);
  bool must_delay_election(GroupId id) const;
  bool accept_elections();
  void accept_election(GroupId id);
  void begin_leading(GroupId id);
  bool may_save(LogId log) const;
  bool try_paced_checkpoint(GroupId id);
  bool try_checkpoint(GroupId id);
  MemoryReplicas::Callbacks memory_callbacks();

  JetStreamContext& context_;
  StreamTable& streams_;
  GroupTable& groups_;
  MemberLinks& links_;
  CatalogueKeeper& catalogue_;
  const Callbacks callbacks_;
  CheckpointPacer pacer_{context_.step};
  OrphanedReplies orphans_{context_};
  SortedMap<GroupId, Record> records_;
  SortedSet<GroupId> waiting_;          // includes every group whose record is_waiting()
  SortedSet<GroupId> elected_;          // they wait for CPU time, or must_delay_election()
  SortedSet<GroupId> checkpoints_due_;  // of local groups
  SlimDeque<GroupId> postponed_;        // in the order of their turns; some may have left
  GroupId last_elected_;                // where the visit of `elected_` has stopped
  Instant sole_voters_lead_at_;
  Instant check_at_;
  GroupId next_checked_;

 public:
  // The other ways in which a replica arrives or is kept. Each has its own state.
  StreamAdoption adoption{context_, streams_};
  SnapshotDesk snapshots{context_, streams_, groups_};
  MetadataSnapshots metadata_snapshots{context_.step, catalogue_, groups_};
  SnapshotReceiver receiver{context_, streams_, groups_, links_};
  MemoryReplicas memory{context_, streams_, links_, memory_callbacks()};
  OversizedReplicas oversized{context_, streams_, groups_};
  ReplicatedDurability durability{context_, groups_};
};

}  // namespace rubus
