// DiskFiles: the folder of one shard, and the system calls on it.
//
// perform() does one operation, waits for it and says what came of it; nothing is retried and
// nothing is decided. New files are filled with zeros, although the file system could merely
// reserve their room: a sync after overwriting takes half as long as one that also has to note
// which blocks were written for the first time (ext4: 0.11 against 0.21 ms). For large flushes
// the zeros cost more than they save, and the journal asks for none (DiskOp::skip_zeros).
//
// What a file system does not offer (FUSE: fallocate, the sync of a folder) is done without.
// Descriptors stay open for the files that were used last. Used by one thread at a time.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "engine/seam/disk.h"

namespace rubus::io {

// Whether `error`, of a call that asked for a convenience, says that there is no such thing here.
bool is_not_offered(int error);

// Makes what was created and removed in a folder durable, as far as that can be asked for.
// 0 or the error.
int sync_folder(int folder);

class DiskFiles {
 public:
  // `folder` is there; if it cannot be opened, every operation tries again or fails.
  explicit DiskFiles(const std::string& folder);
  DiskFiles(const DiskFiles&) = delete;
  DiskFiles& operator=(const DiskFiles&) = delete;
  ~DiskFiles();

  // `room` is where a read goes, or what was compressed. It always comes back as the answer's
  // bytes, whatever happened, so that a block never ends on a thread that is not its own.
  DiskDone perform(const DiskOp& op, Slice room);
  // Fills `buffer` and returns true if the file is open and the page cache holds the whole range.
  // Does not wait for the device to answer.
  bool read_cached(const DiskOp& op, const Slice& buffer);
  // Another has removed it.
  void forget(DiskFile file);
  // The directory stays open.
  void close_files();

 private:
  struct OpenFile {
    DiskFile file;
    int descriptor = -1;
    std::uint64_t last_use = 0;
  };

  void open_folder();
  int open(DiskFile file);  // or -1 and errno
  int list(DiskListing& listing) const;
  int create(const DiskOp& op) const;
  int write(const DiskOp& op, bool& is_sync);
  int read(const DiskOp& op, const Slice& room, std::size_t& got);
  int remove(const DiskOp& op);
  int truncate(const DiskOp& op);
  int reload(const DiskOp& op);

  std::string path_;
  int folder_ = -1;
  std::vector<OpenFile> open_files_;
  std::uint64_t uses_ = 0;
  bool can_read_cached_ = true;  // not on FUSE, NFS or Linux before 6.5
};

}  // namespace rubus::io
