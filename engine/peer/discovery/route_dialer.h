// RouteDialer: decides which addresses of other servers to dial, and when.
//
// Seeds are host names: those of the configuration, and those learned by gossip. A seed resolves to
// targets (addresses). A target is dialed until it is connected, it turns out to be this server, or
// its server is connected otherwise. A name with several addresses (a headless service) leads to as
// many peers. Configured seeds are dialed for ever; a learned one is given up ten minutes after its
// last connection, or after connect_retries.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/peer/peer_records.h"
#include "engine/peer/redial.h"
#include "engine/seam/input.h"
#include "engine/step_context.h"

namespace rubus {

class RouteDialer {
 public:
  // What the dialer asks of the owner of the connections.
  struct Routes {
    std::function<bool(const std::string& server_id)> is_member;
    std::function<void(DialTicket dial)> close_dialed;
  };

  struct Ending {
    std::string server_id;
    bool has_spoken = false;
    bool was_lasting = false;  // it was a member's route for Redial::lasting_time
  };

  RouteDialer(StepContext& step, Routes routes) : step_(step), routes_(std::move(routes)) {}

  void start();
  void stop();
  void on_options(const Options& before);
  void on_announced(const RemoteUrl& url);
  void on_resolved(ResolveTicket ticket, const HostAddresses& found);
  void on_dial_failed(DialTicket ticket, std::string_view trouble);
  void on_timer(const Timer& timer);

  // These three ignore a connection that this dialer did not open.
  void on_connected(DialTicket dial);
  void on_answered(DialTicket dial, const std::string& server_id);
  void on_disconnected(DialTicket dial, const Ending& ending);
  void on_member_lost(const std::string& server_id, bool was_lasting);

  // True if the dialed address may have passed to another cluster. The session then sends nothing
  // until the peer's INFO has shown a known server. See ADR 180.
  bool is_in_doubt(DialTicket dial) const;
  void settle_doubt(DialTicket dial, bool is_known_server);

  bool owns(ResolveTicket ticket) const { return resolving_.contains(ticket); }
  bool owns(DialTicket ticket) const { return dialing_.contains(ticket); }
  RemoteUrl login_of(DialTicket dial) const;
  bool is_configured(DialTicket dial) const;
  // A second connection to the address of `dial`.
  DialPeer dial_beside(DialTicket dial, DialTicket ticket, Duration patience) const;

  bool is_started() const { return is_started_; }
  Instant started_at() const { return started_at_; }
  // Judged by the dials alone.
  Neighbours neighbours() const;
  // The ids of the other servers, if every configured name leads to exactly one server.
  std::optional<std::vector<std::string>> configured_servers() const;

  template <class V>
  void visit(V& v) const;

 private:
  struct Seed {
    RemoteUrl url;
    bool is_learned = false;
    bool is_resolving = false;
    Instant resolved_at;    // of the last answer
    Instant trusted_until;  // a lookup of its name has confirmed its addresses
    Instant last_alive;     // of a learned one: when it was learned or last connected
    std::uint32_t failures = 0;
    Instant timer = Instant::never();
  };
  struct Target {
    std::uint32_t seed = 0;
    Address address;
    std::string server_id;  // of the server that answered there last
    bool is_self = false;
    bool is_current = true;  // still among the addresses of its seed
    DialTicket pending;      // being dialed, or connected
    bool is_connected = false;
    bool has_spoken = false;   // in the last connection: it is no balancer without a server behind
    bool is_in_doubt = false;  // at the last dial; see is_in_doubt()
    Redial redial;
    Instant timer = Instant::never();
  };

  std::uint32_t add_seed(const RemoteUrl& url, bool is_learned);
  void remove_seed(std::uint32_t number);
  bool has_target(std::uint32_t seed) const;
  void settle_without_target(std::uint32_t number);
  void resolve(std::uint32_t number);
  void on_unresolved(std::uint32_t number, Seed& seed, const std::string& trouble);
  void drop_former_addresses(std::uint32_t number);
  void resolve_later(std::uint32_t number, Duration delay);
  void consider(std::uint32_t number);
  void dial(std::uint32_t number);
  void dial_later(std::uint32_t number);
  DialPeer dial_request(const Target& target, DialTicket ticket, Duration patience) const;
  void drop_target(std::uint32_t number);
  bool is_satisfied(const Target& target) const;
  bool is_given_up(const Seed& seed) const;
  void retry_refused(std::uint32_t seed);
  // Null: the name does not lead to exactly one server.
  const Target* only_server_of(std::uint32_t seed) const;
  Target* target_of(DialTicket dial);
  const Target* target_of(DialTicket dial) const;
  void disarm(Target& target, std::uint32_t number);

  StepContext& step_;
  Routes routes_;
  std::uint64_t resolves_made_ = 0;
  std::uint32_t dials_made_ = 0;
  bool is_started_ = false;
  Instant started_at_;
  std::uint32_t numbers_made_ = 0;  // of seeds and targets
  SortedMap<std::uint32_t, Seed> seeds_;
  SortedMap<std::uint32_t, Target> targets_;
  SortedMap<ResolveTicket, std::uint32_t> resolving_;
  SortedMap<DialTicket, std::uint32_t> dialing_;  // until the connection is closed
};

template <class V>
void RouteDialer::visit(V& v) const {
  v("resolves_made", resolves_made_);
  v("dials_made", dials_made_);
  v("started_at", started_at_);
  for (const auto& [number, seed] : seeds_) {
    v("seed", number);
    v("host", std::string_view(seed.url.host));
    v("port", seed.url.port);
    v("is_resolving", seed.is_resolving);
    v("is_learned", seed.is_learned);
    v("trusted_until", seed.trusted_until);
    v("seed_failures", seed.failures);
    v("resolved_at", seed.resolved_at);
    v("last_alive", seed.last_alive);
    v("timer", seed.timer);
  }
  for (const auto& [number, target] : targets_) {
    v("target", number);
    v("server_id", std::string_view(target.server_id));
    v("pending", target.pending.value);
    v("is_connected", target.is_connected);
    v("has_spoken", target.has_spoken);
    v("is_in_doubt", target.is_in_doubt);
    target.redial.visit(v);
    v("is_self", target.is_self);
    v("is_current", target.is_current);
    v("timer", target.timer);
  }
}

}  // namespace rubus
