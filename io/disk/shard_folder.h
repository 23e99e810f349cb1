// ShardFolder: the disk operations that concern a shard's folder as a whole.
//
//   jetstream/shard.0               in use
//   jetstream/damaged.N/shard.0     moved aside by a quarantine or by `rubus repair`
//   jetstream/damaged.N/keep        if present, the server never deletes damaged.N
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <string>

#include "engine/seam/disk.h"

namespace rubus::io {

// Beside shard.0: the new store while `rubus repair` writes it.
inline constexpr const char* repair_staging_name = "repair.tmp";

class ShardFolder {
 public:
  explicit ShardFolder(const std::string& path);

  static bool handles(DiskAction action);
  DiskDone perform(const DiskOp& op) const;

  // Renames the folder into the next unused damaged.N, which it marks `keep`. Returns 0 or errno.
  int move_aside(std::filesystem::path& destination) const;

 private:
  int probe() const;
  int quarantine() const;
  int discard_quarantine() const;

  std::filesystem::path path_;
  dev_t device_ = 0;
};

// Makes the entries of a directory durable. Returns 0 or errno.
int sync_directory(const std::filesystem::path& path);

}  // namespace rubus::io
