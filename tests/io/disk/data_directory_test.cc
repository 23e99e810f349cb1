// Goal: a directory serves one server of the right kind, and every refusal names its reason.
// Method: real folders in the states that people leave them in.
#include "io/disk/data_directory.h"

#include <gtest/gtest.h>

#include <fstream>
#include <iterator>

#include "tests/io/disk/test_folder.h"

namespace rubus::io {
namespace {

namespace fs = std::filesystem;

DataTroubleKind kind_of(const std::string& path, std::uint32_t shards = 1) {
  DataDirectory data;
  const std::optional<DataTrouble> trouble = data.open(path, shards);
  EXPECT_TRUE(trouble.has_value());
  return trouble ? trouble->kind : DataTroubleKind::other;
}

std::string trouble_of(const std::string& path, std::uint32_t shards = 1) {
  DataDirectory data;
  const std::optional<DataTrouble> trouble = data.open(path, shards);
  return trouble ? trouble->text : "";
}

TEST(DataDirectory, is_made_where_there_is_none_and_found_again) {
  const TestFolder place;
  const std::string path = place.path() + "/a/b/jetstream";
  for (int start = 0; start < 2; ++start) {
    DataDirectory data;
    ASSERT_EQ(trouble_of(path, 2), "");
    EXPECT_TRUE(fs::is_directory(path + "/shard.1"));
  }
  std::ifstream mark(path + "/rubus.store");
  EXPECT_EQ(std::string(std::istreambuf_iterator<char>(mark), {}), "rubus store 1\n");
}

TEST(DataDirectory, serves_one_server_at_a_time) {
  const TestFolder place;
  const std::string path = place.path() + "/jetstream";
  {
    DataDirectory data;
    ASSERT_EQ(data.open(path, 1), std::nullopt);
    EXPECT_EQ(kind_of(path), DataTroubleKind::in_use);
  }
  EXPECT_EQ(trouble_of(path), "");
}

TEST(DataDirectory, refuses_what_another_program_wrote_and_leaves_it_alone) {
  const TestFolder place;
  const std::string path = place.path() + "/jetstream";
  fs::create_directories(path + "/$G/streams");
  EXPECT_EQ(kind_of(path), DataTroubleKind::foreign);
  EXPECT_NE(trouble_of(path).find("holds \"$G\", which Rubus did not write"), std::string::npos);
  EXPECT_EQ(std::distance(fs::directory_iterator(path), fs::directory_iterator()), 1);
}

TEST(DataDirectory, refuses_a_newer_layout_and_rewrites_a_damaged_mark) {
  const TestFolder place;
  ASSERT_EQ(trouble_of(place.path()), "");
  const auto write_mark = [&place](const std::string& text) {
    std::ofstream(place.path() + "/rubus.store") << text;
  };
  write_mark("rubus store 2\n");
  EXPECT_EQ(kind_of(place.path()), DataTroubleKind::newer);
  for (const char* const text :
       {"", "rubus store \n", "rubus store 1", "rubus store 3\n", "something that is longer"}) {
    write_mark(text);
    EXPECT_EQ(trouble_of(place.path()), "") << text;
    std::ifstream mark(place.path() + "/rubus.store");
    EXPECT_EQ(std::string(std::istreambuf_iterator<char>(mark), {}), "rubus store 1\n");
  }
  fs::remove(place.path() + "/rubus.store");
  EXPECT_EQ(trouble_of(place.path()), "");
}

TEST(DataDirectory, a_first_start_that_was_cut_short_is_no_obstacle) {
  const TestFolder place;
  std::ofstream(place.path() + "/rubus.store") << "";
  EXPECT_EQ(trouble_of(place.path()), "");
}

TEST(DataDirectory, does_not_forget_the_streams_of_a_shard_that_no_longer_runs) {
  const TestFolder place;
  ASSERT_EQ(trouble_of(place.path(), 3), "");
  EXPECT_NE(trouble_of(place.path(), 2).find("set 'shards' to at least 3"), std::string::npos);
  EXPECT_EQ(trouble_of(place.path(), 4), "");
}

TEST(DataDirectory, a_read_only_and_a_full_file_system_are_told_apart) {
  TestFolder place;
  ASSERT_TRUE(place.mount_small("size=4k,nr_inodes=3")) << needs_mounts;
  EXPECT_EQ(kind_of(place.path() + "/jetstream", 5), DataTroubleKind::no_space);
  place.make_read_only();
  EXPECT_EQ(kind_of(place.path() + "/jetstream"), DataTroubleKind::not_writable);
  EXPECT_EQ(kind_of(place.path() + "/other"), DataTroubleKind::not_writable);
}

TEST(DataDirectory, says_once_what_a_file_system_does_not_offer) {
  const TestFolder source;
  TestFolder place;
  ASSERT_TRUE(place.mount_fuse(source.path()) || !has_fuse()) << needs_mounts;
  DataDirectory data;
  ASSERT_EQ(data.open(place.path() + "/jetstream", 2), std::nullopt);
  ASSERT_EQ(data.remarks().size(), has_fuse() ? 1U : 0U);
  for (const std::string& remark : data.remarks()) {
    EXPECT_NE(remark.find("preallocation (Operation not supported)"), std::string::npos);
  }
}

}  // namespace
}  // namespace rubus::io
