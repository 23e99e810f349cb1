// The journal mode and the SeaweedFS warning follow from the mount that holds the directory.
#include "io/disk/file_system.h"

#include <gtest/gtest.h>
#include <linux/magic.h>

#include <filesystem>
#include <fstream>

#include "io/doctor/disk_verdict.h"
#include "tests/io/disk/test_folder.h"

namespace rubus::io {
namespace {

TEST(FileSystem, a_volume_without_a_size_is_not_full) {
  const auto free_bytes = [](fsblkcnt_t blocks, fsblkcnt_t available) {
    struct statvfs space {};
    space.f_frsize = 512;
    space.f_blocks = blocks;
    space.f_bavail = available;
    return free_bytes_of(space);
  };
  EXPECT_EQ(free_bytes(0, 0), std::nullopt);
  EXPECT_EQ(free_bytes(1, 1), std::nullopt);
  EXPECT_EQ(free_bytes(2048, 0), 0U);
  EXPECT_EQ(free_bytes(2048, 3), 1536U);
}

TEST(FileSystem, the_innermost_and_latest_mount_counts) {
  const TestFolder folder;
  const std::string root = std::filesystem::canonical(folder.path());
  std::filesystem::create_directories(root + "/my data/jetstream");
  std::filesystem::create_directories(root + "/my database");
  std::filesystem::create_directory_symlink(root + "/my data", root + "/link");
  const std::string table = root + "/mounts";
  std::ofstream(table) << "/dev/sdb " << root << "/my\\040data xfs rw 0 0\n"
                       << "filer:/pvc " << root << "/my\\040data fuse.seaweedfs rw 0 0\n"
                       << "/dev/sda / ext4 rw 0 0\n";
  for (const char* const name : {"/my data", "/my data/jetstream", "/link/jetstream"}) {
    const FileSystem found = file_system_of(root + name, table);
    EXPECT_TRUE(found.is_seaweedfs() && found.is_remote) << name;
  }
  EXPECT_EQ(file_system_of(root + "/my database", table).type, "ext4");
  EXPECT_EQ(file_system_of(root, root + "/no table").type, "unknown");
}

TEST(FileSystem, network_file_systems_are_remote_and_local_ones_are_not) {
  EXPECT_TRUE(is_remote_file_system(NFS_SUPER_MAGIC));
  EXPECT_TRUE(is_remote_file_system(V9FS_MAGIC));
  EXPECT_FALSE(is_remote_file_system(EXT4_SUPER_MAGIC));
  EXPECT_FALSE(is_remote_file_system(OVERLAYFS_SUPER_MAGIC));
}

TEST(FileSystem, the_doctor_warns_on_seaweedfs_only) {
  DiskProbe probe;
  EXPECT_EQ(disk_report("/data", probe).find("SeaweedFS"), std::string::npos);
  probe.file_system.type = "fuse.seaweedfs";
  EXPECT_NE(disk_report("/data", probe).find("not make an fsync durable"), std::string::npos);
}

}  // namespace
}  // namespace rubus::io
