// Which generations to keep, and how long to keep a vanished stream, with a clock that can be wrong
// in either direction (ADR 106). No I/O.
#pragma once

#include <cstdint>
#include <vector>

#include "io/backup/generation.h"

namespace rubus::io {

struct RetentionPolicy {
  std::uint64_t last = 3;
  std::uint64_t daily = 7;
  std::uint64_t weekly = 4;
};

// Whether to keep each of `generations`, which are ordered from the newest. The newest is always
// kept. Only complete ones fill a quota, and only days and weeks that have one count. Generations
// with a doubtful date have daily and weekly quotas of their own, so they displace no other.
std::vector<bool> generations_to_keep(const std::vector<Generation>& generations,
                                      const RetentionPolicy& policy);

// Adds the time since the last call, but at most a day, and nothing for a jump of the clock.
void advance_age(VanishedStream& vanished, WallTime now);
// 0: its archive may be released.
std::uint64_t days_left(const VanishedStream& vanished, const RetentionPolicy& policy);

}  // namespace rubus::io
