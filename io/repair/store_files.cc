#include "io/repair/store_files.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <memory>

#include "io/disk/disk_files.h"

namespace rubus::io {

BlockingDisk blocking_disk(BlockPool& blocks, const std::filesystem::path& folder) {
  return [&blocks, files = std::make_shared<DiskFiles>(folder.string())](const DiskOp& op) {
    const auto size = static_cast<std::size_t>(op.size);
    const bool has_answer = op.action == DiskAction::read || op.action == DiskAction::compress;
    return files->perform(op, has_answer ? Slice::adopt(blocks.take(size), 0, size) : Slice());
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
