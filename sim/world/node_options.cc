#include "sim/world/node_options.h"

#include <algorithm>
#include <array>

#include "engine/base/random.h"
#include "engine/base/text_number.h"
#include "sim/network/node_address.h"
#include "sim/scenario/stand_ins.h"

namespace rubus::sim {

namespace {

std::string server_id(const Scenario& scenario, const NodeStart& start) {
  RandomStream stream(scenario.seed,
                      "server id " + number_text(start.node) + " " + number_text(start.epoch));
  static constexpr std::string_view alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
  std::string id = "N";
  while (id.size() < 56) {
    id.push_back(alphabet[stream.below(alphabet.size())]);
  }
  return id;
}

// "subject:queue" in the text form is "subject queue" in the options.
std::vector<std::string> with_blanks(std::vector<std::string> entries) {
  for (std::string& entry : entries) {
    std::replace(entry.begin(), entry.end(), ':', ' ');
  }
  return entries;
}

Permissions permissions_of(const ScenarioUser& wish) {
  Permissions permissions{wish.publish_allow, wish.publish_deny, with_blanks(wish.subscribe_allow),
                          with_blanks(wish.subscribe_deny), std::nullopt};
  if (wish.may_respond) {
    permissions.responses = ResponsePermission{wish.responses_max, milliseconds(wish.responses_ms)};
  }
  return permissions;
}

bool is_here(const ScenarioNode& node, const std::string& account) {
  return account.empty() || node.accounts.empty() ||
         std::find(node.accounts.begin(), node.accounts.end(), account) != node.accounts.end();
}

void set_users(const Scenario& scenario, const ScenarioNode& node, Options& options) {
  options.authorization.no_auth_user = scenario.no_auth_user;
  options.authorization.token =
      scenario.is_token_hashed ? stand_in_hash(scenario.token) : scenario.token;
  for (const ScenarioUser& wish : scenario.users) {
    if (!is_here(node, wish.account)) {
      continue;
    }
    User user;
    (is_nkey(wish.name) ? user.nkey : user.name) = wish.name;
    user.password = wish.is_hashed ? stand_in_hash(wish.password) : wish.password;
    user.account = wish.account;
    if (wish.has_permissions) {
      user.permissions = permissions_of(wish);
    }
    options.authorization.users.push_back(std::move(user));
    const auto is_same = [&](const AccountOptions& known) { return known.name == wish.account; };
    if (!wish.account.empty() &&
        std::none_of(options.accounts.begin(), options.accounts.end(), is_same)) {
      AccountOptions account;
      account.name = wish.account;
      if (scenario.knobs.streams != 0 && account.name != options.system_account) {
        account.jetstream.emplace();
      }
      options.accounts.push_back(std::move(account));
    }
  }
  std::sort(options.accounts.begin(), options.accounts.end(),
            [](const AccountOptions& a, const AccountOptions& b) { return a.name < b.name; });
}

// As the server derives it from its cgroup limit.
std::uint64_t budget_within(std::int64_t memory_mb) {
  const std::uint64_t limit = static_cast<std::uint64_t>(memory_mb) << 20U;
  return limit - limit / 8 - std::min(limit / 4, std::uint64_t{64} << 20U);
}

// A third of the seeds keep the usual value everywhere. In the others, replicas end their slices at
// different places, and so do a server and its next process.
std::uint32_t work_per_step(const Scenario& scenario, const NodeStart& start, std::uint32_t usual) {
  if (const std::int64_t knob = scenario.knobs.work_per_step; knob != Knobs::varied_work) {
    return knob == 0 ? usual : static_cast<std::uint32_t>(std::min<std::int64_t>(knob, UINT32_MAX));
  }
  if (RandomStream(scenario.seed, "work per step").below(3) == 0) {
    return usual;
  }
  RandomStream random(scenario.seed,
                      "work per step " + number_text(start.node) + " " + number_text(start.epoch));
  const std::uint64_t tiny = 50 + random.below(150);
  const std::uint64_t small = 500 + random.below(3000);
  const std::array<std::uint64_t, 3> values = {tiny, small, usual};
  return static_cast<std::uint32_t>(values.at(random.below(values.size())));
}

// Few scenarios would fill a span of the usual length. Short ones take more memory and time, so
// those that measure either keep it.
void set_span_sequences(const Scenario& scenario, JetstreamOptions& options) {
  const std::string_view task = scenario.task_name;
  if (scenario.knobs.work_per_step != Knobs::varied_work || scenario.seed % 2 == 0) {
    return;
  }
  RandomStream random(scenario.seed, "spans");
  if (task.starts_with("aged/")) {
    options.span_sequences = static_cast<std::uint32_t>(100 + random.below(400));
  } else if (task.empty() || task.starts_with("reads/")) {
    options.span_sequences = static_cast<std::uint32_t>(2 + random.below(4));
  }
}

void set_limits(const Scenario& scenario, const ScenarioNode& node, Options& options) {
  const Knobs& knobs = scenario.knobs;
  options.limits.max_payload = node.max_payload > 0 ? node.max_payload : knobs.max_payload;
  options.limits.max_pending = knobs.max_pending;
  options.limits.max_control_line = knobs.max_control_line;
  options.limits.max_connections = knobs.max_connections;
  options.limits.max_subscriptions = knobs.max_subscriptions;
  options.limits.ping_interval = milliseconds(knobs.ping_interval_ms);
  options.limits.ping_max = static_cast<std::uint32_t>(knobs.ping_max);
  options.limits.write_deadline = milliseconds(knobs.write_deadline_ms);
  options.authorization.timeout = milliseconds(knobs.auth_timeout_ms);
  options.match_cache = knobs.match_cache != 0;
  options.headers = knobs.headers != 0;
  options.fast_producer_stall = knobs.fast_producer_stall != 0;
  options.lame_duck_duration = milliseconds(knobs.lame_duck_ms);
  options.lame_duck_grace_period = milliseconds(knobs.lame_duck_ms / 3);
  options.jetstream.append_only = knobs.append_only != 0;
  options.jetstream.has_index_cache = knobs.index_cache != 0;
  options.mqtt_listener.enabled = knobs.mqtt != 0;
  if (knobs.mqtt_queue > 0) {
    options.mqtt.max_queued_messages = knobs.mqtt_queue;
  }
  options.mqtt.discards_new = knobs.mqtt_discards_new != 0;
  options.jetstream.enabled = knobs.streams != 0;
  options.jetstream.max_file_bytes = knobs.store_mb < 0 ? -1 : knobs.store_mb << 20U;
}

void set_cluster(const Scenario& scenario, const ScenarioNode& node, Options& options) {
  const Knobs& knobs = scenario.knobs;
  ClusterOptions& cluster = options.cluster;
  cluster.enabled = true;
  cluster.name = node.cluster;
  cluster.host = options.identity.host;
  cluster.port = cluster_port;
  cluster.no_advertise = node.no_advertise;
  cluster.connect_backoff = knobs.connect_backoff != 0;
  cluster.ping_interval = milliseconds(knobs.peer_ping_ms);
  cluster.ping_max = static_cast<std::uint32_t>(knobs.peer_ping_max);
  cluster.write_deadline = milliseconds(knobs.peer_write_deadline_ms);
  cluster.jetstream_peers =
      knobs.infer_peers != 0 ? 0 : static_cast<std::uint32_t>(cluster_size(scenario));
  if (!node.password.empty()) {
    cluster.username = "route";
    cluster.password = node.password;
  }
  for (const std::string& name : node.routes) {
    RemoteUrl url;
    url.host = name;
    url.port = cluster_port;
    url.username = cluster.username;
    url.password = cluster.password;
    cluster.routes.push_back(std::move(url));
  }
}

void set_leaf_nodes(const Scenario& scenario, bool is_leaf, Options& options) {
  LeafOptions& leaf = options.leaf;
  options.jetstream.domain = is_leaf ? "leaf" : "hub";
  leaf.ping_interval = milliseconds(scenario.knobs.peer_ping_ms);
  if (!is_leaf) {
    leaf.enabled = true;
    leaf.host = options.identity.host;
    leaf.port = leaf_port;
    return;
  }
  LeafRemote& remote = leaf.remotes.emplace_back();
  for (std::size_t hub = 0; hub < cluster_size(scenario); ++hub) {
    RemoteUrl& url = remote.urls.emplace_back();
    url.host = "node" + number_text(hub);
    url.port = leaf_port;
  }
}

}  // namespace

Options node_options(const Scenario& scenario, const NodeStart& start) {
  const ScenarioNode& node = scenario.nodes[start.node];
  const std::string host = host_text(node_address(start.node, start.address_version, 0));
  Options options;
  options.identity.server_id = server_id(scenario, start);
  options.identity.server_name =
      node.server_name.empty() ? "node" + number_text(start.node) : node.server_name;
  options.identity.version = "2.12.0";
  options.identity.git_commit = "sim";
  options.identity.toolchain = "sim";
  options.identity.host = host;
  options.identity.port = client_port;
  options.identity.node_hash = "node000" + number_text(start.node % 10);
  if (!node.no_advertise) {
    options.identity.connect_urls = {host + ":" + number_text(std::uint64_t{client_port})};
  }
  set_limits(scenario, node, options);
  options.work_per_step = work_per_step(scenario, start, options.work_per_step);
  set_span_sequences(scenario, options.jetstream);
  if (scenario.knobs.memory_mb > 0) {
    options.memory_budget =
        budget_within(start.memory_mb > 0 ? start.memory_mb : scenario.knobs.memory_mb);
  }
  set_users(scenario, node, options);
  options.jetstream.max_feature_level = scenario.knobs.is_old_start(start.epoch) ? 0 : -1;
  if (const std::int64_t zones = scenario.knobs.zones; zones > 0) {
    options.jetstream.unique_tag = "zone:";
    options.monitor.tags = {"zone:" + number_text(start.node % zones)};
  }
  options.shard = {start.shard, static_cast<std::uint32_t>(node.shards)};
  const bool is_leaf = start.node >= cluster_size(scenario);
  if (scenario.knobs.leaf != 0) {
    set_leaf_nodes(scenario, is_leaf, options);
  }
  // Alone a server has no cluster port.
  const bool is_before_growth = scenario.knobs.grows != 0 && start.node == 0 && start.epoch == 1;
  if (!is_before_growth && !is_leaf && (cluster_size(scenario) > 1 || !node.routes.empty())) {
    set_cluster(scenario, node, options);
  }
  if (scenario.configure_node != nullptr) {
    scenario.configure_node(start.node, options);
  }
  if (scenario.reconfigure_node != nullptr && start.epoch > 1) {
    scenario.reconfigure_node(start.node, options);
  }
  return options;
}

}  // namespace rubus::sim
