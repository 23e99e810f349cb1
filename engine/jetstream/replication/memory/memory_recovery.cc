#include "engine/jetstream/replication/memory/memory_recovery.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/jetstream/catalogue/catalogue_keeper.h"

namespace rubus {

namespace {

bool is_listed(const std::vector<MemberId>& members, MemberId member) {
  return std::find(members.begin(), members.end(), member) != members.end();
}

}  // namespace

// A former replica may not have learned that it was moved. A removed server never returns.
std::vector<MemberId> MemoryRecovery::possible_holders(const CatalogueStream& stream) const {
  std::vector<MemberId> holders = stream.members;
  for (const auto& [member, count] : stream.departures) {
    if (!is_listed(holders, member)) {
      holders.push_back(member);
    }
  }
  std::erase_if(holders, [this](MemberId member) {
    return context_.catalogue->certain().find(member) == nullptr;
  });
  return holders;
}

void MemoryRecovery::update(const RaftGroup& group, const CatalogueStream& stream) {
  const MemberId self = context_.groups->self();
  // A replica that may not campaign never notices that its leader is gone, and one that receives a
  // snapshot notices it late.
  if (group.leader() != MemberId() && group.is_whole() && group.membership().is_voter(self) &&
      !group.is_receiving_snapshot()) {
    forget(group.id());
    return;
  }
  const Instant now = context_.step.now;
  constexpr Duration warning_delay = seconds(10);
  Poll& poll =
      polls_.try_emplace(group.id(), Poll{{}, 0, 0, now, now + warning_delay}).first->second;
  // A leader has sent entries since the others answered. Their answers would make this replica the
  // survivor, and its proposal would depose that leader.
  if (poll.responses[self].last != group.log().last()) {
    poll.responses.clear();
    poll.next_warning = std::max(poll.next_warning, now + warning_delay);
  }
  poll.responses[self] = replica_status(self, &group);
  std::vector<ReplicaStatus> all;
  MemberId missing;
  for (const MemberId member : possible_holders(stream)) {
    if (context_.catalogue->is_connected(member)) {
      send_node_frame(links_, context_.step.pool, member,
                      stream_note(NodeFrame::replica_status_request, {0, group.id(), {}}));
    } else if (member != self) {
      poll.responses.erase(member);
    }
    const auto found = poll.responses.find(member);
    if (found == poll.responses.end() ||
        (found->second.term == 0 && is_listed(stream.members, member))) {
      missing = member;
    } else {
      all.push_back(found->second);
    }
  }
  const ReplicaStatus* const survivor = choose_survivor(all);
  if (survivor == nullptr || survivor->member != self) {
    return;
  }
  const auto has_voted = [&](const ReplicaStatus& each) {
    return each.term == 0 || (each.term == poll.decided_term && each.vote == self);
  };
  if (missing != MemberId()) {
    if (now >= poll.next_warning) {
      poll.next_warning = now + seconds(60);
      warn(stream,
           "has no quorum and waits for server '" +
               std::string(context_.catalogue->known_name(missing)) +
               "', which may hold newer messages; start that server or remove it from the cluster");
    }
  } else if (std::all_of(all.begin(), all.end(), has_voted)) {
    take_over(group.id(), stream);
  } else if (now >= poll.next_proposal) {
    propose(group.id(), poll, all);
  }
}

// Repeats the term while it can still succeed, so that a slow disk cannot prevent progress.
void MemoryRecovery::propose(GroupId group, Poll& poll, const std::vector<ReplicaStatus>& all) {
  const MemberId self = context_.groups->self();
  std::uint64_t term = poll.proposed_term;
  for (const ReplicaStatus& each : all) {
    const bool is_pending =
        each.term == poll.decided_term && (each.vote == self || each.vote == MemberId());
    term = std::max(term, is_pending ? each.term : each.term + 1);
  }
  poll.proposed_term = term;
  poll.next_proposal = context_.step.now + seconds(1);
  context_.metadata->submit(MemoryStreamReseeded{group, term, self});
}

void MemoryRecovery::on_decision(const MemoryStreamReseeded& decision) {
  RaftGroup* const group = context_.groups->use(decision.group);
  if (group == nullptr || !group->vote_by_decision(decision.term, decision.survivor)) {
    return;
  }
  const auto poll = polls_.find(decision.group);
  if (poll != polls_.end() && decision.survivor == context_.groups->self()) {
    poll->second.decided_term = decision.term;
  }
}

void MemoryRecovery::take_over(GroupId id, const CatalogueStream& stream) {
  forget(id);
  RaftGroup& group = *context_.groups->use(id);
  Membership membership{possible_holders(stream), {}};
  std::erase_if(membership.voters, [&](MemberId member) {
    return member != context_.groups->self() && !is_listed(stream.members, member);
  });
  std::sort(membership.voters.begin(), membership.voters.end());
  warn(stream, group.log().last().index == 0
                   ? "starts empty because all of its replicas restarted"
                   : "continues from this server's replica because its quorum restarted; "
                     "messages that only the restarted servers held are lost");
  consumers_.on_takeover(group);
  group.lead_by_decision(membership);
}

void MemoryRecovery::warn(const CatalogueStream& stream, const std::string& text) const {
  context_.step.log(LogLevel::warning, "JetStream memory stream '" + stream.account + " > " +
                                           stream.config.name + "' " + text);
}

void MemoryRecovery::on_request(MemberId from, const StreamNote& request) {
  const GroupTable& groups = *context_.groups;
  const std::string status =
      encode_replica_status(replica_status(groups.self(), groups.find(request.group)));
  send_node_frame(links_, context_.step.pool, from,
                  stream_note(NodeFrame::replica_status, {0, request.group, status}));
}

bool MemoryRecovery::on_response(MemberId from, const StreamNote& response) {
  const std::optional<ReplicaStatus> status = decode_replica_status(from, response.text);
  if (const auto poll = polls_.find(response.group); poll != polls_.end() && status.has_value()) {
    poll->second.responses[from] = *status;
  }
  return status.has_value();
}

}  // namespace rubus
