#include "io/disk/shard_folder.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "tests/io/disk/test_folder.h"

namespace rubus::io {

namespace {

class WholeFolder : public testing::Test {
 protected:
  DiskStatus perform(DiskAction action) const {
    DiskOp op;
    op.action = action;
    return folder.perform(op).status;
  }

  TestFolder place;
  std::filesystem::path root = place.path();
  bool is_created = std::filesystem::create_directory(root / "shard.0");
  ShardFolder folder{(root / "shard.0").string()};
};

}  // namespace

TEST_F(WholeFolder, a_probe_leaves_no_file_and_notices_a_missing_directory) {
  EXPECT_EQ(perform(DiskAction::probe), DiskStatus::done);
  EXPECT_TRUE(std::filesystem::remove(root / "shard.0"));
  EXPECT_EQ(perform(DiskAction::probe), DiskStatus::not_found);
}

TEST_F(WholeFolder, a_quarantine_with_unknown_contents_is_never_discarded) {
  std::ofstream(root / "shard.0/segment.7") << "unrecognizable";
  EXPECT_EQ(perform(DiskAction::quarantine), DiskStatus::done);
  EXPECT_TRUE(std::filesystem::is_empty(root / "shard.0"));
  EXPECT_EQ(perform(DiskAction::discard_quarantine), DiskStatus::not_found);
  EXPECT_EQ(perform(DiskAction::quarantine), DiskStatus::done);
  EXPECT_EQ(perform(DiskAction::discard_quarantine), DiskStatus::done);
  EXPECT_TRUE(std::filesystem::exists(root / "damaged.1/shard.0/segment.7"));
  EXPECT_FALSE(std::filesystem::exists(root / "damaged.2"));
}

}  // namespace rubus::io
