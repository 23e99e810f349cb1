// What the catalogue wants, and what becomes of it: groups begin, change and end.
#include <algorithm>

#include "engine/base/ensure.h"
#include "engine/jetstream/catalogue/node_frames.h"
#include "engine/jetstream/host/publish_admission.h"
#include "engine/jetstream/host/stream_table.h"
#include "engine/jetstream/replication/replication.h"
#include "engine/raft/raft_frame.h"

namespace rubus {

namespace {

constexpr Duration owed_max = seconds(10);  // clients do not wait longer
constexpr std::size_t askers_max = 256;     // for one stream

bool has(const std::vector<MemberId>& members, MemberId member) {
  return std::find(members.begin(), members.end(), member) != members.end();
}

std::uint64_t reply_bytes(const AssignmentReply& reply) {
  const RequestOrigin& origin = reply.origin;
  return 256 + reply.inbox.size() + origin.subject.size() + origin.body.size() +
         origin.client.size();
}

}  // namespace

GroupRecord& Replication::record(GroupId group) {
  ensure(groups_.find(group) != nullptr, "only a local group has state");
  return records_[group];
}

GroupRecord& Replication::wait(GroupId group) {
  waiting_.insert(group);
  return record(group);
}

void Replication::pause(GroupId group) {
  groups_.use(group)->pause_applying();
  wait(group).is_paused = true;
}

// Only after all news has been handled.
void Replication::check_records() {
  for (const auto& [id, known] : records_) {
    const RaftGroup* const group = groups_.find(id);
    if (group == nullptr) {
      ensure(!known.needs_group(), "leaving a group erases its record");
      continue;
    }
    const StreamHost* const host = streams_.find(group->log_id());
    ensure(!known.is_leading || group->role() == RaftRole::leader, "only a Raft leader leads");
    ensure(host == nullptr || !host->leads() || known.is_leading, "a leading stream is recorded");
    ensure(host == nullptr || known.reload == ReadTicket(), "a stream is loaded only once");
    ensure(!known.is_waiting() || waiting_.contains(id), "a waiting group is visited");
  }
}

// Until then the assignments may be older than what the streams have already applied.
bool Replication::has_current_metadata() const {
  return catalogue_.is_current() && catalogue_.group().lag() == 0;
}

void Replication::carry_out(const std::vector<CatalogueKeeper::Change>& changes) {
  for (const CatalogueKeeper::Change& change : changes) {
    if (barrier_.on_committed(change.command)) {
      for (const auto& [id, known] : records_) {
        if (known.is_unsettled) {
          reassigned_.insert(id);
        }
      }
    }
    if (const auto* const reseeded = std::get_if<MemoryStreamReseeded>(&change.command)) {
      memory_.on_decision(*reseeded);
    }
    if (change.group == GroupId()) {
      continue;
    }
    reassigned_.insert(change.group);
    relay_.on_assignment(change.group);
    if (const auto* const unwanted = std::get_if<StreamUnwanted>(&change.command);
        unwanted != nullptr && catalogue_.leads()) {
      announce_deletion(context_, streams_, *unwanted, change.deleted_name, nullptr);
    }
    if (std::holds_alternative<RestoreEnded>(change.command)) {
      records_[change.group].replies.clear();  // or a later leader would answer as for a creation
    }
    const auto* const wanted = std::get_if<StreamWanted>(&change.command);
    if (wanted != nullptr && wanted->answer != StreamAnswer::none &&
        records_[change.group].replies.size() < askers_max) {
      const RaftGroup* const group = groups_.find(change.group);
      const bool may_repeat = !has_settled_ || group == nullptr || !group->is_leading();
      records_[change.group].replies.push_back({wanted->reply, wanted->answer, wanted->origin,
                                                may_repeat, context_.step.now + owed_max});
      reply_memory_.add(reply_bytes(records_[change.group].replies.back()));
    }
  }
  settle_streams();
}

void Replication::settle_streams() {
  if (!has_current_metadata()) {
    return;
  }
  const Catalogue& catalogue = catalogue_.certain();
  if (!std::exchange(has_settled_, true)) {
    std::as_const(groups_).for_each(
        [this](const RaftGroup& group) { reassigned_.insert(group.id()); });
    for (const auto& [group, stream] : catalogue.streams()) {
      reassigned_.insert(group);
    }
    for (const auto& [log, lost] : streams_.lost()) {
      if (lost.is_oversized && is_shared(log)) {
        reassigned_.insert(group_of(log));
      }
    }
  }
  for (const GroupId group : adoption_.attach_adopted()) {
    make_again(group);
    reassigned_.insert(group);
  }
  reassigned_.erase(catalogue_group);
  for (const GroupId group : std::exchange(reassigned_, {})) {
    settle_stream(group);
    if (groups_.find(group) != nullptr) {
      record(group).is_unsettled = true;
      bring_in_line(group);
    }
  }
}

// A log that the catalogue no longer knows was given up by everybody, if it is old enough for the
// catalogue to have known it; one that it does not know yet is left alone.
void Replication::settle_stream(GroupId id) {
  const Catalogue& catalogue = catalogue_.certain();
  const CatalogueStream* const stream = catalogue.find(id);
  const RaftGroup* const group = groups_.find(id);
  const MemberId self = groups_.self();
  if (stream != nullptr && stream->config.storage == StorageKind::memory) {
    memory_.track(id);
  }
  if (stream != nullptr && has(stream->members, self)) {
    const std::uint64_t returns = stream->departures_of(self);
    const bool is_adopted_here =
        stream->adopted_log != LogId() && returns == 0 && has(stream->founders, self);
    if (group == nullptr && !is_adopted_here && returns <= returns_max &&
        !streams_.lost().contains(log_of(id, returns)) &&
        !streams_.lost().contains(memory_log_for(log_of(id, returns))) &&
        !memory_.is_migrating(id)) {
      found(id, *stream);
    }
    return;
  }
  if (group == nullptr) {
    if (stream == nullptr && id.value <= catalogue.applied()) {
      streams_.delete_lost_if([id](LogId log, const StreamTable::Lost& lost) {
        return lost.is_oversized && is_shared(log) && group_of(log) == id;
      });
    }
    return;
  }
  // The learner of a cancelled move never receives the entry that removes it.
  const bool is_abandoned =
      catalogue.feature_level() >= feature::stream_moves && catalogue.find_move(id) == nullptr &&
      !group->membership().is_voter(self) && group->role() == RaftRole::follower;
  if (stream == nullptr ? id.value <= catalogue.applied() : group->is_former() || is_abandoned) {
    give_up(id);
  } else if (stream != nullptr) {
    record(id).is_unassigned = true;
  }
}

// A replica that missed its removal is dismissed when its pre-vote reaches the leader. All members
// that it knows may have left as well, so it also asks the assigned ones. Term 0 is never granted.
void Replication::ask_for_dismissals() {
  if (context_.step.now < ask_for_dismissals_at_) {
    return;
  }
  ask_for_dismissals_at_ = context_.step.now + seconds(1);
  for (auto& [id, known] : records_) {
    const CatalogueStream* const stream =
        known.is_unassigned ? catalogue_.certain().find(id) : nullptr;
    known.is_unassigned = stream != nullptr && !has(stream->members, groups_.self());
    if (!known.is_unassigned || groups_.find(id)->leader() != MemberId()) {
      continue;
    }
    for (const MemberId member : stream->members) {
      if (ByteQueue* const queue = links_.room_for(member)) {
        write_frame(RaftLetter{id, member, {0, VoteRequest{{}, true}}}, context_.step.pool, *queue);
        links_.wrote(member);
      }
    }
  }
}

// Whoever was removed while it did not listen goes on asking for votes; nobody else would ever tell
// it.
void Replication::tell_former_members() {
  for (const auto& [member, group] : groups_.take_strangers()) {
    std::string text = begin_node_frame(NodeFrame::dismissal);
    PackWriter(text).number(group.value);
    send_node_frame(links_, context_.step.pool, member, text);
  }
}

// The word of a peer is not enough: the catalogue has to say so, too.
bool Replication::on_dismissal(std::string_view text) {
  PackReader reader = open_node_frame(text);
  const GroupId group{reader.number()};
  const CatalogueStream* const stream = catalogue_.certain().find(group);
  if (reader.is_done() && stream != nullptr && catalogue_.is_current() &&
      groups_.find(group) != nullptr &&
      std::find(stream->members.begin(), stream->members.end(), groups_.self()) ==
          stream->members.end()) {
    give_up(group);
  }
  return reader.is_done();
}

void Replication::found(GroupId id, const CatalogueStream& stream) {
  const std::uint64_t returns = stream.departures_of(groups_.self());
  const LogId log = memory_.choose_log(stream, log_of(id, returns));
  context_.step.store->list.emplace_back(OpenLog{log, false});
  RaftGroup& group = groups_.add(id, log);
  group.begin();
  // All of them write the same first entry. Whoever comes later, or again, is told by the others
  // who they are: the stream may have gone on without it.
  if (returns == 0 && has(stream.founders, groups_.self())) {
    std::vector<MemberId> members = stream.founders;
    std::sort(members.begin(), members.end());
    group.found({std::move(members), {}});
    if (stream.founders.front() == groups_.self()) {
      group.go_first();
    }
  } else {
    group.join();
  }
}

void Replication::on_stream_changed(LogId log) {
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

void Replication::leave(GroupId group) {
  snapshots_.forget(group);
  receiver_.forget(group);
  transfers_.forget(group);
  relay_.on_leader_changed(group, false);
  streams_.drop(groups_.log_of(group));
  groups_.remove(group);
  records_.erase(group);
  waiting_.erase(group);
}

void Replication::give_up(GroupId group) {
  const LogId log = groups_.log_of(group);
  if (StreamHost* const home = home_of(group)) {
    if (home->leads() && catalogue_.certain().find(group) == nullptr) {
      home->announce_consumer_deletions();
    }
    home->close();
  }
  leave(group);
  streams_.forget_index_generation(log);
  streams_.forget_lost(log);
  context_.step.store->list.emplace_back(DropLog{log});
}

void Replication::begin_leading(GroupId id) {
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
  if (home != nullptr) {
    if (group->has_declared_loss()) {
      durability_.announce_loss(*home);
    }
    home->lead();
    home->advisories().leader_elected(home->log());
    for (const auto& [name, consumer] : home->consumers()) {
      home->advisories().leader_elected(home->log(), &consumer->state());
    }
  }
  GroupRecord& known = record(id);
  known.barrier = home == nullptr ? 0 : barrier_.next();
  known.is_leading = known.is_unsettled = true;
  bring_in_line(id);
}

// Of a stream that this node leads.
void Replication::bring_in_line(GroupId id) {
  if (!has_current_metadata()) {
    return;
  }
  const CatalogueStream* const wanted = catalogue_.certain().find(id);
  const RaftGroup* const known = groups_.find(id);
  if (wanted == nullptr || known->role() != RaftRole::leader) {
    record(id).is_unsettled = false;
    return;
  }
  if (!known->is_leading() || !record(id).is_leading) {
    return;  // not ready yet, or in a leadership transfer that may still fail
  }
  if (const StreamHost* const host = home_of(id);
      host != nullptr && !(host->stream().config() == wanted->config) &&
      (host->is_busy() || !barrier_.has_passed(record(id).barrier))) {
    return;
  }
  const std::vector<AssignmentReply> replies = std::exchange(record(id).replies, {});
  if (!apply_assignment(context_, streams_, known->log_id(), *wanted, replies)) {
    record(id).is_unsettled = false;  // this server's configuration lacks the account
    hand_over(id, {});
    return;
  }
  durability_.on_assignment_applied(id, home_of(id));
  settle_members(*groups_.use(id), *wanted);
}

void Replication::reconcile_led_streams() {
  std::vector<GroupId> unsettled;
  reply_memory_.set(0);
  erase_if(records_, [&](auto& each) {
    GroupRecord& known = each.second;
    std::erase_if(known.replies, [this](const AssignmentReply& reply) {
      return reply.expires <= context_.step.now;
    });
    for (const AssignmentReply& reply : known.replies) {
      reply_memory_.add(reply_bytes(reply));
    }
    if (known.is_unsettled) {
      unsettled.push_back(each.first);
    }
    return known.replies.empty() && !known.needs_group();
  });
  for (const GroupId group : unsettled) {
    bring_in_line(group);
  }
}

// One member at a time, and first those who come: a stream never has fewer copies than it had. Of
// those who go, first whoever is away: what remains has to agree without it.
void Replication::settle_members(RaftGroup& group, const CatalogueStream& wanted) {
  const Membership now = group.membership();
  // An offline server stays a learner until it returns, so it comes last.
  for (const bool is_online : {true, false}) {
    for (const MemberId member : wanted.members) {
      if (!now.is_voter(member) && catalogue_.is_connected(member) == is_online) {
        group.change(now.is_learner(member) ? MembershipStep::promote : MembershipStep::add_learner,
                     member);
        return;
      }
    }
  }
  std::vector<MemberId> needless;
  for (const std::vector<MemberId>& members : {now.learners, now.voters}) {
    std::copy_if(members.begin(), members.end(), std::back_inserter(needless),
                 [&wanted](MemberId member) { return !has(wanted.members, member); });
  }
  if (needless.empty()) {
    const StreamMove* const move = catalogue_.certain().find_move(group.id());
    if (move == nullptr) {
      record(group.id()).is_unsettled = false;
    } else if (!group.is_changing_members()) {
      catalogue_.submit(MoveFinished{group.id(), move->assigned_at});
    }
    return;
  }
  const auto away = std::find_if(needless.begin(), needless.end(), [this](MemberId member) {
    return member != groups_.self() && !catalogue_.is_connected(member);
  });
  // This server goes last. Its successor removes it, so that the stream is drained first.
  const MemberId next = away != needless.end()               ? *away
                        : needless.front() == groups_.self() ? needless.back()
                                                             : needless.front();
  if (next != groups_.self() || !relay_.is_active() ||
      !(group.is_changing_members() || hand_over(group.id(), {}))) {
    group.change(MembershipStep::remove, next);
  }
}

// A transfer would end a slow batch, and balancing can wait for it.
bool Replication::balance(GroupId group, MemberId to) {
  StreamHost* const host = home_of(group);
  return (host == nullptr || !host->admission().has_open_batches()) && hand_over(group, to);
}

void Replication::exchange_reports() {
  reports_.update(adoption_.is_offering());
  note_offers();
}

void Replication::note_offers() {
  catalogue_.set_expects_streams(adoption_.is_offering() ||
                                 reports_.any_peer(&NodeReport::offers_streams));
}

// The peers say when: a removed server no longer receives the metadata log.
void Replication::stop_if_removed() {
  if (reports_.any_peer(&NodeReport::is_receiver_removed)) {
    stop_at_ = std::min(stop_at_, context_.step.now + seconds(2));
  }
  if (stop_at_ != Instant::never() && (!hand_over_all() || context_.step.now >= stop_at_)) {
    advise_server_removed(context_);
    catalogue_.halt(
        "this server was removed from the cluster; to add it again, start it with an empty store "
        "directory");
  }
}

void Replication::look() {
  catalogue_.look();
  if (catalogue_.is_out()) {
    hand_over_all();  // it serves no clients, and nobody else could
  }
  settle_streams();
  if (has_current_metadata()) {
    adoption_.offer();
    memory_.update();
    ask_for_dismissals();
  }
  exchange_reports();
  memory_reporter_.update();
  balancer_.update();
  quorum_watch_.update();
  stop_if_removed();
  roll_call_.look();
  limit_questions_.expire();
  repair_.look();
  snapshots_.sweep();
  receiver_.sweep();
  metadata_snapshots_.sweep();
  for (const auto& [group, follower] : oversized_.transfers()) {
    hand_over(group, follower);
  }
  reconcile_led_streams();
}

}  // namespace rubus
