#include "engine/jetstream/catalogue/bootstrap.h"

#include <algorithm>
#include <utility>

#include "engine/base/digest.h"
#include "engine/base/text_number.h"
#include "engine/raft/membership.h"
#include "engine/text/quoted.h"

namespace rubus {

namespace {

using BootstrapServers = std::vector<BootstrapServer>;
using ServerSet = std::vector<std::uint8_t>;  // one flag per position in BootstrapServers

BootstrapPlan cannot_bootstrap(const std::string& cause) {
  return {{},
          false,
          cause +
              "; start the missing servers, or set 'jetstream_peers' in 'cluster' "
              "to the number of JetStream servers on each of them"};
}

bool sets_jetstream_peers(const BootstrapServer& server) {
  return server.greeting->nodes != 0 && server.greeting->named == 0;
}

BootstrapPlan plan_by_count(MemberId self, const BootstrapServers& servers) {
  const std::uint64_t required = servers.front().greeting->nodes;
  BootstrapPlan plan{{self}, false, {}};
  bool chose_itself = false;
  for (const BootstrapServer& server : servers) {
    if (!sets_jetstream_peers(server) || server.greeting->nodes != required) {
      return cannot_bootstrap("the servers disagree on the cluster size");
    }
    if (server.member == self) {
      chose_itself = server.greeting->chosen == self;
    } else if (server.greeting->chosen == self) {
      plan.voters.push_back(server.member);
    }
  }
  if (servers.size() < required) {
    return cannot_bootstrap("connected servers: " + number_text(std::uint64_t{servers.size()}) +
                            " of " + number_text(required));
  }
  plan.voters.resize(chose_itself && plan.voters.size() >= required ? required : 0);
  return plan;
}

// A greeting carries only the size and digest of the set that its routes name, so the set is found
// by trying those of that size. Empty: it includes a server that is not connected.
ServerSet find_named_set(const Greeting& greeting, const BootstrapServers& by_id) {
  if (greeting.nodes == 0 || greeting.nodes > by_id.size()) {
    return {};
  }
  int attempts_left = 1000;  // enough for any set among 12 servers, or three among 19
  ServerSet candidate(greeting.nodes, 1);
  candidate.resize(by_id.size(), 0);
  do {
    std::vector<std::string> ids;
    for (std::size_t at = 0; at < by_id.size(); ++at) {
      if (candidate[at] != 0) {
        ids.emplace_back(by_id[at].server_id);
      }
    }
    if (named_servers_digest(ids) == greeting.named) {
      return candidate;
    }
  } while (--attempts_left > 0 && std::prev_permutation(candidate.begin(), candidate.end()));
  return {};
}

// The servers that can be reached from every server. Each set includes its own server.
ServerSet find_seeds(std::vector<ServerSet> reachable) {
  const std::size_t count = reachable.size();
  for (std::size_t via = 0; via < count; ++via) {
    for (ServerSet& from : reachable) {
      for (std::size_t to = 0; to < count && from[via] != 0; ++to) {
        from[to] = std::max(from[to], reachable[via][to]);
      }
    }
  }
  ServerSet seeds(count, 1);
  for (const ServerSet& from : reachable) {
    for (std::size_t to = 0; to < count; ++to) {
      seeds[to] = std::min(seeds[to], from[to]);
    }
  }
  return seeds;
}

BootstrapPlan plan_by_routes(MemberId self, const BootstrapServers& servers) {
  std::vector<ServerSet> named;
  for (const BootstrapServer& server : servers) {
    named.push_back(find_named_set(*server.greeting, servers));
    if (named.back().empty()) {
      return cannot_bootstrap("the cluster size is unknown: a route of " + in_quotes(server.name) +
                              " does not lead to exactly one connected JetStream server");
    }
  }
  if (servers.size() == 1) {
    return cannot_bootstrap("the cluster size is unknown: no other JetStream server is connected");
  }
  const ServerSet is_seed = find_seeds(std::move(named));
  BootstrapServers seeds;
  for (std::size_t at = 0; at < servers.size(); ++at) {
    if (is_seed[at] != 0) {
      seeds.push_back(servers[at]);
    }
  }
  if (seeds.empty()) {
    return cannot_bootstrap("the cluster size is unknown: the routes lead to separate seed groups");
  }
  const auto by_name = [](const BootstrapServer& a, const BootstrapServer& b) {
    return std::pair(a.name, a.member) < std::pair(b.name, b.member);
  };
  if (std::min_element(seeds.begin(), seeds.end(), by_name)->member != self) {
    return {};
  }
  BootstrapPlan plan{{self}, seeds.size() == 1, {}};
  for (const BootstrapServer& server : plan.is_only_seed ? servers : seeds) {
    if (server.member != self) {
      plan.voters.push_back(server.member);
    }
  }
  return plan;
}

}  // namespace

std::uint64_t named_servers_digest(std::span<const std::string> server_ids) {
  Digest digest;
  for (const std::string& id : server_ids) {
    digest.add(id);
  }
  return server_ids.empty() ? 0 : digest.value();
}

BootstrapPlan plan_bootstrap(MemberId self, std::vector<BootstrapServer> servers) {
  if (std::any_of(servers.begin(), servers.end(),
                  [](const BootstrapServer& server) { return server.greeting->is_founded; })) {
    return {};
  }
  std::sort(servers.begin(), servers.end(), [](const BootstrapServer& a, const BootstrapServer& b) {
    return std::pair(a.server_id, a.member) < std::pair(b.server_id, b.member);
  });
  BootstrapPlan plan = std::any_of(servers.begin(), servers.end(), sets_jetstream_peers)
                           ? plan_by_count(self, servers)
                           : plan_by_routes(self, servers);
  plan.voters.resize(std::min<std::size_t>(plan.voters.size(), members_max));
  std::sort(plan.voters.begin(), plan.voters.end());
  return plan;
}

std::vector<MemberId> Bootstrap::decide(MemberId self, std::vector<BootstrapServer> servers) {
  constexpr Duration reconnect_time = seconds(2);
  BootstrapPlan plan = plan_bootstrap(self, std::move(servers));
  first_attempt_ = std::min(first_attempt_, step_.now);
  if (plan.problem != problem_) {
    problem_ = std::move(plan.problem);
    next_log_ = problem_.empty() ? Instant::never() : std::min(next_log_, step_.now + seconds(5));
  }
  if (step_.now >= next_log_) {
    next_log_ = step_.now + seconds(60);
    step_.log(LogLevel::error, "JetStream cannot bootstrap: " + problem_);
  }
  if (plan.is_only_seed && step_.now - first_attempt_ < reconnect_time) {
    return {};
  }
  return std::move(plan.voters);
}

}  // namespace rubus
