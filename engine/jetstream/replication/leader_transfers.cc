#include "engine/jetstream/replication/leader_transfers.h"

#include <algorithm>
#include <utility>

#include "engine/jetstream/context/round_share.h"
#include "engine/jetstream/host/publish_admission.h"
#include "engine/jetstream/host/stream_table.h"
#include "engine/jetstream/relay/relay_service.h"

namespace rubus {

namespace {

// Longer than servers without a relay need to learn that a subscription is gone.
constexpr Duration withdrawal_time = milliseconds(50);
// A stream whose disk is stuck never drains. With a quick transfer, this stays below the relays'
// limit.
constexpr Duration drain_time_max = seconds(3);
static_assert(drain_time_max < LeaderRelay::hold_time_max);
constexpr Duration drain_poll_interval = milliseconds(1);
constexpr Duration retry_interval = milliseconds(200);
// The request that began a trim is answered only by this server, which may be leaving. The stream
// serves meanwhile.
constexpr Duration trim_time_max = seconds(2);
constexpr Duration trim_poll_interval = milliseconds(10);
constexpr std::uint64_t work_per_phase = 800;
// Both servers may have to finish all transfers under way in one step. A slow one blocks no other.
constexpr std::ptrdiff_t recent_transfers_max = 24;
constexpr Duration recent_for = milliseconds(200);

bool is_trimming(const StreamHost* host) {
  return host != nullptr && !host->stream().trims().empty();
}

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
    transfer.drain_until = context_.step.now + trim_time_max;
  }
  place->second.can_wait = false;
  return true;
}

bool LeaderTransfers::has_open_batches(GroupId id) const {
  StreamHost* const host = host_of(id);
  return host != nullptr && host->admission().has_open_batches();
}

bool LeaderTransfers::offer(GroupId group, MemberId to) {
  if (transfers_.contains(group) || has_open_batches(group) || is_trimming(host_of(group)) ||
      !start(group, to)) {
    return false;
  }
  transfers_[group].can_wait = true;
  return true;
}

void LeaderTransfers::transfer_due() {
  RoundShare share(context_);
  const Instant now = context_.step.now;
  const auto is_recent = [now](const auto& each) {
    const Transfer& transfer = each.second;
    return transfer.phase > Phase::requested && transfer.phase < Phase::failed &&
           now < transfer.drain_until - drain_time_max + recent_for;
  };
  auto recent = std::ranges::count_if(transfers_, is_recent);
  for (auto at = transfers_.begin(); at != transfers_.end();) {
    if (at->second.phase == Phase::requested && now >= at->second.not_before &&
        std::exchange(recent, recent + 1) >= recent_transfers_max) {
      at->second.not_before = std::max(at->second.not_before, now + drain_poll_interval);
      ++at;
      continue;
    }
    at = advance(at->first, at->second, share) ? std::next(at) : transfers_.erase(at);
  }
}

// Returns false when the transfer is over.
bool LeaderTransfers::advance(GroupId id, Transfer& transfer, RoundShare& share) {
  const RaftGroup* const group = groups_.find(id);
  if (group == nullptr || group->role() != RaftRole::leader) {
    return false;
  }
  const Instant now = context_.step.now;
  if (transfer.phase == Phase::requested && now >= transfer.not_before && share.has_time()) {
    if (now < transfer.drain_until && is_trimming(host_of(id))) {
      transfer.not_before = now + trim_poll_interval;
    } else {
      pause(id, transfer);
    }
  }
  if (transfer.phase == Phase::ending_batches || transfer.phase == Phase::draining) {
    relay_.announcer().pause(id);  // returns the pull requests that have arrived since
  }
  if (transfer.phase == Phase::ending_batches && !relay_.announcer().awaits_batches(id)) {
    transfer.phase = Phase::draining;
    if (has_open_batches(id)) {
      relay_.announcer().repeat_pause(id);  // the relays now hold the rest of those batches
    }
    withdraw(id, transfer);
  }
  if (transfer.phase == Phase::draining && share.has_time()) {
    drain(id, transfer);
  }
  if (transfer.phase == Phase::transferring && !group->is_handing_over()) {
    resume(id, transfer);
  }
  return transfer.phase != Phase::failed || now < transfer.not_before;
}

