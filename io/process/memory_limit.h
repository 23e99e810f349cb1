// The memory limit of this process's control group, version 1 or 2.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

namespace rubus::io {

// The lowest limit of the group and its ancestors. `root` is "" on a real machine.
std::optional<std::uint64_t> cgroup_memory_limit(const std::string& root);

}  // namespace rubus::io
