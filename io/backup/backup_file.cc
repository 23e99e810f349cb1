#include "io/backup/backup_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <system_error>
#include <thread>
#include <utility>

#include "io/backup/backup_error.h"
#include "io/disk/disk_files.h"

namespace rubus::io {

namespace {

[[noreturn]] void throw_file_error(std::string_view action, const std::filesystem::path& path) {
  const std::string cause = std::generic_category().message(errno);
  throw BackupError("cannot " + std::string(action) + " " + path.string() + ": " + cause);
}

}  // namespace

BackupFile::BackupFile(std::filesystem::path path, int flags)
    : path_(std::move(path)), descriptor_(::open(path_.c_str(), flags | O_CLOEXEC, 0600)) {
  if (descriptor_ < 0) {
    fail("open");
  }
}

BackupFile::~BackupFile() { ::close(descriptor_); }

void BackupFile::fail(std::string_view action) const { throw_file_error(action, path_); }

std::string_view BackupFile::read(std::size_t size_max) {
  buffer_.resize(size_max);
  while (true) {
    if (const ssize_t size = ::read(descriptor_, buffer_.data(), size_max); size >= 0) {
      return {buffer_.data(), static_cast<std::size_t>(size)};
    }
    if (errno != EINTR) {
      fail("read");
    }
  }
}

void BackupFile::write(std::string_view bytes) {
  constexpr std::uint64_t flush_bytes = std::uint64_t{4} << 20U;
  written_ += bytes.size();
  while (!bytes.empty()) {
    if (const ssize_t size = ::write(descriptor_, bytes.data(), bytes.size()); size >= 0) {
      bytes.remove_prefix(static_cast<std::size_t>(size));
    } else if (errno != EINTR) {
      fail("write");
    }
  }
  // Dirty pages count against a container's memory limit, and would all delay the final sync().
  if (written_ - flushing_ >= flush_bytes) {
    ::sync_file_range(descriptor_, static_cast<off_t>(flushing_), 0, SYNC_FILE_RANGE_WRITE);
    flushing_ = written_;
  }
}

void BackupFile::sync() const {
  // EINVAL: the file system cannot sync this kind of file, usually a directory.
  if (::fsync(descriptor_) != 0 && errno != EINVAL) {
    fail("sync");
  }
}

bool BackupFile::try_lock(bool is_exclusive) const {
  if (::flock(descriptor_, (is_exclusive ? LOCK_EX : LOCK_SH) | LOCK_NB) == 0 ||
      is_not_offered(errno) || errno == ENOLCK) {
    return true;
  }
  if (errno != EWOULDBLOCK) {
    fail("lock");
  }
  return false;
}

namespace {

std::string read_whole_file(const std::filesystem::path& path) {
  constexpr std::size_t piece_size = std::size_t{16} << 10U;
  constexpr std::size_t content_size_max = std::size_t{64} << 20U;
  BackupFile file(path, O_RDONLY);
  std::string content;
  for (std::string_view piece = file.read(piece_size); !piece.empty();
       piece = file.read(piece_size)) {
    if (content.append(piece).size() > content_size_max) {
      throw BackupError(path.string() + " is larger than 64 MiB");
    }
  }
  std::error_code error;
  if (std::filesystem::file_size(path, error) > content.size() && !error) {
    throw BackupError("cannot read " + path.string() + ": it ended before its size");
  }
  return content;
}

}  // namespace

// Callers take an unreadable file for a damaged one, so a single error must not decide that.
std::string read_backup_file(const std::filesystem::path& path) {
  try {
    return read_whole_file(path);
  } catch (const BackupError&) {
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    return read_whole_file(path);
  }
}

void write_backup_file(const std::filesystem::path& path, std::string_view content) {
  BackupFile file(path, O_WRONLY | O_CREAT | O_TRUNC);
  file.write(content);
  file.sync();
}

void sync_backup_folder(const std::filesystem::path& path) {
  BackupFile(path, O_RDONLY | O_DIRECTORY).sync();
}

bool create_backup_folder(const std::filesystem::path& path) {
  std::error_code ignored;
  if (std::filesystem::exists(path, ignored)) {
    return false;
  }
  const std::filesystem::path parent = path.has_parent_path() ? path.parent_path() : ".";
  if (parent != path) {
    create_backup_folder(parent);
  }
  if (::mkdir(path.c_str(), 0700) != 0) {
    if (errno == EEXIST) {
      return false;
    }
    throw_file_error("create", path);
  }
  sync_backup_folder(parent);
  return true;
}

}  // namespace rubus::io
