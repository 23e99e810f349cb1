// The ids of replicated logs that the store keeps in memory. Only their term and vote reach the
// disk, so after a restart the store reports such a log as empty and not whole.
#pragma once

#include <cstdint>

#include "engine/seam/store.h"

namespace rubus {

inline constexpr std::uint64_t memory_log_bit = std::uint64_t{1} << 59U;

constexpr bool is_replicated_memory_log(LogId log) { return log.value / memory_log_bit == 1; }
// The counterpart in memory of a replicated log on disk.
constexpr LogId memory_log_for(LogId log) { return {log.value | memory_log_bit}; }

}  // namespace rubus
