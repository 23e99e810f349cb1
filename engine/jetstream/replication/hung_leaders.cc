#include "engine/jetstream/replication/hung_leaders.h"

#include <utility>
#include <vector>

namespace rubus {

void HungLeaders::update() {
  constexpr std::uint32_t checks_until_probe = 2;
  constexpr std::size_t probes_max = 64;  // in one step
  if (context_.step.now >= check_at_) {
    check_at_ = context_.step.now + seconds(1);
    find_suspects();
    ++hung_checks_;
  }
  hung_checks_ = context_.step.is_disk_hung ? hung_checks_ : 0;
  const std::uint32_t checks_until_transfer = stays_hung() ? 2 : 4;
  std::size_t probes = 0;
  for (auto& [id, suspect] : suspects_) {
    const RaftGroup* const group = context_.groups->find(id);
    if (suspect.checks < checks_until_probe || group == nullptr || !group->is_leading()) {
      continue;
    }
    if (suspect.probe.term != group->term()) {
      suspect.probe = context_.groups->use(id)->append_probe();  // which also forces a flush
      ++probes;
    } else if (suspect.checks >= checks_until_transfer) {
      transfer(*group, suspect.probe.index);
    }
    if (probes == probes_max) {
      break;
    }
  }
}

void HungLeaders::find_suspects() {
  constexpr std::uint64_t bytes_per_group = 64;
  const bool is_disk_hung = context_.step.is_disk_hung;
  SortedMap<GroupId, Suspect> before = std::exchange(suspects_, {});
  std::as_const(*context_.groups).for_each([&](const RaftGroup& group) {
    if (group.is_leading() && !group.followers().empty() &&
        (is_disk_hung || group.trails_quorum())) {
      const Suspect last = before[group.id()];
      const std::uint64_t durable = group.log().durable();
      suspects_[group.id()] = is_disk_hung || last.durable == durable
                                  ? Suspect{durable, last.checks + 1, last.probe}
                                  : Suspect{durable, 1, {}};
    }
  });
  memory_.set(suspects_.size() * bytes_per_group);
}

// This server cannot store a vote, so the followers must be a majority by themselves.
void HungLeaders::transfer(const RaftGroup& group, std::uint64_t probe) {
  std::size_t votes = 0;
  std::vector<MemberId> candidates;
  for (const FollowerProgress& each : group.followers()) {
    if (!group.membership().is_voter(each.id) || context_.groups->is_stopping(each.id)) {
      continue;
    }
    if (group.has_synced(each.id, probe)) {
      candidates.push_back(each.id);
      ++votes;
    } else if (each.is_counted && group.is_there(each) && each.match + 1 < probe) {
      ++votes;  // it may be waiting for entries from this server's disk
    }
  }
  if (!candidates.empty() && 2 * votes > group.membership().voters.size() &&
      (stays_hung() || group.log().durable() < probe)) {
    transfers_.start(group.id(), candidates[turns_++ % candidates.size()]);
  }
}

}  // namespace rubus
