#include "engine/jetstream/replication/replication.h"

#include <algorithm>
#include <utility>

#include "engine/base/ensure.h"
#include "engine/base/random.h"
#include "engine/base/text_number.h"
#include "engine/jetstream/catalogue/node_frames.h"
#include "engine/jetstream/catalogue/stored_group.h"
#include "engine/jetstream/host/stream_table.h"
#include "engine/wire/flow_control.h"

namespace rubus {

namespace {

constexpr Duration look_interval = milliseconds(100);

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

bool has_stream_subject(const Catalogue& catalogue, std::string_view account,
                        std::string_view subject) {
  const std::string pattern(subject);
  return std::ranges::any_of(
      catalogue.stream_index().overlap_candidates(account, {&pattern, 1}), [&](GroupId group) {
        return std::ranges::count(catalogue.find(group)->config.subjects, pattern) > 0;
      });
}

// The cache covers what may be uncommitted, so that a follower that keeps up never rereads entries.
RaftSettings raft_settings(const MemoryBudget& memory) {
  RaftSettings settings;
  settings.cached_bytes_max = memory.share(24, std::uint64_t{8} << 20U);
  return settings;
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

Replication::Replication(JetStreamContext& context, StreamTable& streams, MemberLinks& links,
                         std::uint64_t generation)
    : context_(context),
      streams_(streams),
      links_(links),
      groups_(raft_settings(context.step.memory), context.step.pool, {},
              RandomStream(context.step.table_seed + generation, "groups").next()),
      catalogue_(context, groups_, links),
      snapshots_(context, streams, groups_),
      roll_call_(context, streams, groups_, links),
      repair_(context, streams, groups_, links),
      space_(context, groups_, links) {
  context_.catalogue = &catalogue_;
  context_.metadata = &meta_group_;
  context_.groups = &groups_;
  links_.on_joined = [this](const MemberNode& node) {
    catalogue_.on_joined(node);
    balancer_.on_peer_joined();
  };
  links_.on_left = [this](const MemberNode& node) {
    groups_.on_disconnected(node.id);
    catalogue_.on_left(node);
    reports_.on_left(node.id);
    context_.growth.on_left(node.id);
  };
  links_.on_frame = [this](MemberId from, const Slice& frame) { return on_frame(from, frame); };
  context_.step.flow->is_remote_stream =
      [this](std::string_view server_id, std::string_view account, std::string_view subject) {
        const auto& peers = links_.all();
        return std::any_of(peers.begin(), peers.end(),
                           [&](const auto& peer) {
                             return links_.find(peer.first)->server_id == server_id &&
                                    catalogue_.peer_level(peer.first) >= feature::publish_credit;
                           }) &&
               has_stream_subject(catalogue_.certain(), account, subject);
      };
}

Replication::~Replication() {
  context_.step.flow->is_remote_stream = nullptr;
  links_.on_joined = links_.on_left = nullptr;
}

StreamHost* Replication::home_of(GroupId group) const {
  return streams_.find(groups_.log_of(group));
}

// ---- start --------------------------------------------------------------------------------------

void Replication::on(LogFound& found) {
  if (found.log == cluster_identity_log) {
    catalogue_.restore_cluster_id(found.vote.vote);
    return;
  }
  const GroupId id = stored_group(found);
  if (id == GroupId()) {
    adoption_.on(found);
    return;
  }
  memory_.on_log_found(found.log);
  const std::string state = take_raft_state(found.parts);
  RaftGroup& group = groups_.add(id, found.log);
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

void Replication::on(EntriesFound& found) {
  const RaftGroup* const known = groups_.find_by_log(found.log);
  if (known == nullptr) {
    adoption_.on(found);
    return;
  }
  RaftGroup* const group = groups_.use(known->id());
  if (!std::all_of(found.entries.begin(), found.entries.end(),
                   [group](const StoredEntry& entry) { return group->restore(entry); })) {
    streams_.lose(found.log, "its Raft log has a gap");
    groups_.remove(group->id());
  }
}

MemoryReplicas::Callbacks Replication::memory_callbacks() {
  return {[this](GroupId group) { wait(group).wants_checkpoint = true; },
          [this](GroupId group) { leave(group); },
          [this](LogFound& log, EntriesFound& entries) {
            on(log);
            on(entries);
            if (RaftGroup* const group = groups_.use(group_of(log.log))) {
              group->begin();
              reassigned_.insert(group->id());
            }
          }};
}

void Replication::begin(const StoreReady& ready) {
  ensure(!is_begun_, "a node begins once");
  is_begun_ = true;
  for (const LostLog& each : ready.lost) {  // it never had a vote: this node promised nothing
    streams_.lose(each.log, each.why, each.root);
    if (is_shared(each.log) && groups_.find(group_of(each.log)) != nullptr) {
      groups_.remove(group_of(each.log));
    }
  }
  groups_.name_self({ready.identity});
  groups_.begin_step(context_.step.now, *context_.step.store);
  groups_.for_each([](RaftGroup& group) { group.begin(); });
  catalogue_.begin();
  adoption_.begin(ready);
  note_offers();
  links_.introduce(groups_.self());
  context_.step.log(LogLevel::info, "JetStream recovered its store");
}

// ---- a step -------------------------------------------------------------------------------------

void Replication::begin_step() {
  groups_.set_memory_short(context_.step.memory.is_loaded());
  groups_.begin_step(context_.step.now, *context_.step.store);
}

bool Replication::on_frame(MemberId from, const Slice& frame) {
  if (!is_begun_) {
    return true;
  }
  if (catalogue_.refuses(from)) {
    return false;
  }
  const std::string_view text = frame.view();
  switch (NodeFrame{text.size() < 2 ? std::uint8_t{0} : static_cast<std::uint8_t>(text[1])}) {
    case NodeFrame::greeting:
      if (!catalogue_.on_greeting(from, text)) {
        return false;
      }
      exchange_reports();
      memory_reporter_.on_greeting();
      return true;
    case NodeFrame::report: {
      const bool is_valid = reports_.on_report(from, text);
      note_offers();
      return is_valid;
    }
    case NodeFrame::memory_report:
      return memory_reporter_.on_report(from, text);
    case NodeFrame::proposal:
      return catalogue_.on_proposal(text);
    case NodeFrame::dismissal:
      return on_dismissal(text);
    case NodeFrame::list_question:
      return roll_call_.on_question(from, text);
    case NodeFrame::list_answer:
      return roll_call_.on_answer(text);
    case NodeFrame::limits_question:
      return limit_questions_.on_question(from, text);
    case NodeFrame::limits_answer:
      return limit_questions_.on_answer(text);
    case NodeFrame::message_question:
      return repair_.on_question(from, text);
    case NodeFrame::message_answer:
      return repair_.on_answer(from, frame);
    case NodeFrame::replica_status_request:
      return memory_.on_frame(from, NodeFrame::replica_status_request, text);
    case NodeFrame::replica_status:
      return memory_.on_frame(from, NodeFrame::replica_status, text);
    case NodeFrame::snapshot_skip:
      return snapshots_.on_skip(from, text);
    case NodeFrame::disk_full:
      space_.on_report(from, true);
      return true;
    case NodeFrame::disk_has_space:
      space_.on_report(from, false);
      return true;
    default:
      break;
  }
  // What it says may end a leadership: everything that rests on it is written before.
  streams_.write_progress();
  return groups_.on_frame(from, frame);
}

void Replication::end_round() {
  if (!is_begun_ || !catalogue_.halt_reason().empty()) {
    return;
  }
  streams_.write_touched();
  if (context_.step.now >= look_at_) {
    look_at_ = context_.step.now + look_interval;
    look();
    watch_space();
  }
  transfers_.transfer_due();
  memory_.end_round();
  memory_reporter_.end_round();
  take_news();
  // After a halt, Raft counts entries as applied that the state does not contain.
  if (!waiting_.empty() && catalogue_.halt_reason().empty()) {
    for (const GroupId id : std::vector<GroupId>(waiting_.begin(), waiting_.end())) {
      if (record(id).wants_checkpoint && try_paced_checkpoint(id)) {
        record(id).wants_checkpoint = false;
      }
    }
    take_news();
  }
  resume_waiting();
  if (catalogue_.halt_reason().empty() && relay_.end_round()) {
    streams_.write_touched();
    take_news();
  }
  for (const auto& [group, sequence] : context_.wanted_repairs) {
    repair_.want(group, sequence);
  }
  for (const GroupId group : context_.wanted_leader_transfers) {
    hand_over(group, {});
  }
  context_.wanted_repairs.clear();
  context_.wanted_leader_transfers.clear();
  if (context_.step.now >= check_at_ && catalogue_.halt_reason().empty()) {
    check_at_ = context_.step.now + seconds(1);
    check_records();
  }
}

void Replication::resume_waiting() {
  bool has_resumed = false;
  for (const GroupId id : std::exchange(waiting_, {})) {
    const StreamHost* const host = home_of(id);  // a snapshot may have unloaded it
    const bool is_ready = host == nullptr || !host->is_busy();
    if (is_ready && std::exchange(record(id).is_paused, false) && host != nullptr) {
      groups_.use(id)->apply_from(groups_.find(id)->applied());
      has_resumed = true;
    }
    if (is_ready && std::exchange(record(id).is_elected, false)) {
      begin_leading(id);
      has_resumed = true;
    }
    if (record(id).is_waiting()) {
      waiting_.insert(id);
    }
  }
  for (const GroupId id : receiver_.take_unloaded()) {
    if (groups_.find(id) != nullptr) {
      make_again(id);
    }
  }
  if (has_resumed) {
    take_news();
  }
}

void Replication::take_news() {
  for (std::vector<RaftNews> all = groups_.end_round(); !all.empty(); all = groups_.end_round()) {
    for (RaftNews& news : all) {
      // One that the news before has ended has nothing more to say.
      std::visit(
          [this](auto& each) {
            if (groups_.find(each.group) != nullptr && catalogue_.halt_reason().empty()) {
              on_news(each);
            }
          },
          news);
    }
    streams_.write_touched();
  }
}

void Replication::end_step() {
  groups_.end_step();
  tell_former_members();
  for (const MemberId peer : groups_.peers_to_write()) {
    if (ByteQueue* const room = links_.room_for(peer)) {
      groups_.write(peer, *room);
      links_.wrote(peer);
    }
  }
}

Instant Replication::wake_at() const {
  return std::min(
      {groups_.wake_at(), look_at_, transfers_.wake_at(), relay_.wake_at(), pacer_.wake_at()});
}

// ---- disk space ---------------------------------------------------------------------------------

void Replication::on(SpaceChanged& changed) {
  groups_.on(changed);
  watch_space();
}

void Replication::watch_space() {
  space_.update();
  for (const auto& [group, follower] : space_.transfers()) {
    hand_over(group, follower);
  }
}

void Replication::request_checkpoints() {
  for (const GroupId group : oversized_.on_journal_grown()) {
    leave(group);
  }
  std::as_const(groups_).for_each(
      [this](const RaftGroup& group) { wait(group.id()).wants_checkpoint = true; });
}

// A large index does not wait, because its checkpoint would only grow.
bool Replication::try_paced_checkpoint(GroupId id) {
  const StreamHost* const host = home_of(id);
  return host != nullptr && is_index_checkpoint_due(*host)
             ? try_checkpoint(id)
             : pacer_.run([&] { return try_checkpoint(id); });
}

// False: a snapshot transfer still needs the current checkpoint. Runs after take_news(), when the
// state machines have seen all that their groups count as applied.
bool Replication::try_checkpoint(GroupId id) {
  const RaftGroup* const group = groups_.find(id);
  // Without this, each election would pin a segment for as long as the group stays idle.
  const std::uint64_t settled = std::min(group->applied(), group->commit());
  if (id == catalogue_group) {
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

// ---- what groups tell ---------------------------------------------------------------------------

void Replication::on_news(LeaderChanged& news) {
  relay_.on_leader_changed(news.group, news.is_ours);
  if (news.group == catalogue_group) {
    catalogue_.on(news);
    if (news.is_ours) {
      advise_meta_leader_elected(context_);
    }
    return;
  }
  quorum_watch_.on_leader_changed(news.group, news.leader);
  StreamHost* const home = home_of(news.group);
  if (!news.is_ours) {
    snapshots_.forget(news.group);
    receiver_.forget(news.group);
    GroupRecord& known = record(news.group);
    known.is_elected = known.is_leading = known.is_unsettled = false;
    if (home != nullptr && home->is_astray()) {
      make_again(news.group);
    } else if (home != nullptr) {
      home->follow();
    }
    return;
  }
  begin_leading(news.group);
}

void Replication::on_news(EntriesCommitted& news) {
  if (news.group == catalogue_group) {
    carry_out(catalogue_.on(news));
    return;
  }
  if (record(news.group).reload != ReadTicket()) {
    return;  // the group repeats them after the checkpoint
  }
  for (const RaftEntry& entry : news.entries) {
    apply(news.group, entry);
  }
  if (const StreamHost* const home = home_of(news.group);
      home != nullptr &&
      home->state().backlog().bytes() > context_.step.memory.share(128, std::uint64_t{4} << 20U)) {
    pause(news.group);
  } else if (home != nullptr && is_index_checkpoint_due(*home)) {
    wait(news.group).wants_checkpoint = true;  // the commit does not advance during a catch-up
  }
}

void Replication::apply(GroupId group, const RaftEntry& entry) {
  if (groups_.find(group) == nullptr || receiver_.is_staging(group)) {
    return;  // an entry before this one could not be read, or the state has made way for a snapshot
  }
  const StoredEntry stored{entry.at.index, entry.at.term, entry.sequence,
                           whole(context_.step.pool, entry)};
  if (!streams_.apply(groups_.log_of(group), stored)) {
    leave(group);  // whoever cannot follow promises nothing
  }
}

void Replication::on_news(CommitAdvanced& news) {
  if (news.group == catalogue_group) {
    carry_out(catalogue_.on(news));
  } else if (StreamHost* const home = home_of(news.group)) {
    home->on_durable(news.index);
    if (home->log().is_in_memory()) {
      memory_.on_commit(*home);
    } else if (is_index_checkpoint_due(*home)) {
      wait(news.group).wants_checkpoint = true;
    }
  }
}

void Replication::on_news(EntriesUndone& news) {
  if (news.group == catalogue_group) {
    catalogue_.undo();
  } else {
    make_again(news.group);
  }
}

// What this node acted on as the leader, others never had: the stream is made again from its
// checkpoint and what is certain behind that.
void Replication::make_again(GroupId group) {
  const LogId log = groups_.log_of(group);
  streams_.drop(log);
  groups_.use(group)->pause_applying();
  GroupRecord& known = record(group);
  known.is_paused = known.is_elected = false;
  known.reload = {++context_.reads_made};
  context_.step.store->list.emplace_back(
      ReadCheckpoint{known.reload, log, ReadCheckpoint::Defer::large_index});
}

void Replication::on(CheckpointRead& read) {
  if (snapshots_.on(read) || memory_.consume(read)) {
    return;
  }
  // Meanwhile this server may have left the group, read again or installed a snapshot.
  const RaftGroup* const group = groups_.find_by_log(read.log);
  if (group == nullptr || record(group->id()).reload != read.ticket) {
    return;
  }
  const GroupId id = group->id();
  record(id).reload = {};
  if (receiver_.is_staging(id)) {
    return;
  }
  take_raft_state(read.parts);
  if (read.is_damaged) {
    read.parts.clear();
  }
  if (read.index != 0 && !streams_.restore(read.log, read.index, read.parts, read.deferred)) {
    leave(id);
    return;
  }
  groups_.use(id)->apply_from(read.index);
}

void Replication::on_news(MembershipCommitted& news) {
  const RaftGroup& group = *groups_.find(news.group);
  if (group.is_leading()) {
    record(news.group).is_unsettled = true;
  }
  if (group.is_former()) {
    reassigned_.insert(news.group);
  }
}

void Replication::on_news(ReadAnswered& news) {
  if (StreamHost* const home = home_of(news.group)) {
    home->replica().replies().on_read_index(news.ticket, news.is_granted);
  }
}

void Replication::on_news(SnapshotWanted& news) {
  if (news.group != catalogue_group) {
    snapshots_.on(news);
  } else {
    metadata_snapshots_.send(news);
  }
}

void Replication::on_news(CheckpointNeeded& news) {
  StreamHost* const home = home_of(news.group);
  if (news.group == catalogue_group) {
    catalogue_.save_checkpoint();
  } else if (home != nullptr && home->has_news_for_checkpoint() && may_save(home->log_id())) {
    home->save_checkpoint();
  }
}

void Replication::on_news(SnapshotArrived& news) {
  if (news.group != catalogue_group) {
    receiver_.on(news);
    if (home_of(news.group) != nullptr) {
      record(news.group).reload = {};  // the snapshot is newer than the checkpoint being read
    }
  } else if (metadata_snapshots_.receive(news)) {
    has_settled_ = false;
    relay_.on_all_assignments();
  }
}

}  // namespace rubus
