// StepContext: what every part of a shard may use during a step.
//
// Lent by the engine, set anew at the start of each step: the clock of the batch, the output to
// fill, the pool, the timers, the named random streams; and what the shard counts and is called.
// What it says of the cluster is written by peer/ and read by all. No part keeps a pointer into the
// output.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/block.h"
#include "engine/base/memory_budget.h"
#include "engine/base/random.h"
#include "engine/base/reached.h"
#include "engine/base/slice_queue.h"
#include "engine/base/sorted.h"
#include "engine/base/timer_queue.h"
#include "engine/base/work_budget.h"
#include "engine/seam/options.h"
#include "engine/seam/output.h"
#include "engine/seam/shard_snapshot.h"
#include "engine/seam/store.h"
#include "engine/text/go_text.h"

namespace rubus {

class FlowControl;
class Observer;
namespace mqtt {
struct Workspace;
}

struct StepContext {
  StepContext(const Options& first, std::uint64_t seed, WallTime started_at, BlockPool& blocks)
      : options(std::make_shared<const Options>(first)),
        pool(blocks),
        started(started_at),
        queue_choice(seed, "queue choice"),
        ping_jitter(seed, "ping jitter"),
        dial_jitter(seed, "dial jitter"),
        mapping_choice(seed, "mapping choice"),
        service_replies(seed, "service replies"),
        table_seed(RandomStream(seed, "tables").next()) {}

  std::shared_ptr<const Options> options;
  BlockPool& pool;
  MemoryBudget memory{pool};
  WorkBudget work;
  SliceQueue slices{work};
  FlowControl* flow = nullptr;                // owned by the engine
  bool is_disk_hung = false;                  // as DiskWatch found it after the last step
  const Observer* observer = nullptr;         // owned by the engine
  mqtt::Workspace* mqtt_workspace = nullptr;  // owned by the engine
  WallTime started;
  Instant now;
  WallTime wall;
  Output* output = nullptr;
  StoreWishes* store = nullptr;

  TimerQueue timers;
  RandomStream queue_choice;
  RandomStream ping_jitter;
  RandomStream dial_jitter;
  RandomStream mapping_choice;
  RandomStream service_replies;
  std::uint64_t table_seed;  // of tables whose keys strangers choose
  ReachedMarks reached;
  Counters counters;
  SortedMap<JobTicket, ConnectionId> jobs;  // who waits for which answer
  std::uint64_t jobs_made = 0;

  std::string cluster_name;                 // empty: not clustered
  bool is_cluster_renamed = false;          // leaf connections are to be made anew
  std::vector<std::string> connect_urls;    // of this server and its peers, sorted
  std::vector<std::string> websocket_urls;  // the same for WebSocket clients
  bool connect_urls_changed = false;        // clients are to be told behind the present input
  std::vector<std::string> leafnode_urls;   // of other servers of the cluster, sorted
  bool leafnode_urls_changed = false;       // leaf nodes are to be told
  bool lame_duck = false;

  // Hands a slow check to the shell; on_job_done() of `asker` follows. False: too many are under
  // way, because connections come and go faster than passwords can be checked.
  bool begin_job(Job job, ConnectionId asker) {
    constexpr std::size_t pending_max = 4096;
    if (jobs.size() >= pending_max) {
      return false;
    }
    job.ticket = JobTicket{++jobs_made};
    jobs.emplace(job.ticket, asker);
    output->jobs.push_back(std::move(job));
    return true;
  }
  // Names work that can be long, for the shell's report of a long step.
  void note_activity(std::string_view kind, std::string_view name = {}) const {
    constexpr std::size_t length_max = 200;
    if (std::string& text = output->activities; text.size() < length_max) {
      text.append(text.empty() ? "" : ", ").append(kind).append(name.empty() ? "" : " ");
      text.append(name.substr(0, length_max));
    }
  }
  // Much of what is logged was said by clients and peers: escaped, so that nobody can forge a line
  // or reach the terminal of who reads it.
  void log(LogLevel level, std::string_view text) {
    output->logs.push_back({level, visible_text(text)});
  }
};

}  // namespace rubus
