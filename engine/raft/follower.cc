#include "engine/raft/follower.h"

#include "engine/raft/own_entry.h"

namespace rubus {

namespace {

// Not 0 for any message.
std::uint64_t size_if_message(const RaftEntry& entry) {
  return entry.sequence == 0 ? 0 : std::max<std::uint64_t>(entry.size(), 1);
}

}  // namespace

void Follower::follow(MemberId leader) {
  leader_ = leader;
  matched_ = acknowledged_ = reported_held_ = 0;
  state_.marker.release();
  owes_reply_ = false;
  catch_up_end_.reset();
  incoming_ = {};  // the application discards its pieces when it hears of another leader
  repair_.restart();
}

bool Follower::contradicts_commit(LogPosition at) const {
  const LogPosition base = log_.tail().base();
  return at.index <= log_.committed() &&
         (at.index < base.index ? at.term > base.term : !log_.tail().has(at));
}

// Logs that share an entry share all earlier ones, so one comparison is enough.
bool Follower::contradicts_commit(const RaftBody& body) const {
  if (const auto* const piece = std::get_if<SnapshotPiece>(&body)) {
    return contradicts_commit(piece->snapshot.at);
  }
  const auto* const request = std::get_if<AppendRequest>(&body);
  if (request == nullptr || request->before.index > log_.committed()) {
    return false;
  }
  const auto known =
      std::min<std::uint64_t>(log_.committed() - request->before.index, request->entries.size());
  return contradicts_commit(known == 0 ? request->before : request->entries[known - 1].at);
}

void Follower::on(AppendRequest& request) {
  if (!is_valid(request)) {
    return;
  }
  std::vector<RaftEntry>& entries = request.entries;
  LogPosition before = request.before;
  // The committed entries match, as contradicts_commit() has checked.
  if (before.index < log_.committed()) {
    const auto known = std::min<std::uint64_t>(log_.committed() - before.index, entries.size());
    entries.erase(entries.begin(), entries.begin() + static_cast<std::ptrdiff_t>(known));
    before = log_.tail().at(log_.committed());
  }
  if (!entries.empty() && entries.front().at.term < before.term) {
    return;  // contradicts what is committed
  }
  if (!log_.tail().has(before)) {
    const LogPosition hint = log_.tail().last_at_most(before.index, before.term);
    state_.send(leader_, AppendReply{before.index, true, hint, state_.is_whole()});
    note_gap(request.commit);
    return;
  }
  if (!request.wants_held) {
    state_.marker.release();
  } else if (std::ranges::any_of(entries, &RaftEntry::sequence)) {
    state_.marker.use(state_.context.now);
  }
  // If nothing fits, there is no reply: it would make the leader send the same entries at once.
  const std::size_t storable = count_storable(request);
  if (storable > 0 || entries.empty()) {
    entries.resize(storable);
    append(entries);
  }
  if (storable == 0) {
    log_.flush();  // an empty append asks for it, and a refused one needs the memory
  }
  matched_ = std::max(matched_, before.index + storable);
  learn_commit(request.commit);
}

bool Follower::is_valid(const AppendRequest& request) const {
  LogPosition previous = request.before;
  if (previous.index > index_max - request.entries.size()) {
    return false;
  }
  for (const RaftEntry& entry : request.entries) {
    if (entry.at.index != previous.index + 1 || entry.at.term < previous.term ||
        entry.at.term > state_.term() || (entry.is_own() && !read_own_entry(entry).has_value())) {
      return false;
    }
    previous = entry.at;
  }
  return true;
}

std::size_t Follower::count_storable(const AppendRequest& request) const {
  // A follower with a slow disk must not buffer a full window for each of many groups. A trickle
  // still gets through.
  const std::uint64_t unflushed = log_.last_index() - log_.durable();
  const auto is_large = [](const RaftEntry& entry) { return entry.size() > 4096; };
  if (state_.context.is_memory_short && unflushed > 0 &&
      (unflushed > 64 || request.entries.size() > 16 ||
       std::ranges::any_of(request.entries, is_large))) {
    return 0;
  }
  if (state_.can_store_messages()) {
    return request.entries.size();
  }
  // A full follower stops at the first message, unless the group cannot commit without it. Then the
  // leader admits no more messages, and a purge may be waiting after the uncommitted ones.
  const bool is_needed = request.commit <= log_.last_index() && !state_.has_quorum_with_space();
  const std::uint64_t spare = is_needed ? state_.context.spare_bytes : 0;
  std::uint64_t bytes = 0;
  std::size_t count = 0;
  for (const RaftEntry& entry : request.entries) {
    if (!log_.tail().has(entry.at)) {
      bytes += size_if_message(entry);
      if (state_.context.space_left == SpaceLeft::none || bytes > spare) {
        break;
      }
    }
    ++count;
  }
  return count;
}

// The first entry follows one that both logs have.
void Follower::append(std::vector<RaftEntry>& entries) {
  const auto fresh = std::ranges::find_if(
      entries, [this](const RaftEntry& entry) { return !log_.tail().has(entry.at); });
  if (fresh == entries.end()) {
    owes_reply_ = true;
    return;
  }
  if (fresh->at.index <= log_.last_index()) {
    log_.truncate(fresh->at.index - 1);
    matched_ = std::min(matched_, log_.last_index());
  }
  std::uint64_t& spare = state_.context.spare_bytes;
  std::for_each(fresh, entries.end(), [&](RaftEntry& entry) {
    spare -= state_.can_store_messages() ? 0 : std::min(spare, size_if_message(entry));
    log_.append(std::move(entry));
  });
}

void Follower::on(const Beat& beat) {
  learn_commit(beat.commit);
  const bool is_behind = beat.commit > matched_;
  if (beat.round != 0 || is_behind) {
    state_.send(leader_, BeatReply{beat.round, is_behind});
  }
}

void Follower::learn_commit(std::uint64_t index) {
  log_.commit_to(std::min(index, matched_));
  leader_commit_ = index;
  told_at_ = state_.context.now;
  catch_up_end_ = catch_up_end_.value_or(index);
}

void Follower::note_gap(std::uint64_t commit) {
  leader_commit_ = std::max(leader_commit_, commit);
  catch_up_end_ = std::max(catch_up_end_.value_or(0), leader_commit_);
}

void Follower::acknowledge() {
  const std::uint64_t durable = std::min(matched_, log_.durable());
  owes_reply_ = repair_.finish(durable) || owes_reply_;
  state_.update_marker();
  const std::uint64_t held = state_.may_report_held() ? matched_ : 0;
  if (leader_.value != 0 && state_.is_vote_durable() &&
      (owes_reply_ || durable > acknowledged_ || held > reported_held_)) {
    owes_reply_ = false;
    acknowledged_ = durable;
    reported_held_ = held;
    state_.send(leader_, AppendReply{durable, false, {}, state_.is_whole(), held});
  }
}

std::optional<SnapshotArrived> Follower::on(SnapshotPiece& piece) {
  const LogPosition at = piece.snapshot.at;
  if (!is_sound(piece.snapshot.membership) || at.index > index_max || at.term > state_.term()) {
    return std::nullopt;
  }
  if (at.index <= log_.committed()) {
    matched_ = std::max(matched_, log_.committed());
    owes_reply_ = true;
    return std::nullopt;
  }
  note_gap(at.index);
  // A leader that has lost its place in the transfer can only start again. A complete snapshot that
  // is still here was rejected, and would be rejected again.
  const bool is_restarted =
      piece.offset == 0 && incoming_.offset > piece.bytes.size() && !incoming_.is_complete;
  if (incoming_.snapshot.at != at || is_restarted) {
    incoming_ = {std::move(piece.snapshot)};
  }
  const bool lacks_space = state_.context.space_left == SpaceLeft::none ||
                           (incoming_.has_messages && !state_.can_store_messages());
  std::optional<SnapshotArrived> arrived;
  if (!lacks_space && !incoming_.is_complete && piece.offset == incoming_.offset) {
    incoming_.offset += piece.bytes.size();
    incoming_.is_complete = piece.is_last;
    arrived = {state_.id, at, piece.offset, piece.is_last, std::move(piece.bytes)};
  }
  request_next_piece();
  return arrived;
}

void Follower::request_next_piece() {
  if (is_receiving_snapshot() && !state_.context.is_store_behind) {
    state_.send(leader_, SnapshotReply{incoming_.snapshot.at.index, incoming_.offset});
  }
}

bool Follower::install_snapshot(LogPosition at) {
  if (!awaits_install(at)) {
    return false;
  }
  log_.install(std::exchange(incoming_, {}).snapshot);
  state_.report(RaftEventKind::snapshot_installed, leader_);
  matched_ = std::max(matched_, log_.committed());
  return true;
}

}  // namespace rubus
