#include "io/resolver/account_files.h"

#include <fcntl.h>
#include <unistd.h>
#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <system_error>

#include "engine/auth/jwt.h"
#include "engine/auth/nkey.h"
#include "io/config/language/config_world.h"
#include "io/disk/folder_listing.h"

namespace rubus::io {

namespace {

std::string account_file_error(std::string_view action, const std::string& path) {
  const int number = errno;
  return "cannot " + std::string(action) + " " + path + ": " +
         std::generic_category().message(number);
}

std::optional<std::string> write_account_file(const std::string& path, std::string_view text) {
  const int descriptor = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (descriptor < 0) {
    return account_file_error("create", path);
  }
  while (!text.empty()) {
    const ssize_t written = ::write(descriptor, text.data(), text.size());
    if (written > 0) {
      text.remove_prefix(static_cast<std::size_t>(written));
    } else if (written == 0 || errno != EINTR) {
      break;
    }
  }
  std::optional<std::string> error;
  if (!text.empty() || ::fsync(descriptor) != 0) {
    error = account_file_error("write", path);
  }
  if (::close(descriptor) != 0 && !error) {
    error = account_file_error("close", path);
  }
  return error;
}

}  // namespace

std::string AccountFiles::path_of(const std::string& key, bool is_deleted) const {
  return directory_ / (key + (is_deleted ? ".jwt.deleted" : ".jwt"));
}

std::optional<std::string> AccountFiles::list(std::vector<File>& files) const {
  try {
    if (std::filesystem::create_directories(directory_)) {
      if (auto error = AccountFiles(directory_ / "..").sync_directory()) {
        return error;
      }
    }
    const auto now = std::filesystem::file_time_type::clock::now();
    for (const std::filesystem::path& path : list_folder(directory_)) {
      const std::string name = path.filename();
      const std::string key = name.substr(0, name.find('.'));
      const bool is_deleted = name == key + ".jwt.deleted";
      if (decode_nkey(NkeyKind::account, key) && (is_deleted || name == key + ".jwt")) {
        std::error_code error;  // read() reports it, for this file alone
        const auto written = std::filesystem::last_write_time(path, error);
        const std::chrono::nanoseconds age = now - (error ? now : written);
        files.push_back({key, is_deleted, nanoseconds(age.count())});
      }
    }
  } catch (const std::filesystem::filesystem_error& error) {
    return "cannot use the resolver directory " + directory_.string() + ": " +
           error.code().message();
  }
  std::ranges::sort(files, std::greater(), &File::age);
  return std::nullopt;
}

std::optional<std::string> AccountFiles::read(const File& file, std::string& jwt) const {
  const std::string path = path_of(file.key, file.is_deleted);
  std::error_code error;
  const bool is_too_large = std::filesystem::file_size(path, error) > 2 * jwt_bytes_max && !error;
  const FileReading reading =
      is_too_large ? FileReading() : read_text_file(path, 2 * jwt_bytes_max);
  jwt = find_jwt(reading.text);
  return reading.error;
}

std::optional<std::string> AccountFiles::write(const std::string& key, std::string_view jwt) const {
  const std::string temporary = directory_ / "update.tmp";
  const std::string path = path_of(key, false);
  if (auto error = write_account_file(temporary, jwt)) {
    return error;
  }
  if (::rename(temporary.c_str(), path.c_str()) != 0) {
    return account_file_error("replace", path);
  }
  return sync_directory();
}

std::optional<std::string> AccountFiles::remove(const std::string& key, bool keeps_copy) const {
  const std::string path = path_of(key, false);
  const std::string copy = path_of(key, true);
  if ((keeps_copy ? ::rename(path.c_str(), copy.c_str()) : ::unlink(path.c_str())) != 0 &&
      errno != ENOENT) {
    return account_file_error("remove", path);
  }
  return sync_directory();
}

// Some network file systems cannot sync a directory.
std::optional<std::string> AccountFiles::sync_directory() const {
  const int descriptor = ::open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (descriptor < 0) {
    return account_file_error("open", directory_);
  }
  std::optional<std::string> error;
  if (::fsync(descriptor) != 0 && errno != EINVAL && errno != ENOSYS && errno != ENOTSUP) {
    error = account_file_error("sync", directory_);
  }
  ::close(descriptor);
  return error;
}

}  // namespace rubus::io
