#include "engine/jetstream/replication/leader_transfers.h"

#include <algorithm>
#include <utility>

#include "engine/jetstream/host/stream_table.h"

namespace rubus {

namespace {

// Longer than other servers need to learn that a subscription is gone.
constexpr Duration withdrawal_time = milliseconds(50);

}  // namespace

StreamHost* LeaderTransfers::host_of(GroupId group) const {
  return streams_.find(groups_.log_of(group));
}

bool LeaderTransfers::start(GroupId group, MemberId to) {
  const RaftGroup* const known = groups_.find(group);
  if (known == nullptr || known->role() != RaftRole::leader || !known->has_heir(to)) {
    return false;
  }
  const bool is_new =
      scheduled_.emplace(group, Transfer{to, context_.step.now + withdrawal_time}).second;
  if (StreamHost* const host = host_of(group); is_new && host != nullptr) {
    host->conceal();
    withdrawn_.insert(group);
  }
  return true;
}

void LeaderTransfers::resume_failed() {
  for (auto at = withdrawn_.begin(); at != withdrawn_.end();) {
    const RaftGroup* const group = groups_.find(*at);
    StreamHost* const host = host_of(*at);
    if (scheduled_.find(*at) != scheduled_.end() ||
        (group != nullptr && group->is_handing_over())) {
      ++at;
      continue;
    }
    if (group != nullptr && group->role() == RaftRole::leader && host != nullptr) {
      host->reveal();
    }
    at = withdrawn_.erase(at);
  }
}

void LeaderTransfers::transfer_due() {
  for (auto at = scheduled_.begin(); at != scheduled_.end();) {
    if (at->second.at > context_.step.now) {
      ++at;
      continue;
    }
    const auto [id, transfer] = *at;
    at = scheduled_.erase(at);
    streams_.write_progress();
    if (StreamHost* const host = host_of(id)) {
      host->replica().flush_lazy_entries();  // the transferee must have the whole log on its disk
    }
    if (RaftGroup* const group = groups_.use(id)) {
      group->hand_over(transfer.to);
    }
  }
}

bool LeaderTransfers::start_all() {
  bool leads = false;
  std::as_const(groups_).for_each([&](const RaftGroup& group) {
    if (group.role() == RaftRole::leader) {
      leads = group.is_handing_over() || start(group.id(), {}) || leads;
    }
  });
  return leads;
}

void LeaderTransfers::forget(GroupId group) {
  scheduled_.erase(group);
  withdrawn_.erase(group);
}

Instant LeaderTransfers::wake_at() const {
  Instant at = Instant::never();
  for (const auto& [group, transfer] : scheduled_) {
    at = std::min(at, transfer.at);
  }
  return at;
}

}  // namespace rubus
