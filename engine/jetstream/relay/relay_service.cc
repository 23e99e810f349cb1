#include "engine/jetstream/relay/relay_service.h"

#include <algorithm>

#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/jetstream/host/publish_replies.h"
#include "engine/jetstream/relay/leader_choice.h"
#include "engine/jetstream/relay/unsent_messages.h"
#include "engine/links/peer_links.h"
#include "engine/peer/peer_link.h"

namespace rubus {

RelayService::RelayService(JetStreamContext& context, const StreamTable& streams,
                           const GroupTable& groups, const CatalogueKeeper& catalogue,
                           const MemberLinks& members)
    : context_(context),
      catalogue_(catalogue),
      members_(members),
      relay_(context, streams, catalogue),
      announcer_(context, streams, groups, catalogue, relay_) {
  router_.choose = [this, &streams](Account& account, const MessageSource& source,
                                    const PublishCommand& publish, const MatchResult& wanted) {
    return is_active_ ? relay_.choose(account, source, publish, wanted)
                      : choose_without_notices(catalogue_, streams, context_.step.queue_choice,
                                               account, source, publish, wanted);
  };
  router_.on_routed_answer = [this](const Account& account, const PublishCommand& publish) {
    relay_.on_routed_answer(account, publish);
  };
  router_.on_misdirected = [this](Account& account, const PublishCommand& publish) {
    if (may_be_repeated(publish)) {
      send_no_responders(context_.post, account, publish);
    }
  };
  router_.on_notice = [this](PeerLink& route, std::string_view text) {
    return on_notice(route, text);
  };
  router_.on_route_closed = [this](const PeerLink& route) { on_route_closed(route); };
  context_.delivery.leaders = &router_;
}

RelayService::~RelayService() { stop(); }

void RelayService::stop() {
  relay_.clear();
  is_active_ = false;
  context_.find_leader = nullptr;
  context_.delivery.leaders = nullptr;
}

void RelayService::on_assignment(GroupId group) {
  if (!is_active_) {
    return;
  }
  // The answer to the deletion follows on the same route, and may overtake the metadata.
  if (catalogue_.leads() && catalogue_.certain().find(group) == nullptr) {
    announcer_.announce_deletion(group);
  }
  relay_.on_assignment(group);
}

void RelayService::on_all_assignments() {
  if (is_active_) {
    relay_.on_all_assignments();
  }
}

void RelayService::begin_step() {
  const bool may_probe =
      is_active_ && catalogue_.certain().feature_level() >= feature::pause_probes;
  if (pause_check_.begin_step(context_.step.now, may_probe)) {
    relay_.suspend();
  }
}

Instant RelayService::wake_at() const {
  return is_active_ ? std::min({relay_.wake_at(), pause_check_.wake_at(), announcer_.wake_at()})
                    : Instant::never();
}

bool RelayService::end_round() {
  if (!is_active_ && catalogue_.certain().feature_level() >= feature::leader_relay) {
    is_active_ = true;
    context_.find_leader = [this](GroupId group) { return relay_.leader_of(group); };
    relay_.on_all_assignments();
    relay_.on_peer_added();
  }
  update_peers();
  if (!is_active_) {
    return false;
  }
  announcer_.announce_elected();
  if (!pause_check_.is_waiting()) {
    relay_.resume();
  }
  const bool has_answered = deletions().answer_due(context_.step.now);
  return relay_.end_round() || has_answered;
}

// A replication link notices a silent server long before a route does.
void RelayService::update_peers() {
  const auto has_relay = [this](MemberId member) {
    return catalogue_.peer_level(member) >= feature::leader_relay;
  };
  const auto is_gone = [&](const auto& each) { return !has_relay(each.first); };
  for (auto gone = std::ranges::find_if(routes_, is_gone); gone != routes_.end();
       gone = std::ranges::find_if(routes_, is_gone)) {
    on_route_closed(*gone->second);
  }
  if (routes_.size() == members_.all().size()) {
    return;
  }
  for (const auto& [member, session] : members_.all()) {
    if (routes_.contains(member) || !has_relay(member)) {
      continue;
    }
    const std::string& server_id = members_.find(member)->server_id;
    const std::vector<PeerLink*>& links = context_.accounts.links().all();
    const auto route = std::ranges::find_if(links, [&server_id](const PeerLink* link) {
      return link->kind() == ConnectionKind::route && link->remote_id == server_id;
    });
    // A notice follows the subscriptions of its stream.
    if (route != links.end() && !(*route)->announcer.is_busy()) {
      routes_.emplace(member, *route);
      announcer_.add_peer(**route);
      pause_check_.on_route_added(**route);
      relay_.on_peer_added();
    }
  }
}

bool RelayService::on_notice(PeerLink& route, std::string_view text) {
  const std::optional<LeaderNotice> notice = read_leader_notice(text);
  if (!notice.has_value()) {
    return false;
  }
  if (notice->kind == LeaderNotice::Kind::paused) {
    announcer_.on_paused(route, *notice);
  } else if (notice->kind == LeaderNotice::Kind::probe) {
    pause_check_.on_probe(route, *notice);
  } else if (notice->kind == LeaderNotice::Kind::probed) {
    pause_check_.on_answer(route, *notice);
  } else {
    relay_.on_notice(&route, *notice);
  }
  if (notice->kind == LeaderNotice::Kind::pausing || notice->kind == LeaderNotice::Kind::deleted) {
    route.send(leader_notice_line({LeaderNotice::Kind::paused, notice->group, notice->tenure}));
  }
  return true;
}

void RelayService::on_route_closed(const PeerLink& route) {
  announcer_.remove_peer(route);
  pause_check_.on_route_closed(route);
  relay_.on_leader_unreachable(route);
  erase_if(routes_, [&route](const auto& each) { return each.second == &route; });
}

}  // namespace rubus
