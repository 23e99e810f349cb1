// The memory limit of this process's control group, version 1 or 2.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace rubus::io {

// The lowest limit of the group and its ancestors. `root` is "" on a real machine.
std::optional<std::uint64_t> cgroup_memory_limit(const std::string& root);
// The engine's budget: `configured`, or if that is 0, most of the memory that the process may use.
std::uint64_t memory_budget_of(std::uint64_t configured);

}  // namespace rubus::io
