// Climate: what one seed makes likely.
//
// Faults in an even mixture undo each other: a cut is healed before anybody is elected, a change of
// members never comes together with a lost leader. So each seed leaves out some, is fond of others,
// and has slow or fast disks, wires and troubles of its own (swarm testing, Groce et al., 2012).
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "engine/base/random.h"
#include "engine/raft/raft_types.h"

namespace rubus::raft_test {

enum class Fault : std::uint8_t {
  crash,
  crash_all,
  crash_most,
  cut,
  cut_one_way,
  isolate,
  split,
  heal,
  stall_disk,
  pause,
  damage,
  hand_over,
  add_learner,
  promote,
  remove,
  rearrange,  // other members are wanted from now on
  come_back,  // a former member gives up its log and waits to be taken in again
  checkpoint,
  fail_disk,
  outage,     // every store closes, but the processes live on
  disconnect  // connections close, though the member is alive
};
inline constexpr std::size_t fault_kinds = 21;

struct Climate {
  explicit Climate(std::uint64_t seed);
  Fault draw(RandomStream& random) const;

  std::size_t members = 3;
  std::uint64_t loss = 0;      // percent of letters
  std::uint64_t doubling = 0;  // percent of letters
  std::uint64_t latency_us = 200;
  bool wires_keep = false;  // what comes to a cut wire arrives when it is whole again
  std::uint64_t disk_us = 5'000;
  bool reads_are_late = false;
  // A member takes all that has arrived in this time, or during its pause, in one step.
  std::int64_t batch_us = -1;  // negative: one message a step
  bool has_small_snapshots = false;
  std::uint64_t between_ms = 500;  // faults
  bool has_changes = false;        // of members
  bool has_damage = false;
  bool commits_from_memory = false;
  bool newcomers_join = false;  // as replicas of a stream do; new nodes of a cluster just begin

 private:
  std::array<std::uint64_t, fault_kinds> weights_{};
};

RaftSettings draw_settings(std::uint64_t seed);

}  // namespace rubus::raft_test
