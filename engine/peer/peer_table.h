// PeerTable: the other servers of the cluster: which to accept, and which to announce. Members are
// the servers that joined. Its RouteDialer opens the connections.
//
// Of several connections between two Rubus servers one end chooses, that with the smaller server
// id: it joins the first whose other end it knows, and says so by its first word behind INFO. The
// other end neither joins nor says anything before it hears that word, so that nothing is on its
// way on a connection that is closed as one too many. Where the other end may choose differently
// (nats-server closes the one it came to know later) or may have lost the first without our
// knowing, the second waits as a spare and takes over when the first goes.
// Source: cluster_protocol.md section B.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/peer/discovery/known_servers.h"
#include "engine/peer/discovery/route_dialer.h"
#include "engine/peer/peer_records.h"
#include "engine/peer/route_info.h"
#include "engine/seam/input.h"
#include "engine/step_context.h"

namespace rubus {

class RouteSession;

enum class Admission : std::uint8_t { joined, spare, refused };

class PeerTable {
 public:
  explicit PeerTable(StepContext& step);
  PeerTable(const PeerTable&) = delete;
  PeerTable& operator=(const PeerTable&) = delete;

  // What happened.
  void start();
  void on_options(const Options& before);

  // Of route sessions.
  void on_opened(RouteSession& session);
  // Whether the server at an address in doubt has been part of this cluster.
  bool recognises(DialTicket dial, const RouteInfo& info);
  Admission admit(RouteSession& session);
  void on_spare_timeout(RouteSession& session);
  // The other end wants this one, unless there is another one still.
  void on_spare_spoke(RouteSession& session);
  void on_closed(RouteSession& session);
  void on_gossip(RouteSession& from, const RouteInfo& info);
  void on_news(RouteSession& session);
  void announce_lame_duck();
  // Applies parked interest. A route reconnects only if some of its interest was dropped.
  void on_new_accounts();

  RouteDialer& dialer() { return dialer_; }
  const RouteDialer& dialer() const { return dialer_; }

  std::string_view cluster_name() const { return step_.cluster_name; }
  bool is_name_dynamic() const { return is_name_dynamic_; }
  // With a made-up name of our own, the other's may be taken over.
  bool accepts_cluster(std::string_view name, bool is_dynamic);

  // Joined servers by server id.
  const SortedMap<std::string, RouteSession*>& members() const { return members_; }
  Neighbours neighbours() const;
  // As MemberLinks::named_servers().
  std::vector<std::string> named_servers() const;
  // Client addresses of this server and its members, for INFO.
  std::vector<std::string> connect_urls(ConnectionType type) const;

  template <class V>
  void visit(V& v) const;

 private:
  void close_outdated(const ClusterOptions& before);
  void close_dialed(DialTicket dial);
  bool is_lasting(const RouteSession& session) const;

  Admission refuse(RouteSession& session, std::string_view text);
  bool refuses_name_of(RouteSession& session);
  // Which connection joins is for the server at the other end to say.
  bool is_choice_of_other(const RouteInfo& info) const;
  Admission settle_duplicate(RouteSession& session, RouteSession& present);
  Admission make_member(RouteSession& session);
  void replace(RouteSession& present);
  void tell_others(const RouteSession& newcomer) const;
  void tell_clients();

  StepContext& step_;
  bool is_name_dynamic_ = false;
  RouteDialer dialer_{step_,
                      {[this](const std::string& id) { return members_.contains(id); },
                       [this](DialTicket dial) { close_dialed(dial); }}};
  SortedMap<std::string, RouteSession*> members_;
  SortedMap<ConnectionId, RouteSession*> spares_;
  SortedSet<std::string> known_names_;  // of servers that were members; bounded
  KnownServers known_;
  SortedMap<ConnectionId, RouteSession*> sessions_;
};

template <class V>
void PeerTable::visit(V& v) const {
  v("cluster", cluster_name());
  v("is_name_dynamic", is_name_dynamic_);
  dialer_.visit(v);
  v("members", members_.size());
  v("spares", spares_.size());
}

}  // namespace rubus
