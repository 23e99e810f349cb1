// HoldMarker: the durable note that this member may have reported entries which are only in its
// memory (engine/decisions/0075-replicated-durability.md). RaftState saves it with the vote.
//
//   off ─▶ setting ─▶ on ─▶ clearing ─▶ off        Only one change is on its way to the disk.
#pragma once

#include "engine/raft/raft_context.h"

namespace rubus {

class HoldMarker {
 public:
  void restore(bool is_marked) {
    state_ = is_marked ? State::on : State::off;
    is_stale_ = is_marked;
  }
  void mark_intact() { is_stale_ = false; }
  // A message is to be held. The marker stays until none has come for a while.
  void use(Instant now) { needed_until_ = now + seconds(5); }
  void release() { needed_until_ = Instant(); }
  // Returns true if is_set() has changed and must be saved.
  bool update(const RaftContext& context, bool is_whole);
  void on_saved(bool is_marked);

  bool is_set() const { return state_ == State::setting || state_ == State::on; }
  bool is_off() const { return state_ == State::off; }
  bool allows_holding() const { return state_ == State::on && !is_stale_; }
  bool is_stale() const { return is_stale_; }
  Instant due_at() const { return allows_holding() ? needed_until_ : Instant::never(); }

 private:
  enum class State : std::uint8_t { off, setting, on, clearing };

  State state_ = State::off;
  // True from a start with the marker until this member has again whatever it may have reported.
  // The marker then stays, and this member's vote does not vouch for entries committed from memory.
  bool is_stale_ = false;
  Instant needed_until_;
};

}  // namespace rubus
