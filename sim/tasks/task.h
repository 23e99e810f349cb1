// Task: a workload written as a function that sends requests, waits for the responses and checks
// them. `rubus-sim run --tasks WORD` runs it in the same world as a scenario.
//
// By default a task runs under random faults of every kind, until it calls end_faults(), and on
// nodes whose real allocations must stay within a small memory limit.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "sim/scenario/scenario.h"
#include "sim/world/task/task_world.h"

namespace rubus::sim {

struct Task {
  std::string_view name = {};
  void (*play)(TaskWorld&) = nullptr;
  std::vector<std::uint32_t> nodes = {3, 1, 3, 4};  // consecutive seeds take them in turn
  std::int64_t store_mib = 4;                       // small, so that checkpoints are frequent
  std::int64_t memory_mib = 32;
  bool has_random_faults = true;
  std::function<void(Scenario&)> configure = nullptr;
};

Scenario task_scenario(const Task& task, std::uint64_t seed);
void make_last_of_four_a_leaf(Scenario& scenario);  // for Task::configure
std::string config_with_replicas(char name, std::int64_t replicas);

std::vector<Task> all_tasks();
std::vector<Task> access_tasks();
std::vector<Task> address_tasks();
std::vector<Task> aged_read_tasks();
std::vector<Task> aged_removal_tasks();
std::vector<Task> aged_table_tasks();
std::vector<Task> consumer_setting_tasks();
std::vector<Task> copy_tasks();
std::vector<Task> corruption_tasks();
std::vector<Task> deletion_tasks();
std::vector<Task> cumulative_ack_tasks();
std::vector<Task> steady_traffic_tasks();
std::vector<Task> durability_tasks();
std::vector<Task> fairness_tasks();
std::vector<Task> feature_tasks();
std::vector<Task> batch_handover_tasks();
std::vector<Task> flush_tasks();
std::vector<Task> hiccup_tasks();
std::vector<Task> leader_tasks();
std::vector<Task> memory_tasks();
std::vector<Task> mqtt_listing_tasks();
std::vector<Task> mqtt_sleeper_tasks();
std::vector<Task> mqtt_status_tasks();
std::vector<Task> mqtt_stream_tasks();
std::vector<Task> mqtt_tasks();
std::vector<Task> network_tasks();
std::vector<Task> pause_tasks();
std::vector<Task> placement_tasks();
std::vector<Task> scaling_tasks();
std::vector<Task> operator_tasks();
std::vector<Task> outage_tasks();
std::vector<Task> oversized_tasks();
std::vector<Task> read_tasks();
std::vector<Task> request_burst_tasks();
std::vector<Task> restore_tasks();
std::vector<Task> space_tasks();
std::vector<Task> stop_tasks();
std::vector<Task> traffic_tasks();
std::vector<Task> trim_tasks();
std::vector<Task> waiting_worker_tasks();
std::vector<Task> watcher_tasks();

}  // namespace rubus::sim
