#include "engine/jetstream/replication/leader_transfers.h"

#include <algorithm>
#include <utility>

#include "engine/jetstream/host/stream_table.h"
#include "engine/jetstream/relay/relay_service.h"

namespace rubus {

namespace {

// Longer than servers without a relay need to learn that a subscription is gone.
constexpr Duration withdrawal_time = milliseconds(50);
// A stream whose disk is stuck never drains. With the transfer, this stays below the relays' limit.
constexpr Duration drain_time_max = seconds(3);
static_assert(drain_time_max < LeaderRelay::hold_time_max);
constexpr Duration drain_poll_interval = milliseconds(1);
constexpr Duration retry_interval = milliseconds(200);

}  // namespace

StreamHost* LeaderTransfers::host_of(GroupId group) const {
  return streams_.find(groups_.log_of(group));
}

bool LeaderTransfers::start(GroupId group, MemberId to) {
  const RaftGroup* const known = groups_.find(group);
  if (known == nullptr || known->role() != RaftRole::leader || !known->has_heir(to)) {
    return false;
  }
  const auto [place, is_new] = transfers_.try_emplace(group);
  if (Transfer& transfer = place->second; is_new || transfer.phase == Phase::failed) {
    transfer.phase = Phase::requested;
    transfer.to = to;
  }
  return true;
}

void LeaderTransfers::transfer_due() {
  for (auto at = transfers_.begin(); at != transfers_.end();) {
    at = advance(at->first, at->second) ? std::next(at) : transfers_.erase(at);
  }
}

// Returns false when the transfer is over.
bool LeaderTransfers::advance(GroupId id, Transfer& transfer) {
  const RaftGroup* const group = groups_.find(id);
  if (group == nullptr || group->role() != RaftRole::leader) {
    return false;
  }
  const Instant now = context_.step.now;
  if (transfer.phase == Phase::requested && now >= transfer.not_before) {
    begin_draining(id, transfer);
  }
  if (transfer.phase == Phase::draining) {
    drain(id, transfer);
  }
  if (transfer.phase == Phase::transferring && !group->is_handing_over()) {
    if (StreamHost* const host = host_of(id)) {
      host->reveal();
    }
    relay_.announcer().resume(id);
    transfer.phase = Phase::failed;
    transfer.not_before = now + retry_interval;
  }
  return transfer.phase != Phase::failed || now < transfer.not_before;
}

void LeaderTransfers::begin_draining(GroupId id, Transfer& transfer) {
  const Instant now = context_.step.now;
  transfer.phase = Phase::draining;
  transfer.drain_until = now + drain_time_max;
  relay_.announcer().pause(id);  // first, or relays would find the subscriptions gone
  if (!relay_.is_active() || relay_.announcer().has_other_senders()) {
    transfer.not_before = now + withdrawal_time;
    if (StreamHost* const host = host_of(id)) {
      host->conceal();
    }
  }
}

void LeaderTransfers::drain(GroupId id, Transfer& transfer) {
  const Instant now = context_.step.now;
  relay_.announcer().pause(id);  // returns the pull requests that have arrived since
  if (now < transfer.not_before ||
      (now < transfer.drain_until && !relay_.announcer().is_drained(id))) {
    return;
  }
  streams_.write_progress();
  if (StreamHost* const host = host_of(id)) {
    host->replica().flush_lazy_entries();  // the transferee must have the whole log on its disk
  }
  groups_.use(id)->hand_over(transfer.to);
  transfer.phase = Phase::transferring;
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

Instant LeaderTransfers::wake_at() const {
  const Instant now = context_.step.now;
  Instant at = Instant::never();
  for (const auto& [group, transfer] : transfers_) {
    if (transfer.phase == Phase::requested || transfer.phase == Phase::draining) {
      const Duration delay =
          transfer.phase == Phase::draining ? drain_poll_interval : nanoseconds(1);
      at = std::min(at, std::max(transfer.not_before, now + delay));
    }
  }
  return at;
}

}  // namespace rubus
