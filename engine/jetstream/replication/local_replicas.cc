#include "engine/jetstream/replication/local_replicas.h"

#include <algorithm>
#include <utility>

#include "engine/base/ensure.h"
#include "engine/jetstream/catalogue/metadata_pace.h"
#include "engine/jetstream/catalogue/stored_group.h"
#include "engine/jetstream/context/round_share.h"
#include "engine/jetstream/host/stream_table.h"

namespace rubus {

namespace {

constexpr std::uint64_t work_per_record = 24;
constexpr std::uint64_t work_per_applied_entry = 16;
constexpr std::uint64_t work_per_creation = 2500;
constexpr std::uint64_t work_per_election = 1500;
constexpr std::uint64_t work_per_elected_consumer = 200;

std::uint64_t entries_per_turn(const Options& options) {
  return 16 + options.work_per_step / work_per_applied_entry;
}

// The bytes of an entry, in one piece.
Slice whole(BlockPool& pool, const RaftEntry& entry) {
  if (entry.text.empty()) {
    return entry.body;
  }
  if (entry.body.empty()) {
    return entry.text;
  }
  return Slice::copy_of(pool, std::string(entry.text.view()).append(entry.body.view()));
}

std::string take_raft_state(std::vector<CheckpointPart>& parts) {
  const auto found = std::find_if(parts.begin(), parts.end(), [](const CheckpointPart& part) {
    return part.key == raft_state_key;
  });
  if (found == parts.end()) {
    return {};
  }
  std::string state = std::move(found->bytes);
  parts.erase(found);
  return state;
}

bool is_index_checkpoint_due(const StreamHost& host) {
  return host.checkpoints().is_getting_large() && !host.log().is_in_memory();
}

}  // namespace

StreamHost* LocalReplicas::home_of(GroupId group) const {
  return streams_.find(groups_.log_of(group));
}

bool LocalReplicas::is_leading(GroupId group) const {
  const auto found = records_.find(group);
  return found != records_.end() && found->second.is_leading;
}

LocalReplicas::Record& LocalReplicas::record(GroupId group) {
  ensure(groups_.find(group) != nullptr, "only a local group has state");
  return records_[group];
}

LocalReplicas::Record& LocalReplicas::wait(GroupId group) {
  waiting_.insert(group);
  return record(group);
}

void LocalReplicas::pause(GroupId group) {
  groups_.use(group)->pause_applying();
  wait(group).is_paused = true;
}

// Only after all news has been handled.
void LocalReplicas::check_records() {
  if (context_.step.now < check_at_) {
    return;
  }
  RoundShare share(context_);
  for (auto at = records_.lower_bound(next_checked_); at != records_.end(); ++at) {
    const auto& [id, known] = *at;
    if (!share.has_time()) {
      next_checked_ = id;
      return;
    }
    context_.step.work.charge(work_per_record);
    const RaftGroup* const group = groups_.find(id);
    ensure(group != nullptr, "leaving a group erases its record");
    const StreamHost* const host = streams_.find(group->log_id());
    ensure(!known.is_leading || group->role() == RaftRole::leader, "only a Raft leader leads");
    ensure(host == nullptr || !host->leads() || known.is_leading, "a leading stream is recorded");
    ensure(host == nullptr || known.reload == ReadTicket(), "a stream is loaded only once");
    ensure(!known.is_waiting() || waiting_.contains(id), "a waiting group is visited");
  }
  next_checked_ = {};
  check_at_ = context_.step.now + seconds(1);
}

RaftGroup& LocalReplicas::add_group(GroupId id, LogId log) {
  RaftGroup& group = groups_.add(id, log);
  group.allow_applying(entries_per_turn(*context_.step.options));
  return group;
}

void LocalReplicas::on(LogFound& found) {
  if (found.log == cluster_identity_log) {
    catalogue_.restore_identity(found.vote);
    return;
  }
  receiver.restore(found.log, TransferProgress::take_from(found.parts));
  if (found.checkpoint == 0 &&
      std::ranges::all_of(found.parts, is_deferrable_part, &CheckpointPart::key)) {
    found.parts.clear();  // the rows of an interrupted first snapshot
    found.deferred.clear();
  }
  const GroupId id = stored_group(found);
  if (id == GroupId()) {
    adoption.on(found);
    return;
  }
  memory.on_log_found(found.log);
  const std::string state = take_raft_state(found.parts);
  RaftGroup& group = add_group(id, found.log);
  bool is_right = group.restore(found, state);
  if (is_right && !found.parts.empty()) {
    if (group.id() == catalogue_group) {
      catalogue_.restore(found.parts);  // halts if it cannot be read
    } else {
      is_right = streams_.restore(found.log, found.checkpoint, found.parts, found.deferred);
    }
  }
  if (!is_right) {
    // Without its group this node promises nothing about the stream any more.
    streams_.lose(found.log, "its checkpoint cannot be read");
    groups_.remove(id);
  }
}

void LocalReplicas::on(EntriesFound& found) {
  const RaftGroup* const known = groups_.find_by_log(found.log);
  if (known == nullptr) {
    adoption.on(found);
    return;
  }
  RaftGroup* const group = groups_.use(known->id());
  if (!std::all_of(found.entries.begin(), found.entries.end(),
                   [group](const StoredEntry& entry) { return group->restore(entry); })) {
    streams_.lose(found.log, "its Raft log has a gap");
    groups_.remove(group->id());
  }
}

MemoryReplicas::Callbacks LocalReplicas::memory_callbacks() {
  return {[this](GroupId group) { checkpoints_due_.insert(group); },
          [this](GroupId group) { leave(group); },
          [this](LogFound& log, EntriesFound& entries) {
            on(log);
            on(entries);
            if (RaftGroup* const group = groups_.use(group_of(log.log))) {
              group->begin();
              callbacks_.on_loaded(group->id());
            }
          }};
}

void LocalReplicas::on_stream_changed(LogId log) {
  if (streams_.find(log) != nullptr) {
    return;
  }
  const RaftGroup* const group = groups_.find_by_log(log);
  if (group == nullptr) {
    streams_.drop(log);  // an oversized standalone stream cannot be adopted
  } else if (streams_.find_oversized(log) != nullptr) {
    groups_.use(group->id())->apply_from(group->applied());  // its backlog may have paused it
  } else {
    leave(group->id());
  }
}

void LocalReplicas::leave(GroupId group) {
  snapshots.forget(group);
  receiver.forget(group);
  orphans_.forget(group);
  callbacks_.on_leaving(group);
  streams_.drop(groups_.log_of(group));
  groups_.remove(group);
  records_.erase(group);
  waiting_.erase(group);
  elected_.erase(group);
  checkpoints_due_.erase(group);
}

bool LocalReplicas::must_delay_election(GroupId id) const {
  if (context_.step.now < sole_voters_lead_at_ &&
      groups_.find(id)->membership().voters.size() == 1) {
    return true;
  }
  const StreamHost* const host = home_of(id);
  return host != nullptr && host->is_busy() && !host->state().wants_index_pages();
}

// After a restart thousands of streams may have a backlog. Each of those causes another round, so
// a round skips only a few.
bool LocalReplicas::accept_elections() {
  const std::size_t count = elected_.size();
  std::size_t skips_left = std::min<std::size_t>(count, 32);
  for (RoundShare share(context_); skips_left > 0 && !elected_.empty() && share.has_time();) {
    const auto next = elected_.upper_bound(last_elected_);
    last_elected_ = next == elected_.end() ? *elected_.begin() : *next;
    if (must_delay_election(last_elected_)) {
      --skips_left;
    } else {
      context_.step.work.charge(work_per_record);
      elected_.erase(last_elected_);
      accept_election(last_elected_);
    }
  }
  return elected_.size() < count;
}

void LocalReplicas::accept_election(GroupId id) {
  callbacks_.on_elected(id);
  begin_leading(id);
}

void LocalReplicas::begin_leading(GroupId id) {
  const RaftGroup* const group = groups_.find(id);
  StreamHost* const home = home_of(id);
  if (group == nullptr || group->role() != RaftRole::leader) {
    return;
  }
  if (!group->is_leading() || (home != nullptr && home->is_busy()) ||
      streams_.find_oversized(group->log_id()) != nullptr) {
    wait(id).is_elected = true;
    return;
  }
  if (const CatalogueStream* const stream = catalogue_.certain().find(id)) {
    context_.step.log(LogLevel::info, "JetStream cluster new stream leader for '" +
                                          stream->account + " > " + stream->config.name + "'");
  }
  context_.step.work.charge(work_per_election);
  if (home != nullptr) {
    context_.step.work.charge(home->consumers().size() * work_per_elected_consumer);
    if (group->has_declared_loss()) {
      durability.announce_loss(*home);
    }
    home->lead();
    memory.on_leading(*home);
    home->advisories().leader_elected(home->log());
    for (const auto& [name, consumer] : home->consumers()) {
      home->advisories().leader_elected(home->log(), &consumer->state());
    }
  }
  record(id).is_leading = true;
  callbacks_.on_leading(id);
}

bool LocalReplicas::resume_waiting() {
  bool has_resumed = false;
  RoundShare share(context_);
  for (const GroupId id : std::exchange(waiting_, {})) {
    const StreamHost* const host = home_of(id);  // a snapshot may have unloaded it
    const bool is_ready = host == nullptr || !host->is_busy();
    if (is_ready && std::exchange(record(id).is_paused, false) && host != nullptr) {
      groups_.use(id)->apply_from(groups_.find(id)->applied());
      has_resumed = true;
    }
    if (is_ready && record(id).is_elected && share.has_time()) {
      record(id).is_elected = false;
      begin_leading(id);
      has_resumed = true;
    }
    if (record(id).is_waiting()) {
      waiting_.insert(id);
    }
  }
  has_resumed = accept_elections() || has_resumed;
  for (const GroupId id : receiver.take_unloaded()) {
    if (groups_.find(id) != nullptr) {
      make_again(id);
    }
  }
  return has_resumed;
}

void LocalReplicas::request_checkpoints() {
  for (const GroupId group : oversized.on_journal_grown()) {
    leave(group);
  }
  std::as_const(groups_).for_each(
      [this](const RaftGroup& group) { checkpoints_due_.insert(group.id()); });
}

bool LocalReplicas::save_checkpoints() {
  if (is_metadata_checkpoint_due(catalogue_.group(), catalogue_.certain(),
                                 *context_.step.options)) {
    checkpoints_due_.insert(catalogue_group);
  }
  RoundShare share(context_);
  const bool has_due = !checkpoints_due_.empty();
  for (auto due = checkpoints_due_.begin(); due != checkpoints_due_.end() && share.has_time();) {
    const GroupId id = *due;
    if (try_paced_checkpoint(id)) {
      checkpoints_due_.erase(id);
      context_.step.work.charge(work_per_record);
    }
    due = checkpoints_due_.upper_bound(id);
  }
  return has_due || !waiting_.empty();
}

// False: the checkpoint of the log has to stay as it is for now.
bool LocalReplicas::may_save(LogId log) const {
  if (is_replicated_memory_log(log)) {
    return memory.may_checkpoint(*groups_.find_by_log(log));
  }
  return context_.is_disk_full || !snapshots.needs_checkpoint(groups_.find_by_log(log)->id());
}

// A large index does not wait, because its checkpoint would only grow.
bool LocalReplicas::try_paced_checkpoint(GroupId id) {
  const StreamHost* const host = home_of(id);
  return host != nullptr && is_index_checkpoint_due(*host)
             ? try_checkpoint(id)
             : pacer_.run([&] { return try_checkpoint(id); });
}

// False: a snapshot transfer still needs the current checkpoint. Runs when the state machines
// have seen all that their groups count as applied.
bool LocalReplicas::try_checkpoint(GroupId id) {
  const RaftGroup* const group = groups_.find(id);
  // Without this, each election would pin a segment for as long as the group stays idle.
  const std::uint64_t settled = std::min(group->applied(), group->commit());
  if (id == catalogue_group) {
    if (metadata_snapshots.needs_checkpoint() && !context_.is_disk_full) {
      return false;
    }
    catalogue_.skip_to(settled);
    catalogue_.save_checkpoint();
  } else if (StreamHost* const home = home_of(id); home != nullptr && !home->is_ended()) {
    if (!may_save(home->log_id())) {
      return false;
    }
    if (home->is_busy() && !record(id).is_leading) {
      pause(id);  // or a follower under load might never be idle
      return false;
    }
    if (!home->is_busy() && !home->is_ready_for_checkpoint()) {
      return false;
    }
    home->skip_to(settled);
    if (home->has_news_for_checkpoint()) {
      home->save_checkpoint();
    }
  }
  return true;
}

void LocalReplicas::on(LeaderChanged& news) {
  StreamHost* const home = home_of(news.group);
  elected_.erase(news.group);
  if (!news.is_ours) {
    snapshots.forget(news.group);
    receiver.forget(news.group);
    Record& known = record(news.group);
    known.is_elected = known.is_leading = false;
    if (home != nullptr && home->is_astray()) {
      make_again(news.group);
    } else if (home != nullptr) {
      home->follow();
    }
    return;
  }
  if (context_.step.work.is_spent() || must_delay_election(news.group)) {
    elected_.insert(news.group);  // a server that stops hands over all its groups at once
    return;
  }
  accept_election(news.group);
}

void LocalReplicas::begin_step() {
  const Options& options = *context_.step.options;
  for (std::uint64_t work = 0; !postponed_.empty() && work <= options.work_per_step / 2;) {
    const GroupId id = postponed_.front();
    postponed_.pop_front();
    const auto known = records_.find(id);
    if (known == records_.end() || !std::exchange(known->second.is_postponed, false)) {
      continue;
    }
    RaftGroup& group = *groups_.use(id);
    group.allow_applying(entries_per_turn(options));
    const std::uint64_t behind = group.commit() - std::min(group.commit(), group.applied());
    work +=
        (home_of(id) == nullptr ? work_per_creation : 0) + (behind + 1) * work_per_applied_entry;
  }
}

void LocalReplicas::postpone(GroupId id) {
  if (!std::exchange(record(id).is_postponed, true)) {
    postponed_.push_back(id);
  }
}

// A follower that catches up may have a hundred thousand committed entries.
void LocalReplicas::pace(GroupId id) {
  const std::uint64_t left = groups_.find(id)->applicable();
  const std::uint64_t allowance = entries_per_turn(*context_.step.options);
  if (left == 0) {
    postpone(id);
  } else if (left < allowance / 2) {
    groups_.use(id)->allow_applying(allowance);
  }
}

// A server with a new volume gets the first entries of hundreds of streams at once.
bool LocalReplicas::postpone_creation(const EntriesCommitted& news) {
  if (home_of(news.group) != nullptr || receiver.is_staging(news.group) ||
      streams_.find_oversized(groups_.log_of(news.group)) != nullptr) {
    return false;
  }
  // Those that have had their turn go further, but the store may answer many of their reads at
  // once.
  const std::uint64_t used_max =
      context_.step.options->work_per_step +
      (record(news.group).has_waited_for_creation ? 3 * work_per_creation : 0);
  if (context_.step.work.used() < used_max) {
    context_.step.work.charge(work_per_creation);
    return false;
  }
  RaftGroup& group = *groups_.use(news.group);
  group.apply_from(news.entries.front().at.index - 1);
  group.allow_applying(0);
  record(news.group).has_waited_for_creation = true;
  postpone(news.group);
  return true;
}

void LocalReplicas::on(EntriesCommitted& news) {
  pace(news.group);
  if (record(news.group).reload != ReadTicket() ||
      news.entries.front().at.index > groups_.find(news.group)->applied() ||
      postpone_creation(news)) {
    return;  // the group repeats them
  }
  if (news.entries.back().at.index <= groups_.find(news.group)->checkpoint().at.index) {
    return;  // a snapshot of the same round has replaced them
  }
  for (const RaftEntry& entry : news.entries) {
    apply(news.group, entry);
  }
  if (const StreamHost* const home = home_of(news.group);
      home != nullptr &&
      home->state().backlog().bytes() >
          context_.step.memory.cap(shares::window, std::uint64_t{8} << 20U) / 2) {
    pause(news.group);
  } else if (home != nullptr && is_index_checkpoint_due(*home)) {
    checkpoints_due_.insert(news.group);  // the commit does not advance during a catch-up
  }
}

void LocalReplicas::apply(GroupId group, const RaftEntry& entry) {
  if (groups_.find(group) == nullptr || receiver.is_staging(group)) {
    return;  // an entry before this one could not be read, or the state has made way for a snapshot
  }
  const StoredEntry stored{entry.at.index, entry.at.term, entry.sequence,
                           whole(context_.step.pool, entry)};
  if (!streams_.apply(groups_.log_of(group), stored)) {
    leave(group);  // a replica that cannot follow promises nothing
  }
}

void LocalReplicas::on(CommitAdvanced& news) {
  orphans_.on_commit(*groups_.find(news.group));
  if (StreamHost* const home = home_of(news.group)) {
    home->on_durable(news.index);
    if (home->log().is_in_memory()) {
      memory.on_commit(*home);
    } else if (is_index_checkpoint_due(*home)) {
      checkpoints_due_.insert(news.group);
    }
  }
}

// What this node acted on as the leader, others never had: the stream is made again from its
// checkpoint and what is certain behind that.
void LocalReplicas::make_again(GroupId group) {
  if (StreamHost* const home = home_of(group)) {
    orphans_.adopt(*home);
  }
  const LogId log = groups_.log_of(group);
  streams_.drop(log);
  groups_.use(group)->pause_applying();
  Record& known = record(group);
  known.is_paused = known.is_elected = false;
  elected_.erase(group);
  known.reload = {++context_.reads_made};
  context_.step.store->list.emplace_back(
      ReadCheckpoint{known.reload, log, ReadCheckpoint::Defer::large_index});
}

void LocalReplicas::on(CheckpointRead& read) {
  if (snapshots.on(read) || memory.consume(read)) {
    return;
  }
  // Meanwhile this server may have left the group, read again or installed a snapshot.
  const RaftGroup* const group = groups_.find_by_log(read.log);
  if (group == nullptr || record(group->id()).reload != read.ticket) {
    return;
  }
  const GroupId id = group->id();
  record(id).reload = {};
  if (receiver.is_staging(id)) {
    return;
  }
  take_raft_state(read.parts);
  TransferProgress::take_from(read.parts);
  ensure(!read.is_damaged, "the store fails if it cannot read a checkpoint for a stream");
  if (read.index != 0 && !streams_.restore(read.log, read.index, read.parts, read.deferred)) {
    leave(id);
    return;
  }
  groups_.use(id)->apply_from(read.index);
}

// Its files stay, because they hold the only copy of messages that were acknowledged.
void LocalReplicas::on(LogDiverged& news) {
  streams_.lose(groups_.log_of(news.group),
                "its leader lacks committed entries, so other disks have lost synced writes", {},
                true);
  leave(news.group);
}

void LocalReplicas::on(ReadAnswered& news) {
  if (StreamHost* const home = home_of(news.group)) {
    home->replica().replies().on_read_index(news.ticket, news.is_granted);
  }
}

void LocalReplicas::on(CheckpointNeeded& news) {
  StreamHost* const home = home_of(news.group);
  if (news.group == catalogue_group) {
    catalogue_.save_checkpoint();
  } else if (home != nullptr && home->has_news_for_checkpoint() && may_save(home->log_id())) {
    home->save_checkpoint();
  }
}

void LocalReplicas::on(SnapshotArrived& news) {
  receiver.on(news);
  if (home_of(news.group) != nullptr) {
    record(news.group).reload = {};  // the snapshot is newer than the checkpoint being read
  }
}

}  // namespace rubus
