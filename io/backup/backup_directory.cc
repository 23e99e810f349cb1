#include "io/backup/backup_directory.h"

#include <fcntl.h>

#include <algorithm>
#include <cctype>
#include <functional>
#include <set>
#include <utility>

#include "engine/base/text_number.h"
#include "io/backup/backup_error.h"

namespace rubus::io {

namespace {

constexpr std::string_view manifests_folder = "generations";
constexpr std::string_view archives_folder = "streams";

// Symbolic links are left out, so that nothing outside the directory is deleted.
std::vector<std::filesystem::path> subfolders_of(const std::filesystem::path& folder) {
  std::vector<std::filesystem::path> found;
  for (const std::filesystem::directory_entry& entry :
       std::filesystem::directory_iterator(folder)) {
    if (entry.is_directory() && !entry.is_symlink()) {
      found.push_back(entry.path());
    }
  }
  return found;
}

// A file system that ignores case can list a folder under another spelling than a manifest has.
std::string case_folded_path(std::string path) {
  for (char& letter : path) {
    letter = static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
  }
  return path;
}

}  // namespace

BackupDirectory::BackupDirectory(std::filesystem::path root, Access access)
    : root_(std::move(root)) {
  if (access == Access::write) {
    create_backup_folder(root_ / manifests_folder);
    create_backup_folder(root_ / archives_folder);
    lock_ = std::make_unique<BackupFile>(root_ / "lock", O_RDWR | O_CREAT);
  } else if (access == Access::read && std::filesystem::exists(root_ / "lock")) {
    lock_ = std::make_unique<BackupFile>(root_ / "lock", O_RDONLY);
  }
  if (lock_ != nullptr && !lock_->try_lock(access == Access::write)) {
    throw BackupError("another backup or restore is using " + root_.string());
  }
  if (std::filesystem::exists(root_ / manifests_folder)) {
    load();
  }
}

void BackupDirectory::load() {
  for (const std::filesystem::directory_entry& entry :
       std::filesystem::directory_iterator(root_ / manifests_folder)) {
    const std::filesystem::path& path = entry.path();
    const std::optional<std::uint64_t> number = generation_number(path.filename().string());
    if (!number.has_value() || path.extension() != ".json") {
      continue;
    }
    std::optional<Generation> generation = read_generation(read_backup_file(path));
    if (generation.has_value() && generation->name() == path.stem()) {
      generations_.push_back(*std::move(generation));
    } else {
      damaged_.push_back(path.string());
      last_damaged_number_ = std::max(last_damaged_number_, *number);
    }
  }
  std::ranges::sort(generations_, std::greater(), [](const Generation& each) {
    return std::pair(each.number, each.started.nanoseconds);
  });
}

const Generation* BackupDirectory::newest_complete() const {
  const auto found = std::ranges::find_if(generations_, &Generation::is_complete);
  return found == generations_.end() ? nullptr : &*found;
}

std::uint64_t BackupDirectory::next_number() const {
  return 1 + std::max(last_damaged_number_, generations_.empty() ? 0 : generations_.front().number);
}

std::filesystem::path BackupDirectory::path_of(const SavedStream& stream) const {
  return root_ / archives_folder / stream.folder;
}

void BackupDirectory::create_folder(const Generation& generation, SavedStream& stream) const {
  const std::string usual = stream_folder_name(stream.name) + "/" + generation.name();
  stream.folder = usual;
  for (std::uint64_t copy = 2; !create_backup_folder(path_of(stream)); ++copy) {
    stream.folder = usual + "-" + number_text(copy);
  }
}

void BackupDirectory::commit(const Generation& generation) {
  const std::filesystem::path draft = root_ / manifests_folder / "draft";
  const std::string json = generation_json(generation);
  write_backup_file(draft, json);
  if (read_backup_file(draft) != json || !read_generation(json).has_value()) {
    throw BackupError("cannot read back the manifest " + draft.string());
  }
  std::filesystem::rename(draft, root_ / manifests_folder / (generation.name() + ".json"));
  sync_backup_folder(root_ / manifests_folder);
  generations_.insert(generations_.begin(), generation);
}

std::vector<std::string> BackupDirectory::apply(const RetentionPolicy& policy) {
  const std::vector<bool> keeps = generations_to_keep(generations_, policy);
  std::vector<std::string> removed;
  for (std::size_t at = keeps.size(); at-- > 0;) {
    if (!keeps[at]) {
      removed.push_back(generations_[at].name());
      std::filesystem::remove(root_ / manifests_folder / (removed.back() + ".json"));
      generations_.erase(generations_.begin() + static_cast<std::ptrdiff_t>(at));
    }
  }
  remove_unused_folders();
  return removed;
}

void BackupDirectory::remove_unused_folders() const {
  sync_backup_folder(root_ / manifests_folder);
  std::set<std::string> used;
  for (const Generation& generation : generations_) {
    for (const SavedStream& stream : generation.streams) {
      used.insert(case_folded_path(stream.folder));
    }
  }
  for (const std::filesystem::path& stream : subfolders_of(root_ / archives_folder)) {
    bool has_removed = false;
    for (const std::filesystem::path& folder : subfolders_of(stream)) {
      // A damaged manifest can refer to any folder that is not newer than itself.
      if (generation_number(folder.filename().string()).value_or(0) > last_damaged_number_ &&
          !used.contains(case_folded_path((stream.filename() / folder.filename()).string()))) {
        std::filesystem::remove_all(folder);
        has_removed = true;
      }
    }
    if (has_removed && std::filesystem::is_empty(stream)) {
      std::filesystem::remove(stream);
    }
  }
}

}  // namespace rubus::io
