#include "io/disk/file_system.h"

#include <mntent.h>
#include <sys/statfs.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <filesystem>
#include <system_error>

namespace rubus::io {

namespace {

bool is_below(std::string_view path, std::string_view mount_point) {
  return mount_point == "/" || path == mount_point ||
         (path.starts_with(mount_point) && path[mount_point.size()] == '/');
}

// The type of the innermost mount that holds `path`. Of several on one directory the last counts.
std::string mount_type(const std::filesystem::path& path, const std::string& mount_table) {
  std::string type = FileSystem().type;
  std::FILE* const table = ::setmntent(mount_table.c_str(), "re");
  if (table == nullptr) {
    return type;
  }
  std::size_t longest = 0;
  mntent entry{};
  std::string line(std::size_t{64} << 10U, '\0');  // an overlay mount lists all of its layers
  while (::getmntent_r(table, &entry, line.data(), static_cast<int>(line.size())) != nullptr) {
    const std::string_view mount_point = entry.mnt_dir;
    if (mount_point.size() >= longest && is_below(path.native(), mount_point)) {
      longest = mount_point.size();
      type = entry.mnt_type;
    }
  }
  ::endmntent(table);
  return type;
}

}  // namespace

bool is_remote_file_system(std::uint32_t magic) {
  constexpr std::array<std::uint32_t, 6> remote = {
      0x65735546,  // FUSE, which includes SeaweedFS, GlusterFS and virtiofs
      0x00006969,  // NFS
      0xFF534D42,  // CIFS
      0xFE534D42,  // SMB2
      0x00C36400,  // CephFS
      0x01021997,  // 9P
  };
  return std::find(remote.begin(), remote.end(), magic) != remote.end();
}

FileSystem file_system_of(const std::string& directory, const std::string& mount_table) {
  FileSystem found;
  std::error_code error;
  const std::filesystem::path path = std::filesystem::canonical(directory, error);
  if (!error) {
    found.type = mount_type(path, mount_table);
  }
  struct statfs facts {};
  // statfs() on a FUSE mount can fail while its server is unreachable.
  found.is_remote = found.type.starts_with("fuse") ||
                    (::statfs(directory.c_str(), &facts) == 0 &&
                     is_remote_file_system(static_cast<std::uint32_t>(facts.f_type)));
  return found;
}

}  // namespace rubus::io
