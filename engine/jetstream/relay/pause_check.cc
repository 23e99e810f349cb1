#include "engine/jetstream/relay/pause_check.h"

#include <algorithm>
#include <utility>

#include "engine/meta/shared_log.h"
#include "engine/peer/peer_link.h"

namespace rubus {

namespace {

// Includes the time to replace connections that the peers have closed.
constexpr Duration pause_check_max = seconds(2);
// Once a majority has answered, the others are probably down.
constexpr Duration minority_wait_max = milliseconds(400);
// Without a limit, a starved server would never pass anything on.
constexpr std::uint32_t pause_renewals_max = 1;

void send_pause_line(PeerLink& route, LeaderNotice::Kind kind, std::uint64_t number) {
  route.send(leader_notice_line({kind, catalogue_group, {number, 0}}));
}

}  // namespace

bool PauseCheck::begin_step(Instant now, bool may_probe) {
  const bool was_paused = now > std::exchange(last_step_, now) + RaftSettings().election_timeout;
  if (!was_paused || !may_probe || (is_waiting() && renewals_ == pause_renewals_max)) {
    if (is_waiting() && now >= deadline_) {
      awaited_.clear();
    }
    return false;
  }
  renewals_ = is_waiting() ? renewals_ + 1 : 0;
  deadline_ = now + pause_check_max;
  ++number_;
  answers_ = 0;
  for (const auto& [member, route] : routes_) {
    awaited_.insert(route->remote_id);
    send_pause_line(*route, LeaderNotice::Kind::probe, number_);
  }
  return is_waiting();
}

void PauseCheck::on_route_added(PeerLink& route) {
  if (const auto early = early_probes_.extract(route.remote_id)) {
    send_pause_line(route, LeaderNotice::Kind::probed, early.mapped());
  }
  if (awaited_.contains(route.remote_id)) {
    send_pause_line(route, LeaderNotice::Kind::probe, number_);
  }
}

void PauseCheck::on_route_closed(const PeerLink& route) { early_probes_.erase(route.remote_id); }

void PauseCheck::on_probe(PeerLink& route, const LeaderNotice& notice) {
  if (std::ranges::any_of(routes_, [&route](const auto& each) { return each.second == &route; })) {
    send_pause_line(route, LeaderNotice::Kind::probed, notice.tenure.term);
  } else {
    early_probes_[route.remote_id] = notice.tenure.term;
  }
}

void PauseCheck::on_answer(const PeerLink& route, const LeaderNotice& notice) {
  if (notice.tenure.term == number_ && awaited_.erase(route.remote_id) == 1 &&
      ++answers_ >= awaited_.size()) {
    deadline_ = std::min(deadline_, last_step_ + minority_wait_max);
  }
}

}  // namespace rubus