void LeaderTransfers::pause(GroupId id, Transfer& transfer) {
  context_.step.work.charge(work_per_phase);
  transfer.phase = Phase::ending_batches;
  transfer.drain_until = context_.step.now + drain_time_max;
  relay_.announcer().pause(id);  // first, or relays would find the subscriptions gone
  transfer.republished.reset();
}

// Servers without a relay confirm nothing, so they get some time instead.
void LeaderTransfers::withdraw(GroupId id, Transfer& transfer) {
  if (transfer.can_wait && has_open_batches(id)) {
    resume(id, transfer);
  } else if (!relay_.is_active() || relay_.announcer().has_other_senders()) {
    transfer.not_before = context_.step.now + withdrawal_time;
    if (StreamHost* const host = host_of(id)) {
      host->conceal();
    }
  }
}

// The next leader republishes on other routes, where it could overtake this server's last messages.
bool LeaderTransfers::is_drained(GroupId id, Transfer& transfer) {
  StreamHost* const host = host_of(id);
  if (!relay_.announcer().is_drained(id)) {
    return false;
  }
  if (host == nullptr || !host->stream().config().republish.has_value()) {
    return true;
  }
  const Republisher& republisher = host->writer().republisher();
  if (!republisher.empty() || relay_.holds_output(id)) {
    transfer.republished.reset();
    return false;
  }
  if (transfer.republished == republisher.sent()) {
    return true;
  }
  transfer.republished = republisher.sent();
  relay_.announcer().repeat_pause(id);
  withdraw(id, transfer);
  return false;
}

void LeaderTransfers::drain(GroupId id, Transfer& transfer) {
  const Instant now = context_.step.now;
  if (now < transfer.not_before || (now < transfer.drain_until && !is_drained(id, transfer))) {
    return;
  }
  StreamHost* const host = host_of(id);
  if (host != nullptr) {
    host->consumers().hand_over();
    host->admission().fast_batches().hand_over(host->replica());
  }
  context_.step.work.charge(work_per_phase);
  streams_.write_progress();
  if (host != nullptr) {
    host->replica().flush_lazy_entries();  // the transferee must have the whole log on its disk
  }
  groups_.use(id)->hand_over(transfer.to);
  transfer.phase = Phase::transferring;
}

void LeaderTransfers::resume(GroupId id, Transfer& transfer) {
  if (StreamHost* const host = host_of(id)) {
    host->admission().fast_batches().cancel_handover(host->replica());
    host->reveal();
  }
  relay_.announcer().resume(id);
  transfer.phase = Phase::failed;
  transfer.not_before = context_.step.now + retry_interval;
}

bool LeaderTransfers::start_all() {
  if (std::ssize(transfers_) > recent_transfers_max && context_.step.now < rescan_at_) {
    return true;  // a server that stops asks in every step
  }
  bool leads = false;
  std::as_const(groups_).for_each([&](const RaftGroup& group) {
    if (group.role() == RaftRole::leader) {
      leads = group.is_handing_over() || start(group.id(), {}) || leads;
    }
  });
  rescan_at_ = leads ? context_.step.now + retry_interval : Instant();
  return leads;
}

Instant LeaderTransfers::wake_at() const {
  const Instant now = context_.step.now;
  Instant at = Instant::never();
  for (const auto& [group, transfer] : transfers_) {
    if (transfer.phase < Phase::transferring) {
      const Duration delay =
          transfer.phase == Phase::requested ? nanoseconds(1) : drain_poll_interval;
      at = std::min(at, std::max(transfer.not_before, now + delay));
    }
  }
  return at;
}

}  // namespace rubus
