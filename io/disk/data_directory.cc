#include "io/disk/data_directory.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>

#include "engine/base/text_number.h"
#include "io/disk/disk_files.h"
#include "io/disk/shard_folder.h"

namespace rubus::io {

namespace {

namespace fs = std::filesystem;

constexpr std::string_view mark_name = "rubus.store";
constexpr std::string_view mark_begin = "rubus store ";
constexpr std::uint64_t layout_version = 1;
constexpr std::string_view shard_begin = "shard.";
constexpr std::string_view made_by_mkfs = "lost+found";

std::string message_of(int error) { return std::generic_category().message(error); }

std::vector<std::string> names_in(const std::string& path) {
  std::vector<std::string> names;
  std::error_code ignored;
  for (fs::directory_iterator entry(path, ignored), end; entry != end; entry.increment(ignored)) {
    names.push_back(entry->path().filename().string());
  }
  std::sort(names.begin(), names.end());
  return names;
}

DataTrouble foreign(const std::string& path, const std::string& name) {
  return {DataTroubleKind::foreign,
          "the storage directory \"" + path + "\" holds \"" + name +
              "\", which Rubus did not write (Rubus cannot open a nats-server store): choose "
              "another 'store_dir', or move that entry away"};
}

// Only Rubus creates this folder, so it identifies a store whose mark is damaged or missing.
bool has_first_shard(const std::string& path) {
  std::error_code ignored;
  return fs::is_directory(path + "/" + std::string(shard_begin) + "0", ignored);
}

// The mark has no checksum. Versions 0, 3, 5 and 9 are a flipped bit of "1" and will never be used.
bool is_flipped_version(std::uint64_t version) {
  return version < 10 && std::has_single_bit(version ^ layout_version);
}

}  // namespace

DataDirectory::~DataDirectory() {
  if (mark_ >= 0) {
    ::close(mark_);
  }
}

std::optional<DataTrouble> DataDirectory::trouble(const std::string& what) const {
  const int error = errno;
  DataTroubleKind kind = DataTroubleKind::other;
  if (error == EROFS || error == EACCES || error == EPERM) {
    kind = DataTroubleKind::not_writable;
  } else if (error == ENOSPC || error == EDQUOT) {
    kind = DataTroubleKind::no_space;
  }
  return DataTrouble{
      kind, "could not " + what + " storage directory \"" + path_ + "\": " + message_of(error)};
}

std::optional<DataTrouble> DataDirectory::open(const std::string& path, std::uint32_t shards) {
  if (mark_ >= 0) {
    ::close(std::exchange(mark_, -1));
  }
  path_ = path;
  shards_ = shards;
  for (const auto step :
       {&DataDirectory::make_path, &DataDirectory::open_mark, &DataDirectory::lock_mark,
        &DataDirectory::read_mark, &DataDirectory::make_folders}) {
    if (std::optional<DataTrouble> found = (this->*step)()) {
      return found;
    }
  }
  return std::nullopt;
}

std::optional<DataTrouble> DataDirectory::open_to_read(const std::string& path) {
  is_read_only_ = true;
  path_ = has_first_shard(path) ? path : path + "/jetstream";
  std::error_code ignored;
  while (fs::is_directory(shard_folder(shards_), ignored)) {
    ++shards_;
  }
  if (shards_ == 0) {
    return DataTrouble{DataTroubleKind::foreign, "no Rubus store found in \"" + path + "\""};
  }
  mark_ = ::open((path_ + "/" + std::string(mark_name)).c_str(), O_RDONLY | O_CLOEXEC);
  if (mark_ < 0) {
    return errno == ENOENT ? std::nullopt : trouble("read");
  }
  std::optional<DataTrouble> used = lock_mark();
  std::optional<DataTrouble> unreadable = read_mark();
  return unreadable.has_value() ? unreadable : used;
}

std::optional<DataTrouble> DataDirectory::check_unused(const std::string& path) {
  if (::access((path + "/.").c_str(), F_OK) != 0 && errno == ENOTDIR) {
    return DataTrouble{DataTroubleKind::other, "a part of \"" + path + "\" is not a directory"};
  }
  for (const std::string& name : names_in(path)) {
    if (name != made_by_mkfs && name != mark_name) {
      return foreign(path, name);
    }
  }
  return std::nullopt;
}

std::optional<DataTrouble> DataDirectory::make_path() {
  fs::path made;
  for (const fs::path& part : fs::path(path_)) {
    const fs::path above = made.empty() ? fs::path(".") : made;
    made /= part;
    if (::mkdir(made.c_str(), 0750) == 0) {
      errno = sync_directory(above);
      if (errno != 0) {
        return trouble("sync");
      }
    } else if (errno != EEXIST) {
      return trouble("create");
    }
  }
  return std::nullopt;
}

std::optional<DataTrouble> DataDirectory::open_mark() {
  const std::string file = path_ + "/" + std::string(mark_name);
  mark_ = ::open(file.c_str(), O_RDWR | O_CLOEXEC);
  if (mark_ < 0 && errno == ENOENT) {
    if (auto used = has_first_shard(path_) ? std::nullopt : check_unused(path_)) {
      return used;
    }
    mark_ = ::open(file.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0640);
  }
  return mark_ < 0 ? trouble("write to") : std::nullopt;
}

std::optional<DataTrouble> DataDirectory::lock_mark() {
  if (::flock(mark_, LOCK_EX | LOCK_NB) == 0) {
    return std::nullopt;
  }
  if (errno == EWOULDBLOCK) {
    return DataTrouble{
        DataTroubleKind::in_use,
        "the storage directory \"" + path_ +
            "\" is in use by another process: stop it, or give each server its own 'store_dir'"};
  }
  if (!is_not_offered(errno) && errno != ENOLCK) {
    return trouble("lock");
  }
  remarks_.push_back("The file system of \"" + path_ + "\" does not support locks (" +
                     message_of(errno) + "): make sure that no second server uses this directory");
  return std::nullopt;
}

std::optional<DataTrouble> DataDirectory::read_mark() {
  std::array<char, 64> bytes{};
  const ssize_t size = ::pread(mark_, bytes.data(), bytes.size(), 0);
  if (size < 0) {
    return trouble("read");
  }
  std::string_view text(bytes.data(), static_cast<std::size_t>(size));
  const std::vector<std::string> names = names_in(path_);
  const auto shard = std::find_if(names.begin(), names.end(), [](const std::string& name) {
    return name.substr(0, shard_begin.size()) == shard_begin;
  });
  if (text.find_first_not_of('\0') == std::string_view::npos && shard == names.end()) {
    return write_mark();  // new, or it was while the power failed
  }
  const bool is_ours = text.substr(0, mark_begin.size()) == mark_begin && text.back() == '\n';
  const auto version =
      is_ours ? parse_unsigned(text.substr(mark_begin.size(), text.size() - mark_begin.size() - 1))
              : std::nullopt;
  if (!version || is_flipped_version(*version)) {
    if (!has_first_shard(path_)) {
      return foreign(path_, std::string(mark_name));
    }
    remarks_.push_back("The file rubus.store in \"" + path_ +
                       "\" was damaged or missing and has been rewritten; it holds no stream data");
    return is_read_only_ ? std::nullopt : write_mark();
  }
  if (*version > layout_version) {
    return DataTrouble{DataTroubleKind::newer,
                       "the storage directory \"" + path_ + "\" was written by a newer Rubus " +
                           "(layout " + number_text(*version) + ", this version supports up to " +
                           number_text(layout_version) + "): start that version, or a newer one"};
  }
  return std::nullopt;
}

std::optional<DataTrouble> DataDirectory::write_mark() {
  const std::string mine = std::string(mark_begin) + number_text(layout_version) + "\n";
  if (::ftruncate(mark_, 0) != 0 ||
      ::pwrite(mark_, mine.data(), mine.size(), 0) != static_cast<ssize_t>(mine.size()) ||
      ::fsync(mark_) != 0) {
    return trouble("write to");
  }
  errno = sync_directory(path_);
  return errno == 0 ? std::nullopt : trouble("sync");
}

std::optional<DataTrouble> DataDirectory::make_folders() {
  // `rubus repair` moves the original aside only when the new store is complete.
  if (!has_first_shard(path_) &&
      ::rename((path_ + "/" + repair_staging_name).c_str(), shard_folder(0).c_str()) != 0 &&
      errno != ENOENT) {
    return trouble("write to");
  }
  for (const std::string& name : names_in(path_)) {
    const auto index = name.substr(0, shard_begin.size()) == shard_begin
                           ? parse_unsigned(name.substr(shard_begin.size()))
                           : std::nullopt;
    if (index && *index >= shards_) {
      return DataTrouble{DataTroubleKind::other,
                         "the storage directory \"" + path_ + "\" holds streams of " + name +
                             ": set 'shards' to at least " + number_text(*index + 1)};
    }
  }
  for (std::uint32_t i = 0; i < shards_; ++i) {
    if (::mkdir(shard_folder(i).c_str(), 0750) != 0 && errno != EEXIST) {
      return trouble("write to");
    }
  }
  errno = sync_directory(path_);
  if (errno != 0) {
    return trouble("sync");
  }
  // Asked for without changing anything: only so that it can be said.
  if (::fallocate(mark_, FALLOC_FL_KEEP_SIZE, 0, 1) != 0 && is_not_offered(errno)) {
    remarks_.push_back("The file system of \"" + path_ + "\" does not support preallocation (" +
                       message_of(errno) + "): space for new files is not reserved in advance");
  }
  return std::nullopt;
}

std::string DataDirectory::shard_folder(std::uint32_t index) const {
  return path_ + "/" + std::string(shard_begin) + std::to_string(index);
}

std::optional<DataTrouble> DataDirectory::measure_capacity(std::uint64_t& bytes) const {
  std::uint64_t held = 0;
  std::uint64_t free_bytes = 0;
  DiskOp list;
  list.action = DiskAction::list;
  for (std::uint32_t i = 0; i < shards_; ++i) {
    const DiskDone done = DiskFiles(shard_folder(i)).perform(list, {});
    if (done.status != DiskStatus::done) {
      return DataTrouble{DataTroubleKind::other,
                         "cannot list " + shard_folder(i) + ": " + done.report->trouble};
    }
    for (const DiskListing::File& file : done.report->listing.files) {
      held += file.size;
    }
    free_bytes = done.report->listing.free_bytes;
  }
  bytes = held + free_bytes;
  return std::nullopt;
}

}  // namespace rubus::io
