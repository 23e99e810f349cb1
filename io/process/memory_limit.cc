#include "io/process/memory_limit.h"

#include <algorithm>
#include <filesystem>
#include <fstream>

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

}  // namespace rubus::io
