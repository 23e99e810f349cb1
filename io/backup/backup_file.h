// Files of a backup directory. Every failure is a BackupError that names the path.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>

namespace rubus::io {

class BackupFile {
 public:
  // `flags` are those of open(2). Only its owner can read a new file.
  BackupFile(std::filesystem::path path, int flags);
  ~BackupFile();
  BackupFile(const BackupFile&) = delete;
  BackupFile& operator=(const BackupFile&) = delete;

  // The next bytes, valid until the next call. Empty at the end.
  std::string_view read(std::size_t size_max);
  void write(std::string_view bytes);
  void sync() const;
  // Without waiting. False if another process holds it. True where the file system has no locks.
  bool try_lock(bool is_exclusive) const;

 private:
  [[noreturn]] void fail(std::string_view action) const;

  const std::filesystem::path path_;
  const int descriptor_;
  std::string buffer_;
  std::uint64_t written_ = 0;
  std::uint64_t flushing_ = 0;  // the kernel was told to write up to here
};

std::string read_backup_file(const std::filesystem::path& path);
// The caller syncs the directory.
void write_backup_file(const std::filesystem::path& path, std::string_view content);
void sync_backup_folder(const std::filesystem::path& path);
// Creates it and its parents durably. False if it exists.
bool create_backup_folder(const std::filesystem::path& path);

}  // namespace rubus::io
