#include "engine/raft/group_table.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "engine/base/ensure.h"

namespace rubus {

namespace {

// Of orphaned groups so many campaign in this time; the others wait their turn.
constexpr Duration campaign_window = milliseconds(10);
constexpr std::size_t campaigns_max = 32;
// With so many unfinished elections the servers are overloaded, and more would only depose leaders.
// Then one group campaigns per window.
constexpr std::size_t elections_max = 64;

// Bulk data (`bulk_frame_bytes`) is not queued behind `bulk_queue_bytes_max`, which
// leaves the rest of the connection's queue to heartbeats, votes and small appends.
constexpr std::size_t bulk_queue_bytes_max = std::size_t{6} << 20U;

// Groups wake the node together: a thousand idle ones would do so a thousand times a second.
constexpr Duration tick = milliseconds(10);

Instant next_tick(Instant at) {
  const std::int64_t late = at.nanoseconds % tick.nanoseconds;
  return at == Instant::never() || late == 0 ? at : at + nanoseconds(tick.nanoseconds - late);
}

// Whether the pulse is that of the leader whom the group follows.
bool is_of_leader(const PulseDesk::Heard& heard, const RaftGroup& group) {
  return heard.leader == group.leader() && heard.claim.term == group.term();
}

}  // namespace

GroupTable::GroupTable(const RaftSettings& settings, BlockPool& blocks, MemberId self,
                       std::uint64_t seed)
    : context_(settings, blocks, self, seed) {
  ensure(settings.pulse_interval * 3 <= settings.election_timeout,
         "a lost pulse is no reason for an election");
}

// ---- groups -------------------------------------------------------------------------------------

RaftGroup& GroupTable::add(GroupId id, LogId log) {
  const auto [row, is_new] = rows_.emplace(id, std::make_unique<Row>(context_, id, log));
  ensure(is_new && by_log_.emplace(log, row->second.get()).second, "groups and logs are new");
  // An idle leader names a group only once. If it did so before the group existed here, the group
  // needs a deadline at which it learns of that leader.
  if (pulses_.heard(id).leader.value != 0) {
    row->second->wakes_at = context_.now + context_.settings.retry_interval;
    deadlines_.emplace(row->second->wakes_at, id);
  }
  touch(*row->second);
  return row->second->group;
}

void GroupTable::remove(GroupId id) {
  const auto found = rows_.find(id);
  ensure(found != rows_.end(), "a group is removed once");
  Row& row = *found->second;
  deadlines_.erase({row.wakes_at, id});
  by_log_.erase(row.group.log_id());
  elections_ -= row.is_electing ? 1U : 0U;
  context_.events.push_back({RaftEventKind::group_removed, id, row.group.term(), {}, 0, {}});
  pulses_.claim({id, 0, 0}, {});
  touched_.erase(std::remove(touched_.begin(), touched_.end(), id), touched_.end());
  unsaid_.erase(id);
  recent_ = nullptr;
  rows_.erase(found);
}

GroupTable::Row* GroupTable::find_row(GroupId id) const {
  if (recent_ == nullptr || recent_->group.id() != id) {
    const auto found = rows_.find(id);
    recent_ = found == rows_.end() ? nullptr : found->second.get();
  }
  return recent_;
}

const RaftGroup* GroupTable::find(GroupId id) const {
  const Row* const row = find_row(id);
  return row == nullptr ? nullptr : &row->group;
}

LogId GroupTable::log_of(GroupId id) const {
  const RaftGroup* const group = find(id);
  return group == nullptr ? LogId() : group->log_id();
}

RaftGroup* GroupTable::use(GroupId id) {
  Row* const row = find_row(id);
  if (row == nullptr) {
    return nullptr;
  }
  touch(*row);
  return &row->group;
}

Instant GroupTable::kept_up_at(GroupId id) const {
  const Row& row = *rows_.find(id)->second;
  const Instant told = row.group.kept_up_at();
  return row.rests && row.group.role() == RaftRole::follower
             ? std::max(told, pulses_.heard_at(row.group.leader()))
             : told;
}

void GroupTable::touch(Row& row) {
  if (std::exchange(row.rests, false)) {
    hear(row);
  }
  if (!row.is_touched) {
    row.is_touched = true;
    touched_.push_back(row.group.id());
  }
}

GroupTable::Row* GroupTable::row_of(LogId log) {
  const auto found = by_log_.find(log);
  if (found == by_log_.end()) {
    return nullptr;
  }
  touch(*found->second);
  return found->second;
}

// ---- a step -------------------------------------------------------------------------------------

void GroupTable::begin_step(Instant now, StoreWishes& store) {
  if (now > context_.now + context_.settings.election_timeout) {
    pauses_ += pulses_.speaks() ? 1U : 0U;
    paused_at_ = context_.now;
    resumed_at_ = now;
  }
  context_.now = now;
  context_.store = &store;
  outbox_.clear();
  flushing_for_ = {};
  context_.events.clear();
  if (!defers_timeouts()) {
    watch_silence();
    look_at_clock();
  }
  while (!disconnected_.empty()) {
    tell_disconnected(disconnected_.extract(disconnected_.begin()).value());
  }
}

void GroupTable::tell_disconnected(MemberId peer) {
  for (auto& [id, row] : rows_) {
    if (row->group.leader() == peer || row->group.is_marked()) {
      touch(*row);
      row->group.on_disconnected(peer);
    }
  }
  pulses_.on_disconnected(peer);
}

// A process that was throttled has not yet read what its peers sent meanwhile. It does that before
// it takes their silence for a failure.
bool GroupTable::defers_timeouts() {
  const Duration grace = context_.settings.pulse_interval * 2;
  if (timeouts_deferred_until_ == Instant() && pulse_at_ != Instant() &&
      wake_at() != Instant::never() && context_.now > std::max(wake_at(), pulse_at_) + grace) {
    timeouts_deferred_until_ = context_.now + grace;
  }
  if (context_.now < timeouts_deferred_until_) {
    return true;
  }
  timeouts_deferred_until_ = Instant();
  return false;
}

// What pulses said of the group since it was last looked at, as if it had been told then.
void GroupTable::hear(Row& row) {
  if (row.group.role() == RaftRole::leader) {
    return;  // it looks at the answers by itself
  }
  const Instant now = context_.now;
  const PulseDesk::Heard heard = pulses_.heard(row.group.id());
  if (heard.leader.value != 0 &&
      (is_of_leader(heard, row.group) || heard.at + context_.settings.election_timeout > now)) {
    context_.now = heard.at;
    RaftMessage beat{heard.claim.term, Beat{heard.claim.commit, 0}};
    row.group.on_message(heard.leader, beat);
    context_.now = now;
  }
}

// Whether only the silence of others can move the group, and they are not silent.
bool GroupTable::let_rest(Row& row) {
  const RaftGroup& group = row.group;
  if (!group.is_idle()) {
    return false;
  }
  Instant heard_at = Instant::never();
  if (group.role() == RaftRole::leader) {
    for (const FollowerProgress& each : group.followers()) {
      heard_at = std::min(heard_at, context_.answered(each.id));
    }
  } else {
    const PulseDesk::Heard heard = pulses_.heard(group.id());
    heard_at = is_of_leader(heard, group) ? heard.at : Instant();
  }
  const Instant silence_at = heard_at + context_.settings.election_timeout;
  if (silence_at <= context_.now) {
    return false;
  }
  if (group.role() == RaftRole::leader) {
    for (const FollowerProgress& each : group.followers()) {
      followers_.insert(each.id);
    }
    // An overdue check would wake the node after each entry.
    row.group.postpone_quorum_check(silence_at);
  } else {
    leaders_.insert(group.leader());
  }
  silence_at_ = std::min(silence_at_, silence_at);
  row.rests = true;
  return true;
}

// It looks ahead, so that a step that happens anyway moves the deadline.
void GroupTable::watch_silence() {
  if (context_.now + context_.settings.pulse_interval * 2 < silence_at_) {
    return;
  }
  Instant heard_at = Instant::never();
  for (const MemberId leader : leaders_) {
    heard_at = std::min(heard_at, pulses_.heard_at(leader));
  }
  for (const MemberId follower : followers_) {
    heard_at = std::min(heard_at, context_.answered(follower));
  }
  silence_at_ = heard_at + context_.settings.election_timeout;
  if (silence_at_ <= context_.now) {
    wake_all();
  }
}

void GroupTable::wake_all() {
  if (silence_at_ == Instant::never()) {
    return;  // nobody rests
  }
  for (auto& [id, row] : rows_) {
    if (row->rests) {
      touch(*row);
    }
  }
  leaders_.clear();
  followers_.clear();
  silence_at_ = Instant::never();
}

void GroupTable::look_at_clock() {
  const Instant now = context_.now;
  if (now >= campaigns_since_ + campaign_window) {
    campaigns_since_ = now;
    campaigns_ = 0;
  }
  while (!deadlines_.empty() && deadlines_.begin()->first <= now) {
    const GroupId id = deadlines_.begin()->second;
    deadlines_.erase(deadlines_.begin());
    Row& row = *rows_.find(id)->second;
    row.wakes_at = Instant::never();
    hear(row);
    if (let_rest(row)) {
      continue;
    }
    const bool is_orphan = row.group.role() != RaftRole::leader && row.group.due_at() <= now;
    // The first group is the one that all others depend on.
    if (is_orphan && id != rows_.begin()->first &&
        ++campaigns_ > (elections_ < elections_max ? campaigns_max : 1)) {
      const auto windows =
          static_cast<std::int64_t>(std::max<std::size_t>(1, (campaigns_ - 1) / campaigns_max));
      row.wakes_at = campaigns_since_ + campaign_window * windows;
      deadlines_.emplace(row.wakes_at, id);
      continue;
    }
    row.group.on_time();
    touch(row);
  }
}

bool GroupTable::on_frame(MemberId from, const Slice& bytes) {
  if (bytes.empty()) {
    // The peer's pulses are queued behind the frame, so it gets a reply that answers none of them.
    pulses_.on_bulk_data(from, context_.now);
    context_.answers[from] = context_.now;
    outbox_[from].emplace_back(PulseReply());
    return true;
  }
  RaftFrame frame;
  if (!read_frame(bytes, frame)) {
    return false;
  }
  if (auto* const letter = std::get_if<RaftLetter>(&frame)) {
    // Heartbeats and their replies share the connection with entries, which prove the same.
    const auto* const ack = std::get_if<AppendReply>(&letter->message.body);
    if (bytes.size() >= bulk_frame_bytes) {
      pulses_.on_bulk_data(from, context_.now);
    }
    if (bytes.size() >= bulk_frame_bytes || (ack != nullptr && !ack->is_refused)) {
      context_.answers[from] = context_.now;
    }
    if (const auto* const append = std::get_if<AppendRequest>(&letter->message.body);
        append != nullptr && std::ranges::any_of(append->entries, &RaftEntry::is_urgent)) {
      flushing_for_ = from;
    }
    const auto found = rows_.find(letter->group);
    if (found != rows_.end()) {
      if (std::holds_alternative<VoteRequest>(letter->message.body)) {
        hear(*found->second);
        if (found->second->group.is_stranger(from)) {
          strangers_.emplace_back(from, letter->group);
        }
      }
      touch(*found->second);
      found->second->group.on_message(from, letter->message);
    }
    return true;
  }
  if (const auto* const reply = std::get_if<PulseReply>(&frame)) {
    if (pulses_.on(from, *reply)) {
      context_.answers[from] = context_.now;
      if (reply->number != 0) {
        context_.answered_pulses[from] = reply->number;
      }
    }
    return true;
  }
  const Pulse& pulse = std::get<Pulse>(frame);
  // Who rests is told first what held until now: it may be led by this peer no longer.
  if (pulse.is_all) {
    wake_all();
  }
  for (const LeaderClaim& claim : pulse.claims) {
    use(claim.group);
  }
  PulseReply reply;
  if (!pulses_.on(from, pulse, context_.now, reply)) {
    return false;
  }
  for (const LeaderClaim& claim : pulse.claims) {
    if (RaftGroup* const group = claim.term == 0 ? nullptr : use(claim.group)) {
      RaftMessage beat{claim.term, Beat{claim.commit, 0}};
      group->on_message(from, beat);
    }
  }
  reply_to_pulse(from, reply);
  return true;
}

void GroupTable::reply_to_pulse(MemberId peer, const PulseReply& reply) {
  if (held_.peer == peer) {
    held_ = {};  // this reply replaces it
  } else if (held_.until == Instant::never() && peer == flushing_for_ && !reply.wants_all) {
    held_ = {peer, reply, context_.now + context_.settings.pulse_interval / 4};
    return;
  }
  outbox_[peer].emplace_back(reply);
}

void GroupTable::on(const EntriesDurable& event) {
  if (Row* const row = row_of(event.log)) {
    row->group.on(event);
  }
}

void GroupTable::on(const VoteDurable& event) {
  if (Row* const row = row_of(event.log)) {
    row->group.on(event);
  }
}

void GroupTable::on(EntriesRead& event) {
  if (Row* const row = row_of(event.log)) {
    row->group.on(event);
  }
}

// Who may not campaign has no deadline: with room again they need one.
void GroupTable::on(const SpaceChanged& event) {
  context_.space_left = event.is_full ? event.left : SpaceLeft::for_replication;
  context_.spare_bytes = event.spare_bytes;
  for (auto& [id, row] : rows_) {
    touch(*row);
  }
}

void GroupTable::on(const StoreFailed& /*event*/) {
  for (auto& [id, row] : rows_) {
    row->group.on_store_failed();
    touch(*row);
  }
}

void GroupTable::shut_down() {
  context_.is_stopping = true;
  for (auto& [id, row] : rows_) {
    if (row->group.is_marked()) {
      touch(*row);
    }
  }
}

void GroupTable::keep_held(std::vector<HeldEntries>& kept) const {
  for (const auto& [id, row] : rows_) {
    if (std::optional<HeldEntries> held = row->group.held_entries()) {
      kept.push_back(std::move(*held));
    }
  }
}

void GroupTable::restore_held(std::vector<HeldEntries> kept) {
  for (HeldEntries& held : kept) {
    if (Row* const row = row_of(held.log)) {
      row->group.restore(std::move(held));
    }
  }
}

void GroupTable::finish(Row& row) {
  row.is_touched = false;
  row.group.finish_step();
  elections_ -= row.is_electing ? 1U : 0U;
  row.is_electing =
      row.group.role() == RaftRole::candidate ||
      (row.group.role() == RaftRole::leader && row.group.applied() < row.group.log().last().index);
  elections_ += row.is_electing ? 1U : 0U;
  const GroupId id = row.group.id();
  const Instant wakes_at = std::min(next_tick(row.group.wake_at()), row.group.release_at());
  // A group without a leader, or without a deadline of its own, keeps the one that it was given.
  const bool may_postpone = row.group.leader().value != 0 && wakes_at != Instant::never();
  if (wakes_at < row.wakes_at || (wakes_at > row.wakes_at && may_postpone)) {
    deadlines_.erase({row.wakes_at, id});
    row.wakes_at = wakes_at;
    deadlines_.emplace(wakes_at, id);
  }
  if (row.group.role() == RaftRole::leader || row.has_claimed) {
    unsaid_.insert(id);
  }
}

std::vector<RaftNews> GroupTable::end_round() {
  for (const GroupId id : std::exchange(touched_, {})) {
    finish(*rows_.find(id)->second);
  }
  collect_letters();
  return std::exchange(context_.news, {});
}

void GroupTable::collect_letters() {
  for (RaftLetter& letter : context_.letters) {
    outbox_[letter.to].emplace_back(std::move(letter));
  }
  context_.letters.clear();
}

void GroupTable::claim(Row& row) {
  const RaftGroup& group = row.group;
  const std::uint64_t term = group.role() == RaftRole::leader ? group.term() : 0;
  row.has_claimed = term != 0;
  pulses_.claim({group.id(), term, group.commit()}, group.followers());
}

void GroupTable::end_step() {
  ensure(touched_.empty(), "every round of the step has ended");
  if (context_.now >= held_.until || outbox_.contains(held_.peer)) {
    outbox_[held_.peer].emplace_back(held_.reply);
    held_ = {};
  }
  // A step that writes anyway sends the pulses early. That also aligns those of different nodes.
  const Duration advance = outbox_.empty() ? Duration() : context_.settings.pulse_interval / 2;
  if (context_.now + advance < pulse_at_) {
    return;
  }
  pulse_at_ = context_.now + context_.settings.pulse_interval;
  for (const GroupId id : unsaid_) {
    claim(*rows_.find(id)->second);
  }
  unsaid_.clear();
  for (auto& [peer, pulse] : pulses_.next_pulses(++context_.last_pulse)) {
    outbox_[peer].emplace_back(std::move(pulse));
  }
}

Instant GroupTable::wake_at() const {
  if (!disconnected_.empty()) {
    return context_.now + nanoseconds(1);
  }
  const Instant deadline = deadlines_.empty() ? Instant::never() : deadlines_.begin()->first;
  const Instant at =
      std::min(std::max(std::min(deadline, silence_at_), timeouts_deferred_until_), held_.until);
  return unsaid_.empty() && !pulses_.speaks() ? at : std::min(at, pulse_at_);
}

std::vector<MemberId> GroupTable::peers_to_write() const {
  std::vector<MemberId> peers;
  for (const auto& [peer, frames] : outbox_) {
    peers.push_back(peer);
  }
  return peers;
}

void GroupTable::write(MemberId peer, ByteQueue& queue) {
  const auto found = outbox_.find(peer);
  ensure(found != outbox_.end(), "there is something for this peer");
  for (const RaftFrame& frame : found->second) {
    if (queue.size() < bulk_queue_bytes_max || payload_bytes(frame) < bulk_frame_bytes) {
      write_frame(frame, context_.blocks, queue);
    }
  }
  outbox_.erase(found);
}

}  // namespace rubus
