#include "sim/tasks/networks/network_plan.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "engine/base/random.h"
#include "engine/base/text_number.h"
#include "sim/network/node_address.h"

namespace rubus::sim {

namespace {

using Spot = NetworkPlan::Spot;
using Rule = NetworkPlan::Rule;

std::string all_of_topic(Spot spot) { return NetworkPlan::topic_name(spot.topic) + ".>"; }

// Imports run one way through an order of the accounts, because a file with a cycle is refused.
// Each site has its own order, so cycles form over the leaf connections.
void draw_rules(RandomStream& random, std::size_t site, std::vector<Rule>& rules) {
  std::array<std::size_t, NetworkPlan::accounts> order{};
  for (std::size_t at = 0; at < order.size(); ++at) {
    order[at] = at;
    std::swap(order[at], order[random.below(at + 1)]);
  }
  const auto draw_topic = [&random] { return random.below(2) * random.below(NetworkPlan::topics); };
  for (std::size_t first = 0; first < order.size(); ++first) {
    for (std::size_t second = first + 1; second < order.size(); ++second) {
      if (const std::uint64_t kind = random.below(4); kind < 2) {
        const Spot from{site, order[first], draw_topic()};
        rules.push_back({static_cast<Rule::Kind>(kind), from, {site, order[second], draw_topic()}});
      }
    }
    if (random.below(5) == 0) {
      const Spot from{site, order[first], random.below(NetworkPlan::topics)};
      rules.push_back({Rule::Kind::mapping,
                       from,
                       {site, from.account, (from.topic + 1) % NetworkPlan::topics}});
    }
  }
}

// Two accounts import the same messages, so one stream can lack a leader while the other has one.
void draw_shared_export(RandomStream& random, std::vector<Rule>& rules) {
  const std::size_t exporter = random.below(NetworkPlan::accounts);
  for (std::size_t account = 0; account < NetworkPlan::accounts; ++account) {
    if (account != exporter) {
      rules.push_back({Rule::Kind::stream_import, {0, exporter, 0}, {0, account, 0}});
    }
  }
}

// The hub and `site` import one topic in opposite directions, in place of their other rules.
void draw_cycle(RandomStream& random, std::size_t site, std::vector<Rule>& rules) {
  const std::size_t first = random.below(NetworkPlan::accounts);
  const std::size_t second = (first + 1) % NetworkPlan::accounts;
  std::erase_if(rules,
                [site](const Rule& rule) { return rule.from.site == 0 || rule.from.site == site; });
  rules.push_back({Rule::Kind::stream_import, {0, first, 0}, {0, second, 0}});
  rules.push_back({Rule::Kind::stream_import, {site, second, 0}, {site, first, 0}});
  // What one side renames is new to the other side, and has to get there.
  if (const std::uint64_t side = random.below(4); side < 2) {
    const Spot to = side == 0 ? Spot{0, first, 0} : Spot{site, second, 0};
    rules.push_back({Rule::Kind::mapping, {to.site, to.account, 1}, to});
  }
}

// Every site has the hub's stream imports, and no other rules.
void share_imports(std::size_t sites, std::vector<Rule>& rules) {
  for (Rule rule : std::exchange(rules, {})) {
    if (rule.from.site != 0 || rule.kind != Rule::Kind::stream_import) {
      continue;
    }
    for (std::size_t site = 0; site < sites; ++site) {
      rule.from.site = rule.to.site = site;
      rules.push_back(rule);
    }
  }
}

// Follows one message. A strict walk takes only the ways that it must take.
class NetworkWalk {
 public:
  struct Step {
    Spot spot;
    std::optional<std::size_t> from_site;
    bool is_via_service = false;
    std::set<Spot> left;              // through imports
    std::optional<Spot> at_hub = {};  // from where it went to its only import so far
  };

  NetworkWalk(const std::vector<NetworkPlan::Site>& sites, const std::vector<Rule>& rules,
              bool is_strict)
      : sites_(sites), rules_(rules), is_strict_(is_strict) {}

