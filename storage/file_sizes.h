// FileSizes: recognizes a read that ends before the size that its file is known to have.
//
// A network file system can report an early end of file for a moment. That is an I/O error, and
// says nothing about the stored bytes (ADR 25).
#pragma once

#include <cstdint>
#include <optional>

#include "engine/base/sorted.h"
#include "engine/seam/disk.h"

namespace rubus {

class FileSizes {
 public:
  // Call for each operation of one Store, and on() for its answers.
  void track(const DiskOp& op);
  // Returns the error that takes the place of a short read, or no value for any other answer.
  std::optional<DiskDone> on(const DiskDone& done);

 private:
  struct Pending {
    DiskAction action = DiskAction::read;
    DiskFile file;
    std::uint64_t offset = 0;
    std::uint64_t end = 0;  // the file has at least this size if the operation succeeds
  };

  std::uint64_t size_of(DiskFile file) const;

  SortedMap<DiskFile, std::uint64_t> sizes_;
  SortedMap<DiskTicket, Pending> pending_;
};

}  // namespace rubus
