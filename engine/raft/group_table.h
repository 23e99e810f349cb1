// GroupTable: all groups of a node, as one thing that is stepped.
//
//   begin_step ─▶ frames, store events, wishes in any order ─▶ end_round (news, until there is
//   none)
//              ─▶ end_step ─▶ what each peer is to be sent
//
// It keeps deadlines, merges what goes to one peer, speaks for idle groups by a pulse, and lets
// only some of many orphaned groups campaign at once. Idle groups rest: nobody looks at them until
// somebody speaks of them, or one whom they rely on falls silent. What nobody takes to a peer
// before the next step is gone: groups live with lost letters.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "engine/base/block.h"
#include "engine/base/byte_queue.h"
#include "engine/base/sorted.h"
#include "engine/base/time.h"
#include "engine/raft/pulse_desk.h"
#include "engine/raft/raft_context.h"
#include "engine/raft/raft_frame.h"
#include "engine/raft/raft_group.h"

namespace rubus {

class GroupTable {
 public:
  // `seed` is another at each start of the process. `self` may be told later by name_self(), but
  // before any group begins: the store knows it.
  GroupTable(const RaftSettings& settings, BlockPool& blocks, MemberId self, std::uint64_t seed);

  void name_self(MemberId self) { context_.self = self; }
  MemberId self() const { return context_.self; }

  // ---- groups -----------------------------------------------------------------------------------
  // Then restore() or found(), as RaftGroup says. No other has this name or this log.
  RaftGroup& add(GroupId id, LogId log);
  void remove(GroupId id);
  // For questions only. Null: there is none.
  const RaftGroup* find(GroupId id) const;
  const RaftGroup* find_by_log(LogId log) const {
    const auto found = by_log_.find(log);
    return found == by_log_.end() ? nullptr : &found->second->group;
  }
  LogId log_of(GroupId id) const;  // 0: there is none
  // As the group says, which exists; a pulse says so for those that rest.
  Instant kept_up_at(GroupId id) const;
  // For everything else: what follows comes with end_round().
  RaftGroup* use(GroupId id);
  std::size_t size() const { return rows_.size(); }
  // All of them may say something afterwards.
  template <class Use>
  void for_each(const Use& use) {
    for (auto& [id, row] : rows_) {
      touch(*row);
      use(row->group);
    }
  }
  template <class Look>
  void for_each(const Look& look) const {
    for (const auto& [id, row] : rows_) {
      look(std::as_const(row->group));
    }
  }

  // ---- a step -----------------------------------------------------------------------------------
  void begin_step(Instant now, StoreWishes& store);
  // False: the peer talks nonsense. An empty frame stands for part of a large one (ADR 141).
  bool on_frame(MemberId from, const Slice& frame);
  // May be called at any time; the next step acts on it.
  void on_disconnected(MemberId peer) { disconnected_.insert(peer); }
  void on(const EntriesDurable& event);
  void on(const VoteDurable& event);
  void on(EntriesRead& event);
  void on(const SpaceChanged& event);
  void on(const StoreFailed& event);
  void set_without_space(SortedSet<MemberId> members) {
    context_.without_space = std::move(members);
  }
  void set_stopping_members(SortedSet<MemberId> members) {
    context_.stopping_members = std::move(members);
  }
  bool is_stopping(MemberId member) const { return context_.stopping_members.contains(member); }
  // How often this process did not run for an election timeout while it led a group.
  std::uint64_t pauses() const { return pauses_; }
  // Since when this step's input may have waited: now, unless the process has just been paused.
  Instant unread_since(Instant now) const {
    return now < resumed_at_ + seconds(1) ? paused_at_ : now;
  }
  bool lacks_space(MemberId member) const { return context_.without_space.contains(member); }
  void set_store_behind(bool is_behind) { context_.is_store_behind = is_behind; }
  void set_memory_short(bool is_short) { context_.is_memory_short = is_short; }
  // Markers are cleared for good, so that a clean restart leaves no member stale.
  void shut_down();
  void set_loss_entry(std::string bytes) { context_.loss_entry = std::move(bytes); }
  std::uint64_t declared_losses() const { return context_.declared_losses; }
  // Adds what the groups must keep while the store is closed. The table that follows takes it back.
  void keep_held(std::vector<HeldEntries>& kept) const;
  void restore_held(std::vector<HeldEntries> kept);
  // What groups have to say to the application since the last round.
  std::vector<RaftNews> end_round();
  void end_step();
  Instant wake_at() const;

  // Events that are not taken are dropped when the next step begins.
  std::vector<RaftEvent> take_events() { return std::exchange(context_.events, {}); }
  std::vector<MemberId> peers_to_write() const;
  // Who asked for votes in a group that this node leads, and is no member of it any more.
  std::vector<std::pair<MemberId, GroupId>> take_strangers() {
    return std::exchange(strangers_, {});
  }
  void write(MemberId peer, ByteQueue& queue);

  template <class V>
  void visit(V& v) const {
    v("groups", rows_.size());
    for (const auto& [id, row] : rows_) {
      row->group.visit(v);
    }
  }

 private:
  struct Row {
    Row(RaftContext& context, GroupId id, LogId log) : group(context, id, log) {}
    RaftGroup group;
    Instant wakes_at = Instant::never();  // as in deadlines_
    bool is_touched = false;
    bool is_electing = false;  // counted in elections_
    bool has_claimed = false;  // towards somebody
    bool rests = false;        // has no deadline; what pulses said since is told when it is touched
  };

  // The reply to a pulse that came with entries waits briefly for their acknowledgement. ADR 156.
  struct HeldReply {
    MemberId peer;
    PulseReply reply;
    Instant until = Instant::never();  // never: nothing is held
  };

  Row* find_row(GroupId id) const;
  void touch(Row& row);
  Row* row_of(LogId log);
  void tell_disconnected(MemberId peer);
  void look_at_clock();
  bool defers_timeouts();
  void hear(Row& row);
  bool let_rest(Row& row);
  void watch_silence();
  void wake_all();
  void finish(Row& row);
  void claim(Row& row);
  void collect_letters();
  void reply_to_pulse(MemberId peer, const PulseReply& reply);

  RaftContext context_;
  PulseDesk pulses_;
  SortedMap<GroupId, std::unique_ptr<Row>> rows_;
  mutable Row* recent_ = nullptr;  // of rows_: entries come in runs
  SortedMap<LogId, Row*> by_log_;
  std::vector<GroupId> touched_;
  SortedSet<std::pair<Instant, GroupId>> deadlines_;
  SortedSet<GroupId> unsaid_;  // changed since the last pulse
  // On whom groups that rest rely: those who lead them, and those who follow them.
  SortedSet<MemberId> leaders_;
  SortedSet<MemberId> followers_;
  Instant silence_at_ = Instant::never();  // when the first of them may have been silent too long
  SortedMap<MemberId, std::vector<RaftFrame>> outbox_;
  std::vector<std::pair<MemberId, GroupId>> strangers_;
  SortedSet<MemberId> disconnected_;
  MemberId flushing_for_;  // the last peer whose entries ask for a flush in this step
  HeldReply held_;
  Instant pulse_at_;  // at the latest
  std::uint64_t pauses_ = 0;
  Instant paused_at_;  // of the last pause, also without a leadership
  Instant resumed_at_;
  Instant timeouts_deferred_until_;  // zero: they are not deferred
  Instant campaigns_since_;
  std::size_t campaigns_ = 0;
  std::size_t elections_ = 0;  // candidates, and leaders that have not yet committed in their term
};

}  // namespace rubus