  void enter(Step step) {
    const std::size_t sent_topic = step.spot.topic;
    for (const Rule& rule : rules_) {
      if (rule.kind == Rule::Kind::mapping && rule.from == step.spot) {
        step.spot = rule.to;
        break;
      }
    }
    const bool is_repeated = repeats_import_of_hub(step);
    if ((is_repeated && is_strict_) || !arrive(step)) {
      return;
    }
    counts_[step.spot] -= is_repeated ? 1U : 0U;  // it goes on only for groups behind other imports
    for (const Rule& rule : rules_) {
      if (rule.kind == Rule::Kind::mapping || rule.from != step.spot) {
        continue;
      }
      Step next{rule.to, std::nullopt, true, step.left};
      next.left.insert(step.spot);
      if (is_strict_ && step.from_site.has_value()) {
        next.left.insert({*step.from_site, step.spot.account, sent_topic});
      }
      if (step.left.empty() && step.from_site == 0U) {
        next.at_hub = Spot{0, step.spot.account, sent_topic};
      }
      if (rule.kind == Rule::Kind::service_import) {
        enter(next);
      } else if (!is_strict_ || !step.is_via_service) {
        arrive(next);
      }
    }
  }

  const std::map<Spot, std::size_t>& counts() const { return counts_; }

 private:
  bool repeats_import_of_hub(const Step& step) const {
    return std::ranges::any_of(rules_, [&step](const Rule& rule) {
      return rule.kind == Rule::Kind::stream_import && rule.from == step.at_hub &&
             rule.to == step.spot;
    });
  }

  bool arrive(const Step& step) {
    if (step.left.contains(step.spot)) {
      return false;
    }
    ++counts_[step.spot];
    const std::size_t here = step.spot.site;
    for (std::size_t site = 0; site < sites_.size(); ++site) {
      if ((site == 0) != (here == 0) && site != step.from_site &&
          sites_[std::max(site, here)].is_linked[step.spot.account]) {
        enter({{site, step.spot.account, step.spot.topic}, here, false, step.left, step.at_hub});
      }
    }
    return true;
  }

