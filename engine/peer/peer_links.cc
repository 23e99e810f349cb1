#include "engine/links/peer_links.h"

#include <algorithm>

#include "engine/accounts/account_imports.h"
#include "engine/base/ensure.h"
#include "engine/peer/peer_link.h"
#include "engine/peer/sibling_session.h"
#include "engine/routing/service.h"
#include "engine/session/client_connection.h"

namespace rubus {

namespace {

InterestSide side_of_peer(const Subscription& subscription) {
  const PeerLink& peer = *subscription.peer;
  const bool is_leaf_cluster = subscription.origin != 0;
  switch (peer.kind()) {
    case ConnectionKind::route:
      return is_leaf_cluster ? InterestSide::leaf_routed : InterestSide::routes;
    case ConnectionKind::sibling:
      return is_leaf_cluster ? InterestSide::leaf_routed : InterestSide::siblings;
    case ConnectionKind::leaf:
      return peer.role.is_spoke ? InterestSide::leaf_hub : InterestSide::leaf_direct;
    case ConnectionKind::client:
    case ConnectionKind::mqtt:
      break;
  }
  ensure(false, "a client is no peer");
  return InterestSide::local;
}

}  // namespace

InterestSide side_of(const Subscription& subscription) {
  switch (subscription.kind) {
    case SubscriptionKind::client:
      return InterestSide::local;
    case SubscriptionKind::shadow: {
      const InterestSide side = side_of(*subscription.shadow->original);
      if (side == InterestSide::leaf_hub) {
        return InterestSide::hub_imports;
      }
      return side == InterestSide::stand_ins ? side : InterestSide::local;
    }
    case SubscriptionKind::peer:
      return side_of_peer(subscription);
    case SubscriptionKind::service:
      if (subscription.service->kind == ServiceKind::stand_in) {
        return InterestSide::stand_ins;
      }
      return subscription.service->kind == ServiceKind::service_import ? InterestSide::imports
                                                                       : InterestSide::local;
  }
  ensure(false, "every subscription has a kind");
  return InterestSide::local;
}

ConnectionKind peer_kind_of(const Subscription& subscription) { return subscription.peer->kind(); }

bool peer_reads_paths(const Subscription& subscription) {
  return subscription.peer->role.reads_paths;
}

bool is_of_closed_connection(const Subscription& subscription) {
  const Subscription& own = original_of(&subscription);
  return own.kind == SubscriptionKind::peer ? !own.peer->is_joined()
                                            : own.session != nullptr && own.session->is_closing();
}

void PeerLinks::join(PeerLink& link) {
  ensure(std::find(links_.begin(), links_.end(), &link) == links_.end(), "a link joins once");
  links_.push_back(&link);
  ++changes_;
}

void PeerLinks::leave(PeerLink& link) {
  const auto place = std::find(links_.begin(), links_.end(), &link);
  ensure(place != links_.end(), "only a link that joined can leave");
  links_.erase(place);
  ++changes_;
}

void PeerLinks::note_interest_backlog(Instant now) {
  if (!subscriber_pacing_.note_backlog(now)) {
    return;
  }
  for (PeerLink* const link : links_) {
    if (link->is_sibling()) {
      link->send("INFO {\"interest_backlog\":true}\r\n");
    }
  }
}

bool PeerLinks::has_full_sibling() const {
  return std::any_of(links_.begin(), links_.end(),
                     [](const PeerLink* link) { return link->is_full_sibling(); });
}

void PeerLinks::on_change(Account& account, const InterestChange& change) const {
  if (!is_news(change)) {
    return;
  }
  for (PeerLink* link : links_) {
    link->announcer.on_change(account, change);
  }
}

void PeerLinks::on_mappings(const Account& account, const SubjectMappings& before) const {
  for (PeerLink* const link : links_) {
    if (link->kind() == ConnectionKind::leaf && link->account == &account) {
      link->announcer.on_mappings(before);
    }
  }
}

bool PeerLinks::hub_forbids(const Account* account, std::string_view subject,
                            std::string_view queue) const {
  return std::ranges::any_of(links_, [&](const PeerLink* link) {
    return link->role.is_spoke && link->account == account && !link->is_permitted(subject, queue);
  });
}

bool PeerLinks::is_hub(OriginNumber cluster) const {
  return std::ranges::any_of(links_, [cluster](const PeerLink* link) {
    return link->role.is_spoke && link->role.origin == cluster;
  });
}

void PeerLinks::tell_connections(const Account& account) const {
  for (PeerLink* const link : links_) {
    if (link->is_sibling()) {
      link->send(sibling_connections_line(account));
    }
  }
}

bool PeerLinks::sync_shards(ConnectionId client) {
  bool has_sibling = false;
  for (PeerLink* const link : links_) {
    if (link->is_sibling()) {
      has_sibling = true;
      ++link->unanswered_syncs;
      link->send("PING\r\n");
    }
  }
  if (has_sibling) {
    syncing_clients_.push_back(client);
  }
  return has_sibling;
}

std::optional<ConnectionId> PeerLinks::take_synced_client() {
  const auto owes_oldest = [this](const PeerLink* link) {
    return link->unanswered_syncs >= syncing_clients_.size();
  };
  if (syncing_clients_.empty() || std::any_of(links_.begin(), links_.end(), owes_oldest)) {
    return std::nullopt;
  }
  const ConnectionId client = syncing_clients_.front();
  syncing_clients_.pop_front();
  return client;
}

OriginNumber PeerLinks::acquire_origin(std::string_view name) {
  if (name.empty()) {
    return 0;
  }
  OriginNumber number = find_origin(name);
  if (number == 0) {
    if (free_origins_.empty()) {
      origins_.emplace_back();
      free_origins_.push_back(static_cast<OriginNumber>(origins_.size()));
    }
    number = free_origins_.back();
    free_origins_.pop_back();
    origins_[number - 1].name = name;
    origin_numbers_.emplace(std::string(name), number);
  }
  ++origins_[number - 1].users;
  return number;
}

void PeerLinks::release_origin(OriginNumber number) {
  if (number == 0) {
    return;
  }
  ensure(number <= origins_.size(), "an origin number was given out before");
  Origin& origin = origins_[number - 1];
  ensure(origin.users > 0, "an origin is released as often as it was acquired");
  if (--origin.users == 0) {
    origin_numbers_.erase(origin.name);
    origin.name.clear();
    free_origins_.push_back(number);
  }
}

OriginNumber PeerLinks::find_origin(std::string_view name) const {
  const auto found = origin_numbers_.find(name);
  return found == origin_numbers_.end() ? 0 : found->second;
}

std::string_view PeerLinks::origin_name(OriginNumber number) const {
  ensure(number <= origins_.size(), "an origin number was given out before");
  return number == 0 ? std::string_view() : std::string_view(origins_[number - 1].name);
}

}  // namespace rubus
