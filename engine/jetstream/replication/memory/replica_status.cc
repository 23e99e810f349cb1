#include "engine/jetstream/replication/memory/replica_status.h"

#include <algorithm>

#include "engine/base/packed.h"

namespace rubus {

namespace {

bool can_win_election(const ReplicaStatus& candidate, const std::vector<ReplicaStatus>& all) {
  const auto is_voter = [&](const ReplicaStatus& each) {
    return std::count(candidate.voters.begin(), candidate.voters.end(), each.member) > 0;
  };
  const auto votes = std::count_if(all.begin(), all.end(), [&](const ReplicaStatus& each) {
    return each.is_whole && each.last <= candidate.last && is_voter(each);
  });
  return candidate.is_whole && static_cast<std::size_t>(votes) > candidate.voters.size() / 2;
}

}  // namespace

ReplicaStatus replica_status(MemberId member, const RaftGroup* group) {
  ReplicaStatus status;
  status.member = member;
  if (group != nullptr) {
    status.term = std::max<std::uint64_t>(group->term(), 1);
    status.vote = group->durable_vote();
    status.last = group->log().last();
    status.is_whole = group->is_whole();
    status.is_leader = group->role() == RaftRole::leader;
    status.voters = group->membership().voters;
  }
  return status;
}

std::string encode_replica_status(const ReplicaStatus& status) {
  std::string bytes;
  PackWriter writer(bytes);
  writer.number(status.term);
  writer.number(status.vote.value);
  writer.number(status.last.term);
  writer.number(status.last.index);
  writer.truth(status.is_whole);
  writer.truth(status.is_leader);
  for (const MemberId voter : status.voters) {
    writer.number(voter.value);
  }
  return bytes;
}

std::optional<ReplicaStatus> decode_replica_status(MemberId from, std::string_view bytes) {
  PackReader reader(bytes);
  ReplicaStatus status;
  status.member = from;
  status.term = reader.number();
  status.vote = {reader.number()};
  status.last = {reader.number(), reader.number()};
  status.is_whole = reader.truth();
  status.is_leader = reader.truth();
  while (!reader.rest().empty() && status.voters.size() < members_max) {
    status.voters.push_back({reader.number()});
  }
  if (!reader.is_done() || status.term >= term_max) {
    return std::nullopt;
  }
  return status;
}

const ReplicaStatus* choose_survivor(const std::vector<ReplicaStatus>& all) {
  const ReplicaStatus* best = nullptr;
  for (const ReplicaStatus& each : all) {
    if (each.is_leader || can_win_election(each, all)) {
      return nullptr;
    }
    if (each.term != 0 && (best == nullptr || each.last > best->last)) {
      best = &each;
    }
  }
  return best;
}

}  // namespace rubus
