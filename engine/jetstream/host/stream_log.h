// StreamLog: the log of one stream, either local to a standalone server or kept by a Raft group.
//
// A local log behaves like a group of one that always leads, and commits an entry when it is on the
// disk. Callers ask the named questions below, never which kind it is. See ADR 76.
// Invariants: indexes rise, without gaps in a local log; durable() <= last().
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>

#include "engine/base/ensure.h"
#include "engine/base/packed.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/meta/shared_log.h"
#include "engine/raft/group_table.h"
#include "engine/seam/store.h"
#include "engine/step_context.h"
#include "engine/stream/entry_kind.h"

namespace rubus {

class StreamLog {
 public:
  StreamLog(JetStreamContext& context, LogId id, StorageKind storage)
      : context_(context),
        group_(context.groups == nullptr ? nullptr : context.groups->find_by_log(id)),
        id_(id),
        is_in_memory_(group_ == nullptr ? storage == StorageKind::memory
                                        : is_replicated_memory_log(id)) {
    ensure(id.value != 0, "a log has a name");
    ensure(!is_shared(id) || group_ != nullptr, "a shared log has a group, which outlives this");
  }

  LogId id() const { return id_; }
  std::uint64_t last() const { return last_; }
  std::uint64_t durable() const { return durable_; }
  bool is_settled() const { return durable_ == last_; }
  // True if no entry written so far can be truncated.
  bool is_final() const { return group_ == nullptr || is_settled(); }
  // Whether what was written leaves with the next flush.
  bool is_hurried() const { return urgent_ == last_ || is_settled(); }
  // Of all entries since the start of the process.
  std::uint64_t written_bytes() const { return written_bytes_; }

  bool is_in_memory() const { return is_in_memory_; }
  // True if another server may take over, now or after scaling. The log then records every consumer
  // and retains applied entries, and requests have to follow the leader.
  bool may_fail_over() const { return group_ != nullptr; }
  // Only for code that runs in a cluster.
  const RaftGroup& group() const {
    ensure(group_ != nullptr, "every stream of a cluster has a Raft group");
    return *group_;
  }

  // ---- leadership and members -------------------------------------------------------------------
  GroupId group_id() const { return group_ == nullptr ? GroupId() : group_->id(); }
  std::uint64_t term() const { return group_ == nullptr ? 0 : group_->term(); }  // 0: no election
  std::size_t voters() const { return group_ == nullptr ? 1 : group_->membership().voters.size(); }
  // Also during a leadership transfer, unlike may_append().
  bool is_leader() const { return group_ == nullptr || group_->role() == RaftRole::leader; }
  bool may_append() const { return group_ == nullptr || group_->is_leading(); }
  bool has_leader() const { return group_ == nullptr || group_->leader() != MemberId(); }
  bool has_followers() const { return group_ != nullptr && !group_->followers().empty(); }
  bool is_receiving_snapshot() const {
    return group_ != nullptr && group_->is_receiving_snapshot();
  }
  // True if the other members commit entries that this server's disk does not have yet.
  bool trails_quorum() const { return group_ != nullptr && group_->trails_quorum(); }
  // True if a majority has answered this leader within the election timeout.
  bool hears_quorum() const {
    const auto is_heard = [this](const FollowerProgress& each) {
      return group_->membership().is_voter(each.id) && group_->is_there(each);
    };
    return !has_followers() || 2 * (1 + std::ranges::count_if(group_->followers(), is_heard)) >
                                   static_cast<std::int64_t>(voters());
  }
  // True if this replica has applied what was committed at `time`, or needs no other to commit.
  bool is_current_at(Instant time) const {
    if (group_ == nullptr || is_leader()) {
      return !has_followers() || (context_.step.now >= time && hears_quorum());
    }
    return context_.groups->kept_up_at(group_->id()) >= time &&
           group_->applied() >= group_->commit();
  }
  // Starts a ReadIndex round. Requires has_followers().
  void confirm_leadership(ReadTicket ticket) { use_group().read(ticket); }
  // Asks for a leadership transfer at the end of the round. False if no member can take over.
  bool request_transfer() const {
    if (group_ == nullptr || !is_leader() || !group_->has_heir({})) {
      return false;
    }
    context_.wanted_leader_transfers.insert(group_->id());
    return true;
  }
  // Asks the other members for a corrupt message. Requires voters() > 1.
  void request_repair(std::uint64_t sequence) const {
    context_.wanted_repairs.emplace(group().id(), sequence);
  }