  const std::vector<NetworkPlan::Site>& sites_;
  const std::vector<Rule>& rules_;
  const bool is_strict_;
  std::map<Spot, std::size_t> counts_;
};

AccountOptions& account_in(Options& options, std::string_view name) {
  return *std::ranges::find(options.accounts, name, &AccountOptions::name);
}

}  // namespace

NetworkPlan::NetworkPlan(std::uint64_t seed) {
  RandomStream random(seed, "network");
  shards_ = random.below(4) == 0 ? 2 : 1;
  sites_.resize(2 + random.below(2));
  std::uint32_t nodes = 0;
  for (std::size_t at = 0; at < sites_.size(); ++at) {
    Site& site = sites_[at];
    site.first_node = nodes;
    site.nodes = random.below(3) <= std::min<std::size_t>(at, 1) ? 3 : 1;
    nodes += site.nodes;
    // Two houses whose files are copies of each other have one domain.
    site.domain = at == 0 ? "hub" : "house" + number_text(random.below(2));
    for (bool& is_linked : site.is_linked) {
      is_linked = random.below(5) != 0;
    }
    for (std::vector<Rule>& rules : rules_) {
      if (at == 0 && site.nodes > 1 && random.below(2) == 0) {
        draw_shared_export(random, rules);
      } else {
        draw_rules(random, at, rules);
      }
    }
  }
  if (random.below(2) == 0) {
    draw_cycle(random, sites_.size() - 1, rules_.back());
  }
  if (random.below(3) == 0) {
    share_imports(sites_.size(), rules_.front());
  }
}

std::string NetworkPlan::account_name(std::size_t account) { return "A" + number_text(account); }

std::string NetworkPlan::topic_name(std::size_t topic) { return "t" + number_text(topic); }

std::string NetworkPlan::describe(Spot spot) {
  return "site" + number_text(spot.site) + "/" + account_name(spot.account) + "/" +
         topic_name(spot.topic);
}

std::string NetworkPlan::describe(std::size_t round) const {
  constexpr std::array<std::string_view, 3> kinds = {" stream ", " service ", " mapping "};
  std::string text;
  for (const Site& site : sites_) {
    text += " site of " + number_text(site.nodes) + " linked in";
    for (std::size_t account = 0; account < accounts; ++account) {
      text += site.is_linked[account] ? " " + account_name(account) : "";
    }
    text += ";";
  }
  for (const Rule& rule : rules_[round]) {
    text.append(kinds[static_cast<std::size_t>(rule.kind)]);
    text += describe(rule.from) + " to " + describe(rule.to) + ";";
  }
  return text;
}

std::size_t NetworkPlan::site_of(std::uint32_t node) const {
  std::size_t site = 0;
  while (node >= sites_[site].first_node + sites_[site].nodes) {
    ++site;
  }
  return site;
}

void NetworkPlan::shape(Scenario& scenario) const {
  scenario.nodes.assign(sites_.back().first_node + sites_.back().nodes, {});
  for (std::uint32_t number = 0; number < scenario.nodes.size(); ++number) {
    ScenarioNode& node = scenario.nodes[number];
    const Site& site = sites_[site_of(number)];
    node.shards = shards_;
    node.cluster = "site" + number_text(site_of(number));
    for (std::uint32_t peer = 0; peer < site.nodes; ++peer) {
      node.routes.push_back("node" + number_text(site.first_node + peer));
    }
  }
  for (std::size_t account = 0; account <= accounts; ++account) {
    ScenarioUser& user = scenario.users.emplace_back();
    user.account = account == accounts ? std::string(guest_account) : account_name(account);
    user.name = user.password = user.account;
  }
  scenario.configure_node = [plan = *this](std::uint32_t node, Options& options) {
    plan.set_links(node, options);
    plan.set_rules(node, 0, options);
  };
}

void NetworkPlan::set_links(std::uint32_t node, Options& options) const {
  const Site& site = sites_[site_of(node)];
  options.jetstream.domain = site.domain;
  options.cluster.jetstream_peers = site.nodes;
  if (site.nodes == 1) {
    options.cluster = {};
  }
  if (site_of(node) == 0) {
    options.leaf.enabled = true;
    options.leaf.host = options.identity.host;
    options.leaf.port = leaf_port;
    return;
  }
  for (std::size_t account = 0; account < accounts; ++account) {
    if (site.is_linked[account]) {
      options.leaf.remotes.push_back(remote_for(account_name(account), sites_.front().nodes));
    }
  }
}

LeafRemote NetworkPlan::remote_for(const std::string& account, std::uint32_t hub_nodes) {
  LeafRemote remote;
  remote.account = account;
  for (std::uint32_t hub = 0; hub < hub_nodes; ++hub) {
    RemoteUrl& url = remote.urls.emplace_back();
    url.host = "node" + number_text(hub);
    url.port = leaf_port;
    url.username = url.password = account;
  }
  return remote;
}

void NetworkPlan::set_rules(std::uint32_t node, std::size_t round, Options& options) const {
  for (std::size_t number = 0; number < accounts; ++number) {
    AccountOptions& account = account_in(options, account_name(number));
    account.stream_imports.clear();
    account.service_imports.clear();
    account.mappings.clear();
    account.stream_exports.assign(topics, {});
    account.service_exports.assign(topics + 1, {});
    for (std::size_t topic = 0; topic < topics; ++topic) {
      account.stream_exports[topic].subject = account.service_exports[topic].subject =
          topic_name(topic) + ".>";
    }
    account.service_exports.back().subject = "$JS.API.>";
  }
  AccountOptions& guest = account_in(options, guest_account);
  guest.jetstream.reset();
  guest.service_imports = {{account_name(0), "$JS.API.>", "", false}};
  for (const Rule& rule : rules_[round]) {
    if (rule.from.site != site_of(node)) {
      continue;
    }
    AccountOptions& from = account_in(options, account_name(rule.from.account));
    AccountOptions& to = account_in(options, account_name(rule.to.account));
    if (rule.kind == Rule::Kind::stream_import) {
      to.stream_imports.push_back(
          {from.name, all_of_topic(rule.from), all_of_topic(rule.to), false});
    } else if (rule.kind == Rule::Kind::service_import) {
      from.service_imports.push_back(
          {to.name, all_of_topic(rule.to), all_of_topic(rule.from), false});
    } else {
      from.mappings.push_back({all_of_topic(rule.from), {{all_of_topic(rule.to), 100, ""}}});
    }
  }
}

std::map<Spot, NetworkPlan::Arrivals> NetworkPlan::predict(std::size_t round,
                                                           Spot published) const {
  std::map<Spot, Arrivals> arrivals;
  for (const bool is_strict : {false, true}) {
    NetworkWalk walk(sites_, rules_[round], is_strict);
    walk.enter({published, std::nullopt, false, {}});
    for (const auto& [spot, count] : walk.counts()) {
      arrivals[spot] = {is_strict, std::max(arrivals[spot].most, count)};
    }
  }
  return arrivals;
}

}  // namespace rubus::sim
