#include "io/doctor/machine_check.h"

#include <linux/magic.h>
#include <sys/resource.h>
#include <sys/statfs.h>
#include <sys/timex.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>
#include <system_error>
#include <thread>

#include "engine/text/go_text.h"
#include "io/config/language/config_text.h"
#include "io/disk/file_system.h"
#include "io/process/machine_pace.h"
#include "io/process/process_facts.h"

namespace rubus::io {

namespace {

constexpr std::uint64_t files_least = 4096;  // one for each client
constexpr std::uint64_t memory_least = std::uint64_t{64} << 20U;
constexpr std::uint64_t free_least = std::uint64_t{256} << 20U;  // some segments of the journal
constexpr Duration held_up_most = seconds(1);

std::string size_of(std::uint64_t bytes) { return size_text(static_cast<std::int64_t>(bytes)); }

Finding check_files() {
  rlimit limit{};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  const bool is_few = limit.rlim_max < files_least;
  return {is_few ? FindingLevel::note : FindingLevel::well, "open files",
          limit.rlim_max == RLIM_INFINITY
              ? "no limit"
              : "at most " + std::to_string(limit.rlim_max) + ", one for each client"};
}

Finding check_memory() {
  const std::uint64_t bytes = memory_bytes();
  return {bytes < memory_least ? FindingLevel::note : FindingLevel::well, "memory",
          size_of(bytes) + " available to the server"};
}

Finding check_pace() {
  const MachinePace pace = read_machine_pace("");
  const std::string slowdown = slowdown_text(pace, pace);
  if (!slowdown.empty()) {
    return {FindingLevel::wrong, "throttling", slowdown};
  }
  if (pace.held_up > held_up_most) {
    return {FindingLevel::note, "throttling",
            "the container's CPU limit has throttled it for " + go_duration_text(pace.held_up) +
                " since it started"};
  }
  return {FindingLevel::well, "throttling", pace.is_told ? "none" : "not reported by this machine"};
}

Finding check_clock() {
  timex state{};
  const bool is_set = ::adjtimex(&state) != TIME_ERROR;
  return {is_set ? FindingLevel::well : FindingLevel::note, "clock",
          is_set ? "synchronized" : "not synchronized according to the kernel: enable NTP"};
}

Finding check_pages() {
  return {FindingLevel::well, "page size", std::to_string(::getpagesize() / 1024) + " KiB"};
}

Finding check_place(const std::string& directory, const struct statfs& system) {
  if (::access(directory.c_str(), W_OK | X_OK) != 0) {
    return {FindingLevel::wrong, "directory",
            go_quoted(directory) + " is not writable by user " + std::to_string(::geteuid()) +
                ": " + std::generic_category().message(errno)};
  }
  switch (static_cast<std::uint64_t>(system.f_type)) {
    case TMPFS_MAGIC:
    case RAMFS_MAGIC:
      return {FindingLevel::wrong, "directory",
              "in-memory file system: streams are lost at restart; use a disk or volume"};
    case OVERLAYFS_SUPER_MAGIC:
      return {FindingLevel::wrong, "directory",
              "container overlay file system: streams are lost at restart; mount a volume"};
    case NFS_SUPER_MAGIC:
      return {FindingLevel::note, "directory",
              "network file system (NFS): every acknowledgement waits for the network"};
    default:
      return {FindingLevel::well, "directory", "on a disk or volume, and writable"};
  }
}

void check_directory(const std::string& directory, std::vector<Finding>& findings) {
  struct statfs system {};
  if (::statfs(directory.c_str(), &system) != 0) {
    findings.push_back({FindingLevel::wrong, "directory",
                        go_quoted(directory) + ": " + std::generic_category().message(errno)});
    return;
  }
  findings.push_back(check_place(directory, system));
  const FileSystem kind = file_system_of(directory);
  if (kind.is_remote) {
    findings.push_back({FindingLevel::well, "journal", "append_only by default on " + kind.type});
  }
  if (kind.is_seaweedfs()) {
    findings.push_back({FindingLevel::note, "durability", std::string(seaweedfs_warning)});
  }
  const auto block = static_cast<std::uint64_t>(system.f_bsize);
  const std::uint64_t free = system.f_bavail * block;
  const std::uint64_t all = system.f_blocks * block;
  const bool is_tight = free < all / 10;
  findings.push_back({free < free_least ? FindingLevel::wrong
                      : is_tight        ? FindingLevel::note
                                        : FindingLevel::well,
                      "free space", size_of(free) + " of " + size_of(all)});
}

}  // namespace

std::vector<Finding> check_machine(const std::string& directory) {
  std::vector<Finding> findings = {
      {FindingLevel::well, "processors", std::to_string(std::thread::hardware_concurrency())},
      check_memory(),
      check_files(),
      check_pace(),
      check_clock(),
      check_pages(),
  };
  if (!directory.empty()) {
    check_directory(directory, findings);
  }
  return findings;
}

}  // namespace rubus::io
