#include "io/import/source_files.h"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <fstream>
#include <system_error>

#include "engine/base/checksum.h"
#include "io/disk/folder_listing.h"
#include "io/import/import_error.h"

namespace rubus::io {

namespace fs = std::filesystem;

std::string read_source_file(const fs::path& file) {
  const std::uintmax_t size = fs::file_size(file);
  if (size > source_file_size_max) {
    throw ImportError(file.string() + ": larger than 512 MiB");
  }
  std::string content(size, '\0');
  errno = EIO;
  std::ifstream input(file, std::ios::binary);
  if (!input.read(content.data(), static_cast<std::streamsize>(size))) {
    throw fs::filesystem_error("cannot read", file,
                               std::error_code(errno, std::generic_category()));
  }
  return content;
}

void read_source_pieces(const fs::path& file,
                        const std::function<std::size_t(std::string_view)>& consume) {
  constexpr std::uintmax_t piece_bytes = std::uintmax_t{1} << 20U;
  std::uintmax_t left = fs::file_size(file);
  errno = EIO;
  std::ifstream input(file, std::ios::binary);
  // A consumer that leaves a whole piece has stopped.
  for (std::string buffer; left > 0 && buffer.size() < piece_bytes;) {
    const std::uintmax_t size = std::min(left, piece_bytes);
    left -= size;
    buffer.resize(buffer.size() + size);
    if (!input.read(buffer.data() + buffer.size() - size, static_cast<std::streamsize>(size))) {
      throw fs::filesystem_error("cannot read", file,
                                 std::error_code(errno, std::generic_category()));
    }
    std::string_view rest = buffer;
    while (const std::size_t used = consume(rest)) {
      rest.remove_prefix(used);
    }
    buffer.erase(0, buffer.size() - rest.size());
  }
}

WallTime modification_time(const fs::path& file) {
  const auto time = std::chrono::file_clock::to_sys(fs::last_write_time(file));
  return {std::chrono::nanoseconds(time.time_since_epoch()).count()};
}

std::vector<fs::path> subdirectories(const fs::path& parent) {
  std::vector<fs::path> found;
  for (const fs::path& path : list_folder(parent)) {
    // A name that is listed but missing for a moment must lead to an error, and not be skipped.
    if (!path.filename().string().starts_with('.') &&
        (fs::is_directory(path) || fs::symlink_status(path).type() == fs::file_type::not_found)) {
      found.push_back(path);
    }
  }
  return found;
}

std::vector<fs::path> find_source_streams(const fs::path& store, const std::string& account) {
  if (!fs::is_directory(store)) {
    throw ImportError(store.string() + " is not a directory");
  }
  const fs::path root = fs::is_directory(store / "jetstream") ? store / "jetstream" : store;
  std::vector<fs::path> streams;
  std::string accounts;
  std::size_t matches = 0;
  for (const fs::path& directory : subdirectories(root)) {
    const std::string name = directory.filename().string();
    if (name == "lost+found" || (!account.empty() && name != account)) {
      continue;
    }
    if (std::vector<fs::path> found = subdirectories(directory / "streams"); !found.empty()) {
      accounts.append(matches++ == 0 ? "" : ", ").append(name);
      streams = std::move(found);
    }
  }
  if (matches > 1) {
    throw ImportError("several accounts have streams (" + accounts +
                      "); import each with --account and a login of that account");
  }
  for (const fs::path& stream : streams) {
    if (fs::exists(stream / "meta.key")) {
      throw ImportError(
          "stream " + stream.filename().string() +
          " is encrypted; start nats-server with its key and use `nats account backup` instead");
    }
  }
  return streams;
}

std::string fingerprint(const std::vector<fs::path>& directories) {
  std::uint64_t sum = 0;  // independent of the order of the listing
  for (const fs::path& directory : directories) {
    for (const fs::directory_entry& entry : fs::recursive_directory_iterator(directory)) {
      if (entry.is_regular_file()) {
        // Some file systems round times when they are mounted again.
        const std::int64_t time = modification_time(entry).nanoseconds / seconds(1).nanoseconds;
        const fs::path name = entry.path().lexically_relative(directory.parent_path());
        sum += hash_of(name.string() + " " + std::to_string(time), entry.file_size());
      }
    }
  }
  return std::to_string(sum);
}

}  // namespace rubus::io
