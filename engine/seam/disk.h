// What a shard wants of its data directory, and what came of it.
//
// The store (storage/) decides; the shell only obeys: writes, creations and removals of one file
// happen in the order in which they were asked for, those of different files and reads whenever it
// suits. Every operation is answered by one DiskDone with its ticket. A shard has a directory of
// its own; files are named by kind and number.
//
// Lifetime: the bytes that a write names stay valid until its DiskDone is part of a batch.
// A failed sync is final: nobody asks for it again, because the kernel may have forgotten what it
// could not write (reliability.md 1.4).
#pragma once

#include <compare>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/block.h"

namespace rubus {

struct DiskTicket {
  std::uint64_t value = 0;
  friend auto operator<=>(const DiskTicket&, const DiskTicket&) = default;
};

enum class DiskFileKind : std::uint8_t {
  superblock,  // "superblock.<number>"
  marks,       // "marks.<number>"
  segment,     // "segment.<number>"
  reserve,     // "reserve.<number>"
};

struct DiskFile {
  DiskFileKind kind = DiskFileKind::segment;
  std::uint32_t number = 0;
  friend auto operator<=>(const DiskFile&, const DiskFile&) = default;
};

enum class DiskAction : std::uint8_t {
  list,    // every file of the directory, with its size
  create,  // of `size` bytes, all zero; file and directory entry are durable when it is done
  write,   // `pieces` one behind the other from `offset` on; with then_sync durable when it is done
  read,    // `size` bytes from `offset` on; fewer if the file ends before
  remove,  // the directory entry is durable when it is done
  // `pieces` made smaller, for a write that follows: too slow for the shard's own thread. Of no
  // file. The answer holds at most `size` bytes, and none if more were needed.
  compress,
  truncate,  // to `size` bytes; durable when it is done
  // Syncs the file and drops it from the page cache. Later reads see what the disk holds, and not
  // what a failed sync left in memory.
  reload,
  measure,  // answers only the free_bytes of a listing
  // Checks that the directory takes a synced write, then reopens all files. Status not_found: the
  // directory or its mount is gone.
  probe,
  quarantine,          // moves all files aside and leaves an empty directory
  discard_quarantine,  // deletes what was moved aside; not_found if there is nothing to delete
};

struct DiskOp {
  DiskTicket ticket;
  DiskAction action = DiskAction::read;
  bool then_sync = false;  // of a write
  DiskFile file;
  std::uint64_t offset = 0;
  std::uint64_t size = 0;
  std::vector<std::string_view> pieces;  // of a write, or to compress
  bool skip_zeros = false;  // of `create`: reserving the blocks is enough, where that is possible
};

enum class DiskStatus : std::uint8_t {
  done,
  no_space,          // nothing can be said of what was written of it; the file may be written again
  not_found,         // of a read or removal: there is no such file
  failed,            // anything else; of a write or sync: final
  sync_lacks_space,  // as final as `failed`
};

constexpr bool is_final_error(DiskStatus status) {
  return status == DiskStatus::failed || status == DiskStatus::sync_lacks_space;
}

struct DiskListing {
  struct File {
    DiskFile file;
    std::uint64_t size = 0;
  };
  std::vector<File> files;           // sorted
  std::vector<std::string> strange;  // names that are not ours
  std::uint64_t free_bytes = 0;      // of the file system, for us
};

struct DiskReport {
  DiskListing listing;  // of `list`
  std::string trouble;  // "Input/output error", if there was some
};

struct DiskDone {
  DiskTicket ticket;
  DiskStatus status = DiskStatus::done;
  Slice bytes;                               // that were read, or compressed
  std::shared_ptr<const DiskReport> report;  // of `list`, and of what went wrong
};

}  // namespace rubus
