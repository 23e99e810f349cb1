// RaftLog: one member's entries, the memberships in them, and how far they are committed and
// applied. It sends every change to the store and hands committed entries to the application.
#pragma once

#include <string>

#include "engine/raft/log_tail.h"
#include "engine/raft/raft_context.h"

namespace rubus {

class RaftLog {
 public:
  RaftLog(RaftContext& context, GroupId group, LogId id)
      : context_(context), group_(group), id_(id) {}

  bool restore(std::uint64_t checkpoint, std::string_view state);
  bool restore(const StoredEntry& stored);
  void begin() { tail_.set_durable(last_index()); }

  void append(RaftEntry entry);
  // Appends a leader's entry, which its application has already applied. Without `is_cached`, a
  // follower that joins later gets it from the store. If `is_held`, its write waits for flush().
  void append_applied(RaftEntry entry, std::string_view text, bool is_cached, bool is_held);
  void flush() { context_.store->flush = context_.store->flush || durable() < last_index(); }
  void truncate(std::uint64_t after);
  void on(const EntriesDurable& durable);
  void commit_to(std::uint64_t index);
  ReadTicket read(std::uint64_t first, std::uint64_t last, bool is_vital);
  // Entries before `needed` may leave the cache.
  void trim_cache(std::uint64_t needed, bool keeps_unflushed);
  bool caches_unflushed() const {
    return durable() == last_index() || tail_.find(durable() + 1) != nullptr;
  }
  // Appends again what an earlier instance had in its cache, replacing entries that differ.
  void restore_unflushed(std::vector<RaftEntry> entries);
  void note_corrupt(std::uint64_t index) { corrupt_ = std::max(corrupt_, index); }

  void apply();
  // Returns false if apply() did not ask for these entries.
  bool apply(EntriesRead& read);
  void pause_applying();
  void apply_from(std::uint64_t index);
  void allow_applying(std::uint64_t entries) { applicable_ = entries; }
  std::uint64_t applicable() const { return applicable_; }

  void write_state(std::string& bytes, std::uint64_t index) const;
  void on_checkpoint(std::uint64_t index);
  void install(Snapshot snapshot);

  LogId id() const { return id_; }
  const LogTail& tail() const { return tail_; }
  std::uint64_t last_index() const { return tail_.last().index; }
  std::uint64_t durable() const { return tail_.durable(); }
  std::uint64_t committed() const { return committed_; }
  std::uint64_t applied() const { return applied_; }
  std::uint64_t corrupt() const { return corrupt_; }
  const Snapshot& checkpoint() const { return checkpoint_; }
  const MembershipLog& memberships() const { return memberships_; }
  const Membership& membership() const { return memberships_.in_force(); }
  bool is_changing_members() const { return memberships_.last_index() > committed_; }

 private:
  void write(const RaftEntry& entry, std::string_view text, bool is_urgent) const;
  bool add(RaftEntry entry);

  RaftContext& context_;
  const GroupId group_;
  const LogId id_;
  LogTail tail_;
  MembershipLog memberships_;
  Snapshot checkpoint_;
  std::uint64_t truncations_ = 0;          // DropSuffix::cuts
  std::uint64_t committed_ = 0;            // never falls, and never exceeds the last index
  std::uint64_t applied_ = 0;              // a leader applies entries before they are committed
  std::uint64_t corrupt_ = 0;              // the last committed entry that the store cannot read
  std::uint64_t applicable_ = UINT64_MAX;  // entries that the application still takes
  std::uint64_t tickets_ = 0;
  ReadTicket applying_;     // 0: no read for the application is under way
  bool is_paused_ = false;  // the application is returning to an older state
};

}  // namespace rubus
