// SnapshotReceiver: installs the snapshots that leaders send; see SnapshotDesk for their form.
//
// It writes messages as they come. They count with the checkpoint that follows the last one, and
// until then the old checkpoint holds. The index rows of a large snapshot go to the disk as well,
// under the keys that the old checkpoint does not use, and the old state leaves memory first
// (ADR 60).
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/jetstream/host/stream_host.h"
#include "engine/jetstream/replication/snapshot_head.h"
#include "engine/jetstream/replication/transfer_progress.h"
#include "engine/links/member_links.h"
#include "engine/raft/group_table.h"

namespace rubus {

class StreamTable;

class SnapshotReceiver {
 public:
  SnapshotReceiver(JetStreamContext& context, StreamTable& streams, GroupTable& groups,
                   MemberLinks& links)
      : context_(context), streams_(streams), groups_(groups), links_(links) {}

  // At start, what the group's checkpoint says of an interrupted transfer.
  void restore(LogId log, const TransferProgress& progress);
  void on(const StoreReady& ready) { is_store_damaged_ = !ready.damage.empty(); }
  void on(SnapshotArrived& arrived);
  void on(const BacklogChanged& changed);
  // The group has another leader, or is gone.
  void forget(GroupId group);
  // Call periodically. Frees the transfers that the log has overtaken.
  void sweep();

  // True while a transfer needs the group's old state to stay out of memory.
  bool is_staging(GroupId group) const;
  // The groups whose transfer ended early. Their state has to be rebuilt from their checkpoint.
  std::vector<GroupId> take_unloaded();

 private:
  struct Transfer {
    LogPosition at;
    std::uint64_t offset = 0;  // of the next piece
    SnapshotHeadReader head;
    std::vector<CheckpointPart> parts;  // without the staged ones
    std::uint64_t part_bytes = 0;
    std::optional<std::uint64_t> generation;  // set if it stages rows
    std::vector<DeferredPart> staged;
    SortedMap<std::uint64_t, std::uint16_t> row_counts;  // of staged pages that need them
    std::unique_ptr<StreamHost> stream;                  // once the head is complete
    std::uint64_t stream_bytes = 0;
    std::uint64_t known_until = 0;  // this server has the committed messages up to here
    std::uint64_t adopted = 0;      // the last message that it wrote
    std::uint64_t unsaved_gaps = 0;
  };

  std::uint64_t known_until(GroupId group) const;
  void begin(const SnapshotArrived& arrived, Transfer& transfer);
  bool take_head(GroupId group, Transfer& transfer, const Slice& bytes);
  void unload(GroupId group);
  void stage_rows(GroupId group, Transfer& transfer, std::vector<CheckpointPart>& parts);
  bool build(GroupId group, Transfer& transfer);
  void make_space(GroupId id, Transfer& transfer);
  void tell_known_messages(GroupId group, const Transfer& transfer);
  bool take_messages(GroupId group, Transfer& transfer, const Slice& bytes);
  bool saves_after_piece(GroupId id, const Transfer& transfer) const;
  void save_progress(GroupId id, Transfer& transfer);
  void install(GroupId group, Transfer& transfer);
  void charge_memory();

  JetStreamContext& context_;
  StreamTable& streams_;
  GroupTable& groups_;
  MemberLinks& links_;
  SortedMap<GroupId, Transfer> transfers_;
  SortedMap<GroupId, std::uint64_t> unloaded_;  // with their last committed sequence
  SortedMap<LogId, TransferProgress> saved_;
  bool is_store_damaged_ = false;
  MemoryCharge memory_{context_.step.memory, MemoryUse::queues};
};

}  // namespace rubus
