// OfflineDisk: the files of a store, for commands that work without a server.
//
// As in the server, a read that ends early is an error (ADR 25). A failed read or listing is tried
// again for a second, or only once if three operations have failed for good.
#pragma once

#include <string>

#include "io/disk/disk_files.h"
#include "storage/file_sizes.h"

namespace rubus::io {

class OfflineDisk {
 public:
  explicit OfflineDisk(const std::string& folder) : files_(folder) {}

  // See DiskFiles::perform().
  DiskDone perform(const DiskOp& op, const Slice& buffer);

 private:
  DiskDone attempt(const DiskOp& op, const Slice& buffer);

  DiskFiles files_;
  FileSizes sizes_;
  int failures_ = 0;  // that outlasted their retries
};

}  // namespace rubus::io
