// MetadataSnapshots: sends the saved catalogue to followers in pieces, and installs a received one.
#pragma once

#include <cstdint>
#include <utility>

#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/raft/group_table.h"

namespace rubus {

class MetadataSnapshots {
 public:
  MetadataSnapshots(StepContext& step, CatalogueKeeper& catalogue, GroupTable& groups)
      : step_(step), catalogue_(catalogue), groups_(groups) {}

  void send(const SnapshotWanted& wanted);
  // Returns true when the transfer has ended.
  bool receive(const SnapshotArrived& arrived);
  // Call periodically. Frees a transfer that the log has overtaken.
  void sweep();
  // True while a newer checkpoint would restart a transfer, or drop the entries that follow it.
  bool needs_checkpoint() const;

 private:
  struct Transfer {
    std::pair<std::uint64_t, std::uint64_t> confirmed;  // the highest index and offset
    Instant began;
    Instant expires;
  };

  void note_progress(const SnapshotWanted& wanted);
  void discard();

  StepContext& step_;
  CatalogueKeeper& catalogue_;
  GroupTable& groups_;
  SortedMap<MemberId, Transfer> sent_;  // the last one to each follower
  CatalogueDecoder decoder_;
  std::uint64_t index_ = 0;  // of the snapshot that is arriving
  MemoryCharge memory_{step_.memory, MemoryUse::queues};
};

}  // namespace rubus
