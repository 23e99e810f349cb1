// The kind of file system that holds a directory, and what follows from it for the journal.
#pragma once

#include <sys/statvfs.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace rubus::io {

struct FileSystem {
  std::string type = "unknown";  // as in the mount table: "ext4", "fuse.seaweedfs"
  // FUSE or a network file system: the journal is append-only unless configured otherwise.
  bool is_remote = false;

  [[nodiscard]] bool is_seaweedfs() const { return type == "fuse.seaweedfs"; }
};

FileSystem file_system_of(const std::string& directory,
                          const std::string& mount_table = "/proc/self/mounts");

// `magic` is the f_type of statfs().
bool is_remote_file_system(std::uint32_t magic);

// No value: the file system does not know. SeaweedFS reports no blocks while its filer is down, and
// a single one, for 20 s, if it asks a restarted master that has no volume server yet.
inline std::optional<std::uint64_t> free_bytes_of(const struct statvfs& space) {
  if (space.f_blocks <= 1) {
    return std::nullopt;
  }
  return std::uint64_t{space.f_bavail} * space.f_frsize;
}

inline constexpr std::string_view seaweedfs_warning =
    "SeaweedFS does not make an fsync durable: acknowledged messages can be lost if its servers "
    "lose power, and replicas on the same SeaweedFS share that failure. Use local volumes for "
    "streams that must survive a power cut. Mounts of SeaweedFS 4.03 to 4.26 can also lose synced "
    "writes in normal operation: use 4.27 or later";

inline constexpr std::string_view seaweedfs_in_place_warning =
    "journal_mode in_place is unsafe on SeaweedFS: flushes get slower over time, and a clock "
    "change can lose acknowledged messages. Remove the directive";

}  // namespace rubus::io
