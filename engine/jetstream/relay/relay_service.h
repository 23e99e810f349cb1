// RelayService: connects this server's LeaderRelay and LeaderAnnouncer to Delivery and the routes.
// It does nothing until the cluster has reached feature::leader_relay.
#pragma once

#include <string_view>

#include "engine/jetstream/relay/leader_announcer.h"
#include "engine/jetstream/relay/leader_relay.h"
#include "engine/jetstream/relay/pause_check.h"
#include "engine/links/member_links.h"
#include "engine/routing/leader_router.h"

namespace rubus {

class RelayService {
 public:
  RelayService(JetStreamContext& context, const StreamTable& streams, const GroupTable& groups,
               const CatalogueKeeper& catalogue, const MemberLinks& members);
  ~RelayService();
  RelayService(const RelayService&) = delete;
  RelayService& operator=(const RelayService&) = delete;

  bool is_active() const { return is_active_; }
  LeaderAnnouncer& announcer() { return announcer_; }
  DeletionReceipts& deletions() { return announcer_.deletions(); }
  void on_assignment(GroupId group);
  void on_all_assignments();
  void begin_step();
  // Returns true if streams may have new entries to write.
  bool end_round();
  Instant wake_at() const;
  bool awaits_peers() const { return is_active_ && pause_check_.is_waiting(); }
  bool has_waiting_senders() const { return relay_.has_waiting_senders(); }
  bool holds_output(GroupId except) const { return relay_.holds_output(except); }
  // JetStream has stopped on this server, for good.
  void stop();
  // The server is about to close its clients.
  void shut_down() { relay_.shut_down(); }

 private:
  bool on_notice(PeerLink& route, std::string_view text);
  void on_route_closed(const PeerLink& route);
  void update_peers();

  JetStreamContext& context_;
  const CatalogueKeeper& catalogue_;
  const MemberLinks& members_;
  LeaderRelay relay_;
  LeaderAnnouncer announcer_;
  LeaderRouter router_;
  PauseCheck::Routes routes_;  // to the servers that have a replication link too
  PauseCheck pause_check_{routes_};
  bool is_active_ = false;
};

}  // namespace rubus
