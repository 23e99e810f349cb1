// ReserveFiles: files without content ("reserve.N") that hold disk space for the store.
//
// Other programs cannot take that space, and it survives a restart. The store deletes one when a
// write finds the disk full. One file is created or deleted at a time.
#pragma once

#include <cstddef>
#include <cstdint>

#include "engine/base/sorted.h"
#include "storage/journal/disk_requests.h"

namespace rubus {

class ReserveFiles {
 public:
  explicit ReserveFiles(DiskRequests& disk) : disk_(disk) {}

  void adopt(const DiskListing& listing);
  void create(std::uint64_t bytes);
  void release();
  // Whether it was the answer to create() or release().
  bool on(const DiskDone& done);

  bool is_busy() const { return ticket_.value != 0; }
  bool is_releasing() const { return is_busy() && creating_bytes_ == 0; }
  bool empty() const { return sizes_.empty(); }
  std::uint64_t bytes() const { return bytes_; }
  // What release() would free.
  std::uint64_t next_release() const;

 private:
  DiskRequests& disk_;
  SortedMap<std::uint32_t, std::uint64_t> sizes_;  // by file number
  std::uint64_t bytes_ = 0;
  DiskTicket ticket_;
  std::uint32_t number_ = 0;          // of the file that ticket_ concerns
  std::uint64_t creating_bytes_ = 0;  // 0: it is being deleted
};

}  // namespace rubus
