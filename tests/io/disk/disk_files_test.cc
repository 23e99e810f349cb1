// Goal: what is asked of a folder is what is in it afterwards, and what fails is told, not guessed.
// Method: real file systems, among them a full one, a read-only one and one behind FUSE.
#include "io/disk/disk_files.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>

#include "tests/io/disk/test_folder.h"

namespace rubus::io {
namespace {

constexpr DiskFile first_segment{DiskFileKind::segment, 1};

DiskOp create_op(DiskFile file, std::uint64_t size) {
  DiskOp op;
  op.action = DiskAction::create;
  op.file = file;
  op.size = size;
  return op;
}

DiskOp write_op(DiskFile file, std::uint64_t offset, std::vector<std::string_view> pieces) {
  DiskOp op;
  op.action = DiskAction::write;
  op.file = file;
  op.offset = offset;
  op.pieces = std::move(pieces);
  op.then_sync = true;
  return op;
}

class Folder {
 public:
  explicit Folder(const std::string& path) : files_(path) {}

  DiskDone perform(const DiskOp& op) {
    return files_.perform(op, op.action == DiskAction::read
                                  ? Slice::adopt(pool_.take(static_cast<std::size_t>(op.size)), 0,
                                                 static_cast<std::size_t>(op.size))
                                  : Slice{});
  }
  DiskStatus status(const DiskOp& op) { return perform(op).status; }
  DiskDone read(DiskFile file, std::uint64_t offset, std::uint64_t size) {
    DiskOp op;
    op.action = DiskAction::read;
    op.file = file;
    op.offset = offset;
    op.size = size;
    return perform(op);
  }
  DiskListing list() {
    DiskOp op;
    op.action = DiskAction::list;
    return perform(op).report->listing;
  }
  DiskStatus remove(DiskFile file) {
    DiskOp op;
    op.action = DiskAction::remove;
    op.file = file;
    return status(op);
  }

