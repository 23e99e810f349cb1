// Checkpoints shorten the log; whoever needs what they replaced gets the state itself, in pieces
// (thesis 5). What the pieces hold is between the applications.
#include <algorithm>
#include <utility>

#include "engine/raft/raft_group.h"

namespace rubus {

void RaftGroup::write_state(std::string& bytes, std::uint64_t index) const {
  PackWriter writer(bytes);
  writer.number(log_.term_at(index));
  rubus::write(writer, memberships_.at(index));
  writer.number(id_.value);  // an adopted log's id does not tell its group
}

// The entries between the last two checkpoints stay at hand for followers that are a little late.
void RaftGroup::on_checkpoint(std::uint64_t index) {
  ensure(index <= commit_ && index <= applied_, "a checkpoint holds what is certain");
  if (index <= checkpoint_.at.index) {
    return;
  }
  const std::uint64_t before =
      std::exchange(checkpoint_, Snapshot{log_.at(index), memberships_.at(index)}).at.index;
  if (before > log_.base().index) {
    log_.forget_until(before);
    memberships_.forget_until(before);
  }
}

// ---- the leader ---------------------------------------------------------------------------------

void RaftGroup::begin_snapshot(FollowerProgress& to) {
  if (checkpoint_.at.index < damaged_) {
    to.change(FollowerProgress::State::probing, to.next);
    to.is_asked = true;  // so that this is said again after a while
    to.sent = context_.now;
    context_.news.emplace_back(CheckpointNeeded{id_});
    return;
  }
  if (checkpoint_.at.index == 0) {
    return;  // nothing was ever shortened: the next answer finds the place
  }
  to.change(FollowerProgress::State::snapshot, to.next);
  to.snapshot = checkpoint_;
  report(RaftEventKind::snapshot_started, to.id).index = checkpoint_.at.index;
  to.offset = 0;
  to.is_asked = true;
  to.sent = context_.now;
  context_.news.emplace_back(SnapshotWanted{id_, to.id, to.snapshot.at, 0});
}

void RaftGroup::send_snapshot(MemberId to, LogPosition at, std::uint64_t offset, Slice bytes,
                              bool is_last) {
  FollowerProgress* const follower = find(to);
  if (follower == nullptr || follower->state != FollowerProgress::State::snapshot) {
    return;  // it no longer needs it
  }
  if (at != follower->snapshot.at && at == checkpoint_.at) {
    follower->snapshot = checkpoint_;  // the older one is gone
    follower->offset = 0;
  }
  if (at == follower->snapshot.at && offset == follower->offset) {
    follower->sent = context_.now;
    send(to, SnapshotPiece{follower->snapshot, offset, is_last, std::move(bytes)});
  }
}

void RaftGroup::on(MemberId from, const SnapshotReply& reply) {
  FollowerProgress* const follower = find(from);
  if (follower == nullptr || follower->state != FollowerProgress::State::snapshot ||
      follower->snapshot.at.index != reply.index || follower->offset == reply.offset) {
    return;
  }
  follower->heard = follower->sent = context_.now;
  follower->offset = reply.offset;
  context_.news.emplace_back(SnapshotWanted{id_, from, follower->snapshot.at, reply.offset});
}

// ---- the follower -------------------------------------------------------------------------------

void RaftGroup::on(MemberId from, SnapshotPiece& piece) {
  if (!follow(from) || !rubus::is_sound(piece.snapshot.membership) ||
      piece.snapshot.at.index > index_max || piece.snapshot.at.term > term_) {
    return;
  }
  const LogPosition at = piece.snapshot.at;
  if (at.index <= commit_) {
    matched_ = std::max(matched_, commit_);
    owes_answer_ = true;
    return;
  }
  if (incoming_.from != from || incoming_.snapshot.at != at) {
    incoming_ = {from, std::move(piece.snapshot), 0, false};
  }
  const bool has_to_wait =
      context_.space_left == SpaceLeft::none || (incoming_.has_messages && !can_store_messages());
  if (!has_to_wait && !incoming_.is_whole && piece.offset == incoming_.offset) {
    incoming_.offset += piece.bytes.size();
    incoming_.is_whole = piece.is_last;
    tell_leader();  // first: with that news the application forgets what others had begun to send
    context_.news.emplace_back(
        SnapshotArrived{id_, at, piece.offset, piece.is_last, std::move(piece.bytes)});
  }
  ask_for_next_piece();
}

void RaftGroup::ask_for_next_piece() {
  if (is_receiving_snapshot() && !context_.is_store_behind) {
    send(incoming_.from, SnapshotReply{incoming_.snapshot.at.index, incoming_.offset});
  }
}

bool RaftGroup::install_snapshot() {
  if (!incoming_.is_whole || incoming_.snapshot.at.index <= commit_) {
    return false;
  }
  checkpoint_ = std::exchange(incoming_, {}).snapshot;
  const LogPosition at = checkpoint_.at;
  if (!log_.has(at)) {
    // Only what nobody committed goes before the checkpoint is there: the rest was acknowledged.
    wish(DropSuffix{log_id_, at.index, ++cuts_});
    log_.restart(at);
    memberships_.restart(at.index, checkpoint_.membership);
  }
  commit_ = applied_ = at.index;
  report(RaftEventKind::snapshot_installed, leader_);
  applying_ = {};
  is_undone_ = false;
  matched_ = std::max(matched_, at.index);
  return true;
}

}  // namespace rubus
