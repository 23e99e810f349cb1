#include "io/backup/backup_directory.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <functional>
#include <set>
#include <utility>

#include "engine/base/text_number.h"
#include "io/backup/archive_check.h"
#include "io/backup/backup_checksum.h"
#include "io/backup/backup_error.h"
#include "io/backup/lineage.h"
#include "io/disk/folder_listing.h"

namespace rubus::io {

namespace {

constexpr std::string_view manifests_folder = "generations";
constexpr std::string_view draft_manifest = "generations/draft";
constexpr std::string_view archives_folder = "streams";
constexpr std::string_view expired_folder = "expired";
constexpr std::string_view restore_record_prefix = "restored-";

// An empty file in the root, so that it does not matter which user has created it.
std::string restore_record_name(const SavedStream& stream, const std::string& created) {
  return std::string(restore_record_prefix) + backup_checksum_of(stream.checksum + created);
}

// Nothing if the file is damaged or the disk cannot read it.
std::optional<Generation> load_manifest(const std::filesystem::path& path) {
  try {
    return read_generation(read_backup_file(path));
  } catch (const BackupError&) {
    if (::access(path.c_str(), R_OK) != 0 && errno == EACCES) {
      throw;
    }
    return std::nullopt;
  }
}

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
  load();
  if (access == Access::write) {
    mark_lost_manifest();
  }
}

// An empty manifest counts as damaged, and so keeps older archives until someone removes it.
void BackupDirectory::mark_lost_manifest() {
  if (const std::string name = lost_generation(); !name.empty()) {
    const std::filesystem::path manifest = root_ / manifests_folder / (name + ".json");
    BackupFile(manifest, O_WRONLY | O_CREAT | O_EXCL).sync();
    damaged_.push_back(manifest.string());
    last_damaged_number_ = generation_number(name).value_or(0);
  }
}

// An interrupted run leaves archives too, with the next number, but it also leaves its draft.
std::string BackupDirectory::lost_generation() const {
  if (!std::filesystem::exists(root_ / archives_folder)) {
    return {};
  }
  const std::uint64_t interrupted =
      std::filesystem::exists(root_ / draft_manifest) ? next_number() : 0;
  const Generation* const complete = newest_complete();
  std::uint64_t highest =
      std::max(last_damaged_number_, complete == nullptr ? 0 : complete->number);
  const std::set<std::string> used = used_folders();
  std::string name;
  for (const std::filesystem::path& stream : subfolders_of(root_ / archives_folder)) {
    for (const std::filesystem::path& folder : subfolders_of(stream)) {
      const std::string own = folder.filename().string();
      const std::uint64_t number = generation_number(own).value_or(0);
      if (number > highest && number != interrupted &&
          std::ranges::count(generations_, number, &Generation::number) == 0 &&
          !used.contains(case_folded_path((stream.filename() / own).string())) &&
          std::filesystem::exists(folder / saved_metadata_name)) {
        highest = number;
        name = own.substr(0, own.find('Z') + 1);
      }
    }
  }
  return name;
}

void BackupDirectory::load() {
  for (const std::filesystem::path& path : list_folder(root_ / manifests_folder)) {
    const std::optional<std::uint64_t> number = generation_number(path.filename().string());
    if (!number.has_value() || path.extension() != ".json") {
      continue;
    }
    std::optional<Generation> generation = load_manifest(path);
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

const std::string& BackupDirectory::damage_of(const SavedStream& stream) {
  const auto [found, is_new] = damage_.try_emplace(stream.folder);
  if (is_new) {
    try {
      verify_saved_stream(path_of(stream), stream, false);
    } catch (const BackupError& error) {
      found->second = error.what();
    }
  }
  return found->second;
}

void BackupDirectory::record_restore(const SavedStream& stream, const std::string& created) const {
  write_backup_file(root_ / restore_record_name(stream, created), {});
  sync_backup_folder(root_);
}

bool BackupDirectory::was_restored(const SavedStream& stream, const std::string& created) const {
  return std::filesystem::exists(root_ / restore_record_name(stream, created));
}

void BackupDirectory::remove_restore_records() const {
  for (const std::filesystem::directory_entry& entry : std::filesystem::directory_iterator(root_)) {
    if (entry.path().filename().string().starts_with(restore_record_prefix) &&
        entry.is_regular_file() && entry.file_size() == 0) {
      std::filesystem::remove(entry.path());
    }
  }
}

void BackupDirectory::create_folder(const Generation& generation, SavedStream& stream) const {
  if (!std::filesystem::exists(root_ / draft_manifest)) {
    write_backup_file(root_ / draft_manifest, {});
    sync_backup_folder(root_ / manifests_folder);
  }
  const std::string usual = stream_folder_name(stream.name) + "/" + generation.name();
  stream.folder = usual;
  for (std::uint64_t copy = 2; !create_backup_folder(path_of(stream)); ++copy) {
    stream.folder = usual + "-" + number_text(copy);
  }
}

void BackupDirectory::commit(const Generation& generation) {
  const std::filesystem::path draft = root_ / draft_manifest;
  const std::string json = generation_json(generation);
  write_backup_file(draft, json);
  if (read_backup_file(draft) != json || !read_generation(json).has_value()) {
    throw BackupError("cannot read back the manifest " + draft.string());
  }
  std::filesystem::rename(draft, root_ / manifests_folder / (generation.name() + ".json"));
  sync_backup_folder(root_ / manifests_folder);
  generations_.insert(generations_.begin(), generation);
  for (const SavedStream& stream : generation.streams) {
    damage_[stream.folder].clear();
  }
}

std::vector<std::string> BackupDirectory::apply(const RetentionPolicy& policy) {
  std::vector<bool> keeps = generations_to_keep(generations_, policy);
  keep_last_archives(keeps);
  std::vector<std::string> removed;
  for (std::size_t at = keeps.size(); at-- > 0;) {
    if (!keeps[at]) {
      removed.push_back(generations_[at].name());
      remove_manifest(removed.back());
      generations_.erase(generations_.begin() + static_cast<std::ptrdiff_t>(at));
    }
  }
  remove_unused_folders();
  return removed;
}

void BackupDirectory::keep_last_archives(std::vector<bool>& keeps) {
  const auto is_kept = [&keeps](const Lineage::Archive& archive) {
    return std::ranges::any_of(archive.generations, [&keeps](std::size_t at) { return keeps[at]; });
  };
  for (const Lineage& lineage : lineages_of(generations_)) {
    if (lineage.is_released || std::ranges::all_of(lineage.archives, is_kept)) {
      continue;
    }
    for (const Lineage::Archive& archive : lineage.archives) {
      if (!is_kept(archive)) {
        keeps[archive.generations.front()] = true;
      }
      if (damage_of(archive.stream).empty()) {
        break;
      }
    }
  }
}

// The chart's upload deletes a generation from the remote only if its name is in expired/. Renaming
// needs no space.
void BackupDirectory::remove_manifest(const std::string& name) const {
  const std::filesystem::path manifest = root_ / manifests_folder / (name + ".json");
  std::error_code error;
  std::filesystem::rename(manifest, root_ / expired_folder / manifest.filename(), error);
  if (error) {
    std::filesystem::remove(manifest);
  }
}

std::set<std::string> BackupDirectory::used_folders() const {
  std::set<std::string> used;
  for (const Lineage& lineage : lineages_of(generations_)) {
    for (const Lineage::Archive& archive : lineage.archives) {
      used.insert(case_folded_path(archive.stream.folder));
    }
  }
  return used;
}

void BackupDirectory::remove_unused_folders() const {
  sync_backup_folder(root_ / manifests_folder);
  const std::set<std::string> used = used_folders();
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