  // ---- capacity of the servers that hold the log ------------------------------------------------
  // More than the disks of the others take in time is refused.
  bool has_room() const { return group_ == nullptr || group_->may_propose(); }
  bool is_out_of_space() const {
    return !is_in_memory_ && (group_ == nullptr ? context_.is_disk_full : !group_->has_space());
  }
  // True if a full disk may also hold up the entries that are already written.
  bool may_stall_for_space() const { return group_ != nullptr && is_out_of_space(); }
  bool admits(const MemoryClaim& claim) const { return context_.growth.admits(group_, claim); }
  // As of the last census.
  StreamMemory held() const { return context_.growth.counted(id_); }
  // For what makes the stream's consumers, as one user, larger.
  bool admits_consumer_state(std::uint64_t bytes = 0) const {
    return admits({Demand::consumer, held().consumers, bytes});
  }
  void charge(std::uint64_t bytes) const { context_.growth.charge(group_, bytes); }
  void charge_followers(std::uint64_t bytes) const {
    context_.growth.charge_followers(group_, bytes);
  }
  void charge_consumer(std::uint64_t bytes) const {
    context_.growth.charge_consumer(group_, bytes);
  }

  // ---- entries ----------------------------------------------------------------------------------
  // `write(text)` says what the entry is made of, `body` what follows it.
  template <class Write>
  std::uint64_t append(std::uint64_t sequence, Slice body, bool is_urgent, const Write& write) {
    if (group_ != nullptr) {
      return propose(sequence, std::move(body), is_urgent, write);
    }
    std::string& text = context_.step.store->text;
    const std::size_t begin = text.size();
    write(text);
    auto& entry = std::get<AppendEntry>(
        context_.step.store->list.emplace_back(std::in_place_type<AppendEntry>));
    entry.log = id_;
    entry.index = ++last_;
    entry.term = 1;
    entry.sequence = sequence;
    entry.text_at = static_cast<std::uint32_t>(begin);
    entry.text_size = static_cast<std::uint32_t>(text.size() - begin);
    entry.body = std::move(body);
    entry.is_urgent = is_urgent;
    urgent_ = is_urgent ? last_ : urgent_;
    written_bytes_ += entry.text_size + entry.body.size();
    return last_;
  }
  // An entry without a message: its kind, then what `write(PackWriter&)` says.
  template <class Write>
  std::uint64_t append(EntryKind kind, bool is_urgent, const Write& write) {
    const std::uint64_t index = append(0, {}, is_urgent, [&](std::string& text) {
      PackWriter writer(text);
      writer.byte(static_cast<std::uint8_t>(kind));
      write(writer);
    });
    if (kind == EntryKind::stream_config) {
      std::string().swap(text_);  // or every stream would keep another copy of its configuration
    }
    return index;
  }

  // The checkpoint holds the state as of last(), and is_final() is true.
  void save(SaveCheckpoint checkpoint) {
    if (group_ != nullptr) {
      group_->write_state(checkpoint.parts.emplace_back(CheckpointPart{raft_state_key, {}}).bytes,
                          last_);
    }
    context_.step.store->list.emplace_back(std::move(checkpoint));
    if (group_ != nullptr) {
      use_group().on_checkpoint(last_);
    }
  }

  void on_durable(std::uint64_t index) {
    // A group has entries of its own, of which a stream knows nothing.
    ensure(index <= last_ || group_ != nullptr, "only what was written becomes durable");
    durable_ = std::max(durable_, std::min(index, last_));
  }
  // Found on the disk, or committed by others. False: this cannot follow.
  bool take(std::uint64_t index) {
    if (group_ == nullptr ? index != last_ + 1 : index <= last_) {
      return false;
    }
    restore(index);
    return true;
  }
  void restore(std::uint64_t index) { last_ = durable_ = index; }

 private:
  template <class Write>
  [[gnu::noinline]] std::uint64_t propose(std::uint64_t sequence, Slice body, bool is_urgent,
                                          const Write& write) {
    // Followers acknowledge after a flush. Lazy entries must not fill the replication window
    // (RaftSettings::in_flight_messages_max), or an urgent one would wait behind them.
    constexpr std::uint64_t lazy_entries_max = 48;
    is_urgent = is_urgent || last_ - std::max(urgent_, durable_) >= lazy_entries_max;
    text_.clear();
    write(text_);
    written_bytes_ += text_.size() + body.size();
    last_ = use_group().propose(text_, std::move(body), sequence, is_urgent);
    urgent_ = is_urgent ? last_ : urgent_;
    return last_;
  }
  RaftGroup& use_group() { return *context_.groups->use(group().id()); }

  JetStreamContext& context_;
  const RaftGroup* const group_;  // null: a local log
  const LogId id_;
  const bool is_in_memory_;
  std::uint64_t last_ = 0;
  std::uint64_t durable_ = 0;
  std::uint64_t urgent_ = 0;  // the last entry that somebody waits for
  std::uint64_t written_bytes_ = 0;
  std::string text_;  // reused
};

}  // namespace rubus
