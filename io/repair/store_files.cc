#include "io/repair/store_files.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <memory>
#include <utility>

#include "io/disk/offline_disk.h"
#include "storage/start/superblock.h"

namespace rubus::io {

namespace {

std::uint32_t last_segment_in(const DiskListing& listing) {
  std::uint32_t last = 0;
  for (const DiskListing::File& each : listing.files) {
    if (each.file.kind == DiskFileKind::segment && each.size > 0) {
      last = std::max(last, each.file.number);
    }
  }
  return last;
}

void forget_end(Superblock& superblock, std::uint32_t last_segment) {
  std::vector<Superblock::Range>& ranges = superblock.segments;
  superblock.number = 0;
  std::erase_if(ranges, [&](const Superblock::Range& each) { return each.first > last_segment; });
  if (!ranges.empty() && ranges.back().last > last_segment) {
    ranges.back() = {ranges.back().first, last_segment, 0};
  }
}

}  // namespace

BlockingDisk blocking_disk(BlockPool& blocks, const std::filesystem::path& folder) {
  return [&blocks, files = std::make_shared<OfflineDisk>(folder.string())](const DiskOp& op) {
    const auto size = static_cast<std::size_t>(op.size);
    const bool has_answer = op.action == DiskAction::read || op.action == DiskAction::compress;
    return files->perform(op, has_answer ? Slice::adopt(blocks.take(size), 0, size) : Slice());
  };
}

BlockingDisk accept_lost_end(BlockPool& blocks, BlockingDisk disk) {
  return
      [&blocks, disk = std::move(disk), last_segment = std::uint32_t{0}](const DiskOp& op) mutable {
        DiskDone done = disk(op);
        if (done.status != DiskStatus::done) {
          return done;
        }
        Superblock superblock;
        if (op.action == DiskAction::list) {
          last_segment = last_segment_in(done.report->listing);
        } else if (op.action == DiskAction::read && op.file.kind == DiskFileKind::superblock &&
                   superblock.read(done.bytes.view())) {
          forget_end(superblock, last_segment);
          done.bytes = Slice::copy_of(blocks, superblock.write());
        }
        return done;
      };
}

int copy_owner(const std::filesystem::path& from, const std::filesystem::path& folder) {
  struct stat owner {};
  if (::geteuid() != 0 || ::stat(from.c_str(), &owner) != 0 || owner.st_uid == 0) {
    return 0;
  }
  std::error_code error;
  for (std::filesystem::recursive_directory_iterator each(folder, error), end;
       !error && each != end; each.increment(error)) {
    if (::lchown(each->path().c_str(), owner.st_uid, owner.st_gid) != 0) {
      return errno;
    }
  }
  return ::lchown(folder.c_str(), owner.st_uid, owner.st_gid) != 0 ? errno : error.value();
}

}  // namespace rubus::io
