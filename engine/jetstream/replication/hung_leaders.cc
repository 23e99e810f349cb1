#include "engine/jetstream/replication/hung_leaders.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace rubus {

void HungLeaders::update() {
  constexpr std::size_t new_probes_max = 64;  // in one step
  constexpr std::uint64_t bytes_per_probe = 48;
  if (!context_.step.is_disk_hung) {
    begin_at_ = Instant::never();
    probes_.clear();
    memory_.set(0);
    return;
  }
  // After a pause of the process, a disk seems hung until its results have been read.
  begin_at_ = std::min(begin_at_, context_.step.now + seconds(1));
  if (context_.step.now < begin_at_) {
    return;
  }
  std::vector<GroupId> unprobed;
  std::as_const(*context_.groups).for_each([&](const RaftGroup& group) {
    if (!group.is_leading() || group.followers().empty()) {
      return;
    }
    if (const LogPosition probe = probes_[group.id()]; probe.term == group.term()) {
      transfer(group, probe.index);
    } else if (unprobed.size() < new_probes_max) {
      unprobed.push_back(group.id());
    }
  });
  for (const GroupId id : unprobed) {
    probes_[id] = context_.groups->use(id)->append_probe();
  }
  memory_.set(probes_.size() * bytes_per_probe);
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
  if (!candidates.empty() && 2 * votes > group.membership().voters.size()) {
    transfers_.start(group.id(), candidates[turns_++ % candidates.size()]);
  }
}

}  // namespace rubus
