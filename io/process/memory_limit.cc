#include "io/process/memory_limit.h"

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "io/process/process_facts.h"

namespace rubus::io {

std::optional<std::uint64_t> cgroup_memory_limit(const std::string& root) {
  std::optional<std::uint64_t> lowest;
  std::ifstream groups(root + "/proc/self/cgroup");
  // "0::/system.slice/rubus.service" or "7:memory:/kubepods/pod1"
  for (std::string id, controllers, name; std::getline(groups, id, ':') &&
                                          std::getline(groups, controllers, ':') &&
                                          std::getline(groups, name);) {
    const bool is_unified = controllers.empty();
    if (!is_unified && ("," + controllers + ",").find(",memory,") == std::string::npos) {
      continue;
    }
    const std::filesystem::path mount =
        root + (is_unified ? "/sys/fs/cgroup" : "/sys/fs/cgroup/memory");
    // In a container the mount's top is the group itself, whatever its name is on the host.
    for (auto group = std::filesystem::path(name).relative_path();; group = group.parent_path()) {
      std::ifstream file(mount / group / (is_unified ? "memory.max" : "memory.limit_in_bytes"));
      if (std::uint64_t limit = 0; file >> limit && limit > 0) {  // no limit reads "max"
        lowest = std::min(lowest.value_or(limit), limit);
      }
      if (group.empty()) {
        break;
      }
    }
  }
  return lowest;
}

std::uint64_t memory_budget_of(std::uint64_t configured) {
  if (configured != 0) {
    return configured;
  }
  // The rest is for the program, socket buffers, the page cache and the allocator's overhead.
  const std::uint64_t limit = memory_bytes();
  return limit - limit / 8 - std::min(limit / 4, std::uint64_t{64} << 20U);
}

}  // namespace rubus::io
