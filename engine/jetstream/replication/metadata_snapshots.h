// MetadataSnapshots: sends the saved catalogue to followers in pieces, and installs a received one.
#pragma once

#include <string>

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

 private:
  StepContext& step_;
  CatalogueKeeper& catalogue_;
  GroupTable& groups_;
  std::string received_;
};

}  // namespace rubus
