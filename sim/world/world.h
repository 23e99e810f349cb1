// World: one scenario, played in virtual time by one thread: nodes × shards × clients.
//
// It lets things happen in the order of the agenda. When all steps are played and every fault has
// ended it lets the servers come to rest, has every client read, ask and tell once more (the
// probe), and lets the checks judge. At the end all clients leave, and all nodes are stopped in
// order; they must finish and hold nothing.
// The same scenario and habits give the same run, step by step, on every machine.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "engine/base/digest.h"
#include "engine/seam/recording.h"
#include "sim/check/cluster_check.h"
#include "sim/check/delivery_check.h"
#include "sim/check/exact_check.h"
#include "sim/check/lifetime_check.h"
#include "sim/check/step_time_check.h"
#include "sim/check/stream_check.h"
#include "sim/check/stream_feature_check.h"
#include "sim/check/stream_set_check.h"
#include "sim/world/clients.h"
#include "sim/world/errands.h"
#include "sim/world/faults.h"
#include "sim/world/history_capture.h"
#include "sim/world/node.h"
#include "sim/world/outage_check.h"
#include "sim/world/script/script_runner.h"
#include "sim/world/stage.h"
#include "sim/world/stream_users.h"
#include "sim/world/task/task_world.h"
#include "sim/world/workloads.h"

namespace rubus::sim {

class World {
 public:
  World(const Scenario& scenario, const RunOptions& options);
  RunResult run();

 private:
  void attach_checks();
  void start_nodes();
  void play_steps_from(std::size_t first);
  void on_step(Node& node, std::uint32_t shard, const ShardStep& step);
  void check_corruption_reports(const SimDisk& disk, const ShardStep& step);
  void record(const Node& node, const ShardStep& step);
  void tell_of(const Node& node, std::uint32_t shard, const ShardStep& step);

  void happen();
  void run_until(Instant at);
  void rest(Duration time);
  void settle();
  void play_task();
  void probe();
  void probe_streams();
  void publish_everything();
  void notice_the_vanished();
  void judge();
  void check_memory();
  void end();

  // Alone a server comes to rest; between servers something is always under way.
  bool is_alone() const { return exact_.has_value(); }

  Stage stage_;
  Nodes nodes_;
  Errands errands_;
  Clients clients_;
  StreamUsers stream_users_;
  Faults faults_;
  OutageCheck outages_{stage_, nodes_};
  std::optional<StepTimeCheck> step_times_;
  std::optional<ExactCheck> exact_;
  std::optional<ClusterCheck> cluster_;
  std::optional<LifetimeCheck> lifetimes_;
  DeliveryCheck deliveries_;
  StreamFeatureCheck stream_features_;
  std::optional<StreamCheck> streams_;
  std::optional<StreamSetCheck> stream_sets_;
  std::optional<Workloads> workloads_;
  std::unique_ptr<PollingWorkload> polled_;
  std::optional<ScriptRunner> script_;
  std::optional<TaskWorld> task_;
  std::optional<HistoryCapture> capture_;
  std::optional<RecordingWriter> recorder_;
  std::uint32_t recorded_epoch_ = 0;
  Digest chain_;
  bool has_damaged_disk_ = false;
};

RunResult run_scenario(const Scenario& scenario, const RunOptions& options);

}  // namespace rubus::sim
