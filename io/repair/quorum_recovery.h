// QuorumRecovery: plans the writes that make one member's store a cluster of its own.
//
// Every Raft log gets a membership entry with this member alone, so all that it holds commits at
// the next start. Source: engine/decisions/0031-recovery-from-a-lost-quorum.md.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "engine/meta/catalogue.h"
#include "io/disk/stored_logs.h"

namespace rubus::io {

class QuorumRecovery {
 public:
  // Reads the store and changes nothing.
  QuorumRecovery(BlockPool& blocks, StoredLogs& store, WallTime now);

  const std::string& error() const { return error_; }  // why the store cannot be recovered
  const std::string& report() const { return report_; }
  const std::vector<StoreWish>& writes() const { return writes_; }

 private:
  struct Replica {
    LogId log;
    std::uint64_t term = 0;
    std::uint64_t last_index = 0;
    bool is_complete = true;
  };

  void read(const LogFound& found);
  void read(const EntriesFound& found);
  void plan(StoredLogs& store, WallTime now);
  std::string plan_stream(StoredLogs& store, GroupId group, const CatalogueStream& stream);
  void make_only_voter(Replica& replica);
  void append(Replica& replica, const std::string& bytes);

  BlockPool& blocks_;
  MemberId self_;
  std::uint64_t cluster_id_ = 0;
  Catalogue catalogue_;
  std::map<LogId, GroupId> groups_;
  std::map<GroupId, Replica> replicas_;
  std::vector<StoreWish> writes_;
  std::string report_;
  std::string error_;
};

}  // namespace rubus::io
