// Timed drills for a healthy group of at least three voters. One follower's closed connection
// causes no election. A new leader is ready within 100 ms of a transfer, within 400 ms if the old
// one's connections close, and within 1.5 s if it goes silent. Each change takes one term.
#pragma once

#include <cstdint>
#include <functional>

#include "tests/engine/raft/raft_world.h"

namespace rubus::raft_test {

// Failures go to the world's judge.
void run_failover_drills(RaftWorld& world, std::uint64_t seed,
                         const std::function<void(Instant)>& run_until);

}  // namespace rubus::raft_test
