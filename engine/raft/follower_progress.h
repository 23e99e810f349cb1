// FollowerProgress: what a leader knows of one other member's log, and how it speaks to it.
//
//   probing ──reply──▶ streaming        probing: one message at a time, until the logs meet
//      ▲  ▲                │            streaming: the next follows before the last is answered
//      │  └──refused───────┘            snapshot: what it needs next is in no log any more
//   snapshot ◀── too far behind
//
// In each of them the entries may have to come from the disk first (`reading`).
// Invariant: match < next.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "engine/base/time.h"
#include "engine/raft/raft_context.h"
#include "engine/raft/raft_message.h"
#include "engine/raft/raft_types.h"
#include "engine/seam/store.h"

namespace rubus {

class FollowerProgress {
 public:
  enum class State : std::uint8_t { probing, streaming, snapshot };

  FollowerProgress(MemberId member, std::uint64_t last, Instant now)
      : id(member), next(last + 1), heard(now), round_end(last), round_began(now) {}

  bool may_send(const RaftSettings& settings) const {
    if (reading.value != 0 || state == State::snapshot) {
      return false;
    }
    return state == State::probing ? !is_asked
                                   : in_flight_.size() < settings.in_flight_messages_max &&
                                         in_flight_bytes_ < settings.in_flight_bytes_max;
  }
  // Something was said that needs an answer, or a damaged log may be whole again.
  bool is_waiting() const { return is_asked || !in_flight_.empty() || !is_counted; }
  Instant heard_at(const RaftContext& context) const {
    return std::max(heard, context.answered(id));
  }
  bool is_reachable(const RaftContext& context) const {
    return heard_at(context) + context.settings.election_timeout > context.now;
  }
  bool is_window_half_full(const RaftSettings& settings) const {
    return in_flight_.size() >= settings.in_flight_messages_max / 2 ||
           in_flight_bytes_ >= settings.message_bytes_max;
  }
  // It has been sent all that is committed, and lags only by a recent or lazy flush.
  bool keeps_up(std::uint64_t commit, const RaftContext& context) const {
    return state == State::streaming && next > commit &&
           context.now < awaited_since_ + context.settings.election_timeout;
  }

  void note_sent(std::uint64_t last, std::uint64_t bytes, Instant now) {
    sent = now;
    if (state == State::streaming) {
      awaited_since_ = in_flight_.empty() ? now : awaited_since_;
      in_flight_.push_back({last, bytes});
      in_flight_bytes_ += bytes;
      next = last + 1;
    } else {
      is_asked = true;
    }
  }
  void note_size(std::uint64_t bytes, const RaftContext& context) {
    pulse_after_bulk = bytes >= bulk_frame_bytes ? context.last_pulse + 1 : 0;
  }
  // On a slow link, repeating a large frame before it has arrived would only lengthen the queue.
  bool may_be_in_transit(const RaftContext& context) const {
    return pulse_after_bulk != 0 && !context.has_answered_pulse(id, pulse_after_bulk);
  }
  void note_match(std::uint64_t index, Instant now) {
    awaited_since_ = index > match ? now : awaited_since_;
    match = std::max(match, index);
    next = std::max(next, match + 1);
    auto open = in_flight_.begin();
    for (; open != in_flight_.end() && open->last <= match; ++open) {
      in_flight_bytes_ -= open->bytes;
    }
    in_flight_.erase(in_flight_.begin(), open);
  }
  // Held messages no longer count against the window, but their bytes do until they are durable.
  void note_held(std::uint64_t index) {
    constexpr std::uint64_t merged_bytes_max = 64U << 10U;
    held = std::max(held, index);
    std::size_t kept = 0;
    for (const Sent each : in_flight_) {
      if (kept > 0 && each.last <= held && in_flight_[kept - 1].bytes < merged_bytes_max) {
        in_flight_[kept - 1] = {each.last, in_flight_[kept - 1].bytes + each.bytes};
      } else {
        in_flight_[kept++] = each;
      }
    }
    in_flight_.resize(kept);
  }
  // A learner has caught up when the entries of one round took no longer than an election (4.2.1).
  // Under steady writes a slow disk never manages that, so later rounds may take longer.
  void end_round(std::uint64_t last, const RaftContext& context) {
    constexpr std::uint32_t strict_rounds = 10;
    const Duration limit = context.settings.election_timeout * (++rounds_ > strict_rounds ? 8 : 1);
    // In an idle group the next round is empty, and no reply would ever end it.
    has_caught_up = match == last || context.now <= round_began + limit;
    round_end = last;
    round_began = context.now;
  }
  // A voter that cannot vote yet would leave the others without a quorum if the leader failed.
  bool is_ready_to_vote() const { return has_caught_up && is_counted; }
  // A learner that had caught up has to do so again.
  void lose_match(std::uint64_t last, Instant now) {
    match = 0;
    has_caught_up = false;
    rounds_ = 0;
    round_end = last;
    round_began = now;
  }
  void change(State to, std::uint64_t next_index) {
    state = to;
    held = pulse_after_bulk = 0;
    next = std::max(match + 1, next_index);
    is_asked = false;
    reading = {};
    in_flight_.clear();
    in_flight_bytes_ = 0;
  }

  MemberId id;
  State state = State::probing;
  bool is_asked = false;    // while probing, or for a piece of a snapshot
  bool is_counted = true;   // false: its log is damaged
  std::uint64_t match = 0;  // up to here its log is ours, and durable
  std::uint64_t held = 0;   // the same, but perhaps only in its memory
  std::uint64_t next;       // to be sent
  std::uint64_t round = 0;  // newest Beat that it answered
  ReadTicket reading;       // 0: nothing is being read for it
  Instant heard;
  Instant sent;
  std::uint64_t pulse_after_bulk = 0;  // the pulse that follows the last frame, if that was large
  // The end of the last window that a rejection ended. Its late rejections would each repeat a
  // whole window, so those up to here are ignored until the next retry.
  std::uint64_t abandoned_until = 0;

  std::uint64_t lazy_until = 0;  // the last urgent message that it was sent as a lazy one
  bool needs_hurry = false;      // nothing urgent has followed that message
  Instant overdue_at;            // when it last delayed a commit

  Snapshot snapshot;  // while in that state
  std::uint64_t offset = 0;

  bool has_caught_up = false;
  std::uint64_t round_end;
  Instant round_began;

 private:
  struct Sent {
    std::uint64_t last = 0;
    std::uint64_t bytes = 0;
  };
  std::vector<Sent> in_flight_;
  std::uint64_t in_flight_bytes_ = 0;
  Instant awaited_since_;  // when it fell behind, or last advanced
  std::uint32_t rounds_ = 0;
};

}  // namespace rubus
