// QuorumRecovery: plans the writes that make one member's store a cluster of its own.
//
// Every Raft log gets a membership entry with this member alone, so all that it holds commits at
// the next start. Deletions that may not have been committed are removed first. See ADRs 31 and 59.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "engine/meta/catalogue.h"
#include "io/disk/stored_logs.h"
#include "io/repair/store_writer.h"
#include "io/repair/stream_tail.h"

namespace rubus::io {

class QuorumRecovery {
 public:
  enum class UnconfirmedDeletions : std::uint8_t { undo, apply };

  // Reads the store and changes nothing. `has_lost_end`: see accept_lost_end().
  QuorumRecovery(BlockPool& blocks, StoredLogs& store, WallTime now, UnconfirmedDeletions deletions,
                 bool has_lost_end = false);

  const std::string& error() const { return error_; }  // why the store cannot be recovered
  const std::string& report() const { return report_; }
  // Changes the store. Returns the error, if any.
  std::string write(const BlockingDisk& disk) const;

 private:
  struct Replica {
    LogId log;
    std::uint64_t term = 0;
    std::uint64_t last_index = 0;
    bool is_complete = true;
    StreamTail tail = {};
  };

  void read(const LogFound& found);
  void read(const EntriesFound& found);
  void replay_metadata();
  bool is_unconfirmed_deletion(std::uint64_t index, const CatalogueCommand& command) const;
  void plan(StoredLogs& store, WallTime now);
  std::string plan_stream(StoredLogs& store, GroupId group, const CatalogueStream& stream);
  std::string describe_messages(const Log& log, const Replica& replica) const;
  void assign(GroupId group, const CatalogueStream& stream, const Replica& replica);
  std::string undo_deletions(Replica& replica);
  void make_only_voter(Replica& replica);
  void append(Replica& replica, const std::string& bytes);

  BlockPool& blocks_;
  const UnconfirmedDeletions deletions_;
  const bool has_lost_end_;
  MemberId self_;
  std::uint64_t cluster_id_ = 0;
  std::uint64_t origin_term_ = 1;  // see ClusterIdentity
  Catalogue catalogue_;
  std::map<LogId, GroupId> groups_;
  std::map<GroupId, Replica> replicas_;
  std::vector<StoredEntry> metadata_entries_;
  SortedSet<GroupId> undeleted_;
  std::vector<std::vector<StoreWish>> rewrites_;  // each is atomic; they precede writes_
  std::vector<StoreWish> writes_;
  std::string report_;
  std::string error_;
};

}  // namespace rubus::io
