#include "sim/tasks/task.h"

#include "engine/base/text_number.h"
#include "sim/world/replicas.h"

namespace rubus::sim {

Scenario task_scenario(const Task& task, std::uint64_t seed) {
  Scenario scenario;
  scenario.seed = seed;
  scenario.knobs.work_per_step = Knobs::varied_work;
  scenario.task_name = task.name;
  scenario.task = [play = task.play, has_faults = task.has_random_faults](TaskWorld& world) {
    world.wait(seconds(3));  // for the cluster to form
    if (has_faults) {
      world.faults().start();
    }
    play(world);
    if (world.faults().is_running()) {
      world.end_faults();
    }
    // The final comparison must not catch a follower while it applies the task's last entry.
    if (!compare_replicas(world.nodes(), true).empty()) {
      world.wait(milliseconds(250));
    }
  };
  scenario.knobs.streams = 1;
  scenario.knobs.peer_ping_ms = 30'000;  // the default; frequent pings would hide TCP's backoff
  scenario.knobs.index_cache = seed % 3 == 0 ? 0 : 1;
  // A network volume. A large store would need longer to restart on it than the tasks wait.
  if (task.has_random_faults && task.store_mib <= 16 && seed % 5 == 0) {
    scenario.knobs.disk_us = 30'000;
  }
  scenario.knobs.memory_mb = task.memory_mib;
  scenario.knobs.store_mb = task.store_mib;
  // Eight consecutive seeds combine both journal modes with each of up to four cluster sizes.
  scenario.knobs.append_only = static_cast<std::int64_t>((seed / 2 + (seed - 1) / 4) % 2);
  const std::uint32_t nodes = task.nodes[(seed - 1) % task.nodes.size()];
  scenario.nodes.resize(nodes);
  for (ScenarioNode& node : scenario.nodes) {
    for (std::uint32_t peer = 0; nodes > 1 && peer < nodes; ++peer) {
      node.routes.push_back("node" + number_text(peer));
    }
  }
  scenario.links.resize(2, {.returns = true});
  scenario.users.resize(2);
  scenario.no_auth_user = scenario.users[0].name = scenario.users[0].password = "app";
  ScenarioUser& system_user = scenario.users[TaskWorld::operator_client];
  system_user.name = system_user.password = "operator";
  system_user.account = "$SYS";
  if (task.configure != nullptr) {
    task.configure(scenario);
  }
  return scenario;
}

void make_last_of_four_a_leaf(Scenario& scenario) {
  if (scenario.nodes.size() == 4) {
    scenario.knobs.leaf = 1;
    for (ScenarioNode& node : scenario.nodes) {
      node.routes.pop_back();
    }
    scenario.nodes.back().routes.clear();
  }
}

std::string config_with_replicas(char name, std::int64_t replicas) {
  return R"({"name":")" + std::string{name} + R"(","subjects":[")" + name +
         R"(.>"],"allow_direct":true,"num_replicas":)" + std::to_string(replicas) + "}";
}

std::vector<Task> all_tasks() {
  std::vector<Task> all;
  for (const auto list : {aged_read_tasks,      aged_removal_tasks,
                          aged_table_tasks,     outage_tasks,
                          feature_tasks,        batch_handover_tasks,
                          mqtt_sleeper_tasks,   mqtt_status_tasks,
                          mqtt_stream_tasks,    mqtt_tasks,
                          mqtt_listing_tasks,   network_tasks,
                          pause_tasks,          operator_tasks,
                          space_tasks,          traffic_tasks,
                          trim_tasks,           memory_tasks,
                          fairness_tasks,       oversized_tasks,
                          access_tasks,         flush_tasks,
                          leader_tasks,         copy_tasks,
                          durability_tasks,     consumer_setting_tasks,
                          read_tasks,           restore_tasks,
                          corruption_tasks,     request_burst_tasks,
                          stop_tasks,           deletion_tasks,
                          cumulative_ack_tasks, steady_traffic_tasks,
                          waiting_worker_tasks, watcher_tasks,
                          hiccup_tasks,         address_tasks,
                          placement_tasks,      scaling_tasks}) {
    const std::vector<Task> tasks = list();
    all.insert(all.end(), tasks.begin(), tasks.end());
  }
  return all;
}

}  // namespace rubus::sim
