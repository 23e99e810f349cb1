// StreamTail: the entries of a replica after its checkpoint. A store does not record how many of
// them were committed, so a deletion among them may never have taken effect. See ADR 59.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/sequence_set.h"
#include "io/repair/offline_stream.h"

namespace rubus::io {

class StoredLogs;

class StreamTail {
 public:
  // Replaces the entries after index `after`.
  struct Rewrite {
    std::uint64_t after = 0;
    std::vector<StoredEntry> entries;
    std::uint64_t kept_messages = 0;
    std::vector<std::string> kept_consumers;
    // False: with the kept messages, the stream would lose others or a later change.
    bool is_harmless = true;
  };

  void add(const LogFound& found);
  void add(const StoredEntry& entry) { entries_.push_back(entry); }
  // Whether a snapshot may have removed or replaced messages before it was installed.
  bool has_received_snapshot() const { return has_received_snapshot_; }
  // Removes the entries from the first one whose message a snapshot has replaced, which proves that
  // it was never committed. Returns its index, or 0.
  std::uint64_t remove_replaced_entries(StoredLogs& store, LogId log);

  // The newest one. A leader logs a configuration only after the meta group has committed it.
  std::optional<StreamConfig> config() const;
  // No value: every deletion of messages is known to be committed.
  std::optional<Rewrite> without_unconfirmed_deletions(BlockPool& blocks) const;
  // Rollup messages that may not have been committed. They are kept, so their removals apply.
  std::uint64_t unconfirmed_rollups() const;
  // The stream after all entries. Null: the checkpoint or an entry is unreadable.
  std::unique_ptr<OfflineStream> replay(BlockPool& blocks) const;

 private:
  // What the entries leave if all of them apply.
  struct Logged {
    std::uint64_t first_deletion = 0;  // index of the first one to undo
    SequenceSet messages;
    std::uint64_t end = 0;
    std::size_t trims = 0;
  };
  class Deletions;

  // No value: there is nothing to undo.
  std::optional<Logged> replay_as_logged(BlockPool& blocks, const Deletions& deletions) const;
  std::optional<StreamIdentity> first_identity() const;
  std::unique_ptr<OfflineStream> open(BlockPool& blocks) const;
  std::uint64_t known_commit() const;

  std::vector<CheckpointPart> parts_;
  std::vector<StoredEntry> entries_;
  bool has_received_snapshot_ = false;
};

}  // namespace rubus::io