 private:
  BlockPool pool_;
  DiskFiles files_;
};

void expect_it_works_in(const std::string& path) {
  Folder folder(path);
  constexpr std::uint64_t size = (std::uint64_t{1} << 20U) + 512;
  ASSERT_EQ(folder.status(create_op(first_segment, size)), DiskStatus::done);
  EXPECT_EQ(folder.read(first_segment, 0, size).bytes.view(), std::string(size, '\0'));
  EXPECT_EQ(folder.status(write_op(first_segment, 510, {"ab", "", "cd"})), DiskStatus::done);
  EXPECT_EQ(folder.read(first_segment, 509, 6).bytes.view(), std::string("\0abcd\0", 6));
  EXPECT_EQ(folder.read(first_segment, size - 3, 9).bytes.size(), 3U);
  EXPECT_EQ(folder.list().files.at(0).size, size);
  EXPECT_EQ(folder.remove(first_segment), DiskStatus::done);
  EXPECT_EQ(folder.remove(first_segment), DiskStatus::not_found);
}

TEST(DiskFiles, a_file_is_zeros_but_for_what_was_written) {
  const TestFolder place;
  expect_it_works_in(place.path());
}

TEST(DiskFiles, a_file_system_without_fallocate_serves_as_well) {
  const TestFolder source;
  TestFolder place;
  ASSERT_TRUE(place.mount_fuse(source.path()) || !has_fuse()) << needs_mounts;
  expect_it_works_in(place.path());
}

TEST(DiskFiles, pieces_stand_one_behind_the_other_however_many) {
  const TestFolder place;
  Folder folder(place.path());
  ASSERT_EQ(folder.status(create_op(first_segment, 0)), DiskStatus::done);
  std::vector<std::string> texts;
  std::string whole;
  for (int i = 0; i < 1000; ++i) {
    texts.push_back(std::string(static_cast<std::size_t>(i % 7), static_cast<char>('a' + i % 26)));
    whole += texts.back();
  }
  ASSERT_EQ(folder.status(write_op(first_segment, 0, {texts.begin(), texts.end()})),
            DiskStatus::done);
  EXPECT_EQ(folder.read(first_segment, 0, whole.size()).bytes.view(), whole);
}

TEST(DiskFiles, creating_an_append_only_segment_destroys_no_existing_one) {
  const TestFolder place;
  Folder folder(place.path());
  ASSERT_EQ(folder.status(create_op(first_segment, 0)), DiskStatus::done);
  ASSERT_EQ(folder.status(write_op(first_segment, 0, {"kept"})), DiskStatus::done);
  EXPECT_EQ(folder.status(create_op(first_segment, 0)), DiskStatus::failed);
  EXPECT_EQ(folder.read(first_segment, 0, 4).bytes.view(), "kept");
}

TEST(DiskFiles, a_directory_that_could_not_be_opened_is_tried_again) {
  const TestFolder place;
  Folder folder(place.path() + "/late");
  EXPECT_EQ(folder.status(create_op(first_segment, 0)), DiskStatus::failed);
  std::filesystem::create_directory(place.path() + "/late");
  EXPECT_EQ(folder.status(create_op(first_segment, 0)), DiskStatus::done);
}

TEST(DiskFiles, a_listing_tells_ours_from_others) {
  const TestFolder place;
  Folder folder(place.path());
  for (const DiskFile file : {DiskFile{DiskFileKind::segment, 10}, DiskFile{DiskFileKind::marks, 0},
                              DiskFile{DiskFileKind::segment, 9}}) {
    ASSERT_EQ(folder.status(create_op(file, 7)), DiskStatus::done);
  }
  for (const char* const strange : {"segment.01", "segment.", "segment.99999999999", "core"}) {
    std::ofstream(place.path() + "/" + strange) << "x";
  }
  const DiskListing listing = folder.list();
  ASSERT_EQ(listing.files.size(), 3U);
  EXPECT_EQ(listing.files[0].file, (DiskFile{DiskFileKind::marks, 0}));
  EXPECT_EQ(listing.files[1].file, (DiskFile{DiskFileKind::segment, 9}));
  EXPECT_EQ(listing.files[2].file, (DiskFile{DiskFileKind::segment, 10}));
  EXPECT_EQ(listing.strange,
            (std::vector<std::string>{"core", "segment.", "segment.01", "segment.99999999999"}));
  EXPECT_GT(listing.free_bytes, 0U);
}

TEST(DiskFiles, more_files_than_stay_open_are_served) {
  const TestFolder place;
  Folder folder(place.path());
  for (std::uint32_t i = 0; i < 100; ++i) {
    const DiskFile file{DiskFileKind::segment, i};
    ASSERT_EQ(folder.status(create_op(file, 4)), DiskStatus::done);
    ASSERT_EQ(folder.status(write_op(file, 0, {std::to_string(i)})), DiskStatus::done);
  }
  for (std::uint32_t i = 0; i < 100; ++i) {
    const std::string text = std::to_string(i);
    EXPECT_EQ(folder.read({DiskFileKind::segment, i}, 0, text.size()).bytes.view(), text);
  }
}

TEST(DiskFiles, a_read_of_no_file_gives_its_room_back) {
  const TestFolder place;
  Folder folder(place.path());
  const DiskDone done = folder.read(first_segment, 0, 10);
  EXPECT_EQ(done.status, DiskStatus::not_found);
  EXPECT_TRUE(done.bytes.empty());
  EXPECT_NE(done.bytes.block(), nullptr);
  EXPECT_EQ(done.report->trouble, "No such file or directory");
}

TEST(DiskFiles, what_finds_no_room_leaves_nothing_and_the_rest_goes_on) {
  TestFolder place;
  ASSERT_TRUE(place.mount_small("size=300k")) << needs_mounts;
  Folder folder(place.path());
  ASSERT_EQ(folder.status(create_op(first_segment, 64U << 10U)), DiskStatus::done);
  EXPECT_EQ(folder.status(create_op({DiskFileKind::segment, 2}, 1U << 20U)), DiskStatus::no_space);
  EXPECT_EQ(folder.list().files.size(), 1U);
  EXPECT_EQ(folder.status(write_op(first_segment, 0, {"still"})), DiskStatus::done);
  const std::string large(1U << 20U, 'x');
  EXPECT_EQ(folder.status(write_op(first_segment, 0, {large})), DiskStatus::no_space);
  EXPECT_EQ(folder.remove(first_segment), DiskStatus::done);
}

TEST(DiskFiles, a_read_only_file_system_is_read_and_refuses_the_rest) {
  TestFolder place;
  ASSERT_TRUE(place.mount_small("size=300k")) << needs_mounts;
  {
    Folder folder(place.path());
    ASSERT_EQ(folder.status(create_op(first_segment, 10)), DiskStatus::done);
    ASSERT_EQ(folder.status(write_op(first_segment, 0, {"kept"})), DiskStatus::done);
  }
  place.make_read_only();
  Folder folder(place.path());
  EXPECT_EQ(folder.read(first_segment, 0, 4).bytes.view(), "kept");
  EXPECT_EQ(folder.status(write_op(first_segment, 0, {"lost"})), DiskStatus::failed);
  EXPECT_EQ(folder.status(create_op({DiskFileKind::segment, 2}, 1)), DiskStatus::failed);
  EXPECT_EQ(folder.remove(first_segment), DiskStatus::failed);
}

}  // namespace
}  // namespace rubus::io
