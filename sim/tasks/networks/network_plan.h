// NetworkPlan: a generated configuration of a hub and its leaf sites, with accounts, imports and
// mappings, and a model of how often a message arrives at each subject of each account.
#pragma once

#include <array>
#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "engine/seam/options.h"
#include "sim/scenario/scenario.h"

namespace rubus::sim {

class NetworkPlan {
 public:
  static constexpr std::size_t accounts = 3;
  static constexpr std::size_t topics = 3;
  static constexpr std::size_t rounds = 3;  // each has other imports and mappings
  // It has no JetStream, and imports the API of account 0.
  static constexpr std::string_view guest_account = "guest";

  // The subjects "<topic>.>" of an account at one site.
  struct Spot {
    std::size_t site = 0;
    std::size_t account = 0;
    std::size_t topic = 0;

    friend auto operator<=>(const Spot&, const Spot&) = default;
  };
  // Messages go from `from` to `to`, whichever side imports. A mapping stays in its account.
  struct Rule {
    enum class Kind : std::uint8_t { stream_import, service_import, mapping };

    Kind kind = Kind::mapping;
    Spot from;
    Spot to;
  };
  // Site 0 is the hub.
  struct Site {
    std::uint32_t first_node = 0;
    std::uint32_t nodes = 1;
    std::string domain;
    std::array<bool, accounts> is_linked{};  // to the account of that name at the hub
  };
  // Several ways to one spot may or may not merge, and so may the ways that nats-server has only
  // between servers.
  struct Arrivals {
    bool is_certain = false;
    std::size_t most = 0;
  };

  explicit NetworkPlan(std::uint64_t seed);

  const std::vector<Site>& sites() const { return sites_; }
  // Sets up the nodes and users, with the rules of round 0.
  void shape(Scenario& scenario) const;
  void set_rules(std::uint32_t node, std::size_t round, Options& options) const;
  std::map<Spot, Arrivals> predict(std::size_t round, Spot published) const;
  std::string describe(std::size_t round) const;

  // To one of the first `hub_nodes` nodes.
  static LeafRemote remote_for(const std::string& account, std::uint32_t hub_nodes);
  static std::string account_name(std::size_t account);
  static std::string topic_name(std::size_t topic);
  static std::string describe(Spot spot);

 private:
  std::size_t site_of(std::uint32_t node) const;
  void set_links(std::uint32_t node, Options& options) const;

  std::vector<Site> sites_;
  std::array<std::vector<Rule>, rounds> rules_;
  std::int64_t shards_ = 1;
};

}  // namespace rubus::sim
