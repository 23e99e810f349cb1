// Decides whether this server writes the first entry of a new meta group, and with which voters.
//
// With `jetstream_peers`, that many servers must have chosen this one. Without it, `routes` form a
// graph, and the servers that every server's routes lead to are the seeds. The first seed by name
// bootstraps; the other servers join afterwards. See ADR 40.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/jetstream/catalogue/greeting.h"
#include "engine/step_context.h"

namespace rubus {

struct BootstrapServer {
  MemberId member;
  std::string_view name;
  std::string_view server_id;
  const Greeting* greeting = nullptr;
};

struct BootstrapPlan {
  std::vector<MemberId> voters;  // sorted; empty: this server does not bootstrap now
  // This server is the only seed. If it lost its store, its cluster needs time to reconnect.
  bool is_only_seed = false;
  std::string problem;  // why no server can bootstrap, and what to set; empty: one can, or has
};

// The value of Greeting::named for sorted server IDs.
std::uint64_t named_servers_digest(std::span<const std::string> server_ids);

// `servers` are the connected JetStream servers, including `self`.
BootstrapPlan plan_bootstrap(MemberId self, std::vector<BootstrapServer> servers);

// Adds timing to plan_bootstrap(): delays an only seed, and logs a problem that persists.
class Bootstrap {
 public:
  explicit Bootstrap(StepContext& step) : step_(step) {}

  // The first voters if this server must bootstrap now.
  std::vector<MemberId> decide(MemberId self, std::vector<BootstrapServer> servers);
  const std::string& problem() const { return problem_; }

 private:
  StepContext& step_;
  std::string problem_;
  Instant first_attempt_ = Instant::never();
  Instant next_log_ = Instant::never();
};

}  // namespace rubus
