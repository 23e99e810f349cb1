#include "engine/observer/raft_report.h"

#include <utility>

#include "engine/base/text_number.h"
#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/jetstream/jetstream.h"
#include "engine/observer/event_clock.h"

namespace rubus {

namespace {

std::pair<EventKind, std::string_view> kind_and_reason(RaftEventKind kind) {
  switch (kind) {
    case RaftEventKind::leader_timed_out:
      return {EventKind::leader_lost, "no heartbeat"};
    case RaftEventKind::leader_disconnected:
      return {EventKind::leader_lost, "connection closed"};
    case RaftEventKind::candidate_after_timeout:
      return {EventKind::candidate, "election timeout"};
    case RaftEventKind::candidate_after_transfer:
      return {EventKind::candidate, "leadership transfer"};
    case RaftEventKind::voted:
      return {EventKind::voted, ""};
    case RaftEventKind::elected_after_timeout:
      return {EventKind::elected, "election timeout"};
    case RaftEventKind::elected_after_transfer:
      return {EventKind::elected, "leadership transfer"};
    case RaftEventKind::elected_after_loss:
      return {EventKind::elected, "acknowledged messages may be lost"};
    case RaftEventKind::following:
      return {EventKind::following, ""};
    case RaftEventKind::stepped_down_for_term:
      return {EventKind::stepped_down, "higher term"};
    case RaftEventKind::stepped_down_for_transfer:
      return {EventKind::stepped_down, "leadership transfer"};
    case RaftEventKind::stepped_down_without_quorum:
      return {EventKind::stepped_down, "no quorum"};
    case RaftEventKind::stepped_down_for_storage:
      return {EventKind::stepped_down, "storage failure"};
    case RaftEventKind::stepped_down_after_removal:
      return {EventKind::stepped_down, "removed from the group"};
    case RaftEventKind::membership_changed:
      return {EventKind::membership, ""};
    case RaftEventKind::snapshot_started:
      return {EventKind::snapshot_started, "the log no longer has the entries it needs"};
    case RaftEventKind::snapshot_installed:
      return {EventKind::snapshot_installed, ""};
    case RaftEventKind::group_removed:
      break;
  }
  return {EventKind::group_removed, ""};
}

std::string membership_text(const JetStream& jetstream, const Membership& membership) {
  std::string text;
  for (const auto* const members : {&membership.voters, &membership.learners}) {
    for (const MemberId member : *members) {
      text.append(text.empty() ? "" : ",").append(name_of_member(jetstream, member));
      text.append(members == &membership.learners ? "(learner)" : "");
    }
  }
  return text;
}

}  // namespace

GroupName name_of_group(const JetStream& jetstream, GroupId group) {
  const JetStreamContext& context = jetstream.context();
  if (group == catalogue_group) {
    return {{}, meta_group_name};
  }
  if (const CatalogueStream* const stream = context.catalogue->latest().find(group)) {
    return {stream->account, stream->config.name};
  }
  if (const StreamHost* const host = jetstream.streams().find(context.groups->log_of(group))) {
    return {host->account().name(), host->stream().config().name};
  }
  return {};
}

std::string name_of_member(const JetStream& jetstream, MemberId member) {
  if (member.value == 0) {
    return {};
  }
  const std::string_view name = jetstream.context().catalogue->known_name(member);
  return name.empty() ? number_text(member.value) : std::string(name);
}

void report_raft_events(const JetStream& jetstream, Output& output) {
  GroupTable* const groups = jetstream.context().groups;
  if (groups == nullptr) {
    return;
  }
  for (const RaftEvent& raft : groups->take_events()) {
    const RaftGroup* const group = groups->find(raft.group);
    const auto [kind, reason] = kind_and_reason(raft.kind);
    const bool is_solo = group != nullptr && group->membership().voters.size() == 1;
    if (is_solo && kind == EventKind::candidate) {
      continue;
    }
    const GroupName name = name_of_group(jetstream, raft.group);
    HistoryEvent& event = output.events.emplace_back();
    event.kind = kind;
    event.detail = is_solo && kind == EventKind::elected ? "only member" : reason;
    event.account = name.account;
    event.stream = name.stream;
    event.group = static_cast<std::int64_t>(raft.group.value);
    event.term = static_cast<std::int64_t>(raft.term);
    event.index = static_cast<std::int64_t>(raft.index);
    event.peer = name_of_member(jetstream, raft.peer);
    event.duration_us = whole_microseconds(raft.silence);
    if (group == nullptr) {
      continue;
    }
    event.replicas = static_cast<std::int64_t>(group->membership().voters.size());
    if (kind == EventKind::membership) {
      event.detail = membership_text(jetstream, group->membership());
    }
    if (kind != EventKind::voted && !(is_solo && kind == EventKind::elected)) {
      output.logs.push_back({LogLevel::info, visible_text(event_text(event))});
    }
  }
}

}  // namespace rubus
