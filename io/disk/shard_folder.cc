#include "io/disk/shard_folder.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <memory>
#include <string_view>
#include <system_error>
#include <utility>
#include <vector>

#include "engine/base/text_number.h"
#include "engine/jetstream/catalogue/stored_group.h"
#include "engine/meta/shared_log.h"
#include "io/disk/disk_files.h"
#include "io/disk/folder_listing.h"
#include "io/disk/stored_logs.h"

namespace rubus::io {

namespace {

namespace fs = std::filesystem;

constexpr std::string_view quarantine_prefix = "damaged.";
constexpr std::string_view keep_name = "keep";
constexpr mode_t folder_mode = 0750;

int write_synced(const fs::path& path, std::string_view bytes) {
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0640);
  if (file < 0) {
    return errno;
  }
  const int error = ::write(file, bytes.data(), bytes.size()) < 0 || ::fsync(file) != 0 ? errno : 0;
  return ::close(file) != 0 && error == 0 ? errno : error;
}

DiskStatus status_of(int error) {
  switch (error) {
    case 0:
      return DiskStatus::done;
    case ENOSPC:
    case EDQUOT:
      return DiskStatus::no_space;
    case ENOENT:
    case ENOTCONN:  // the FUSE daemon has exited
    case ECONNABORTED:
    case ESTALE:
    case ENODEV:
    case ENXIO:
      return DiskStatus::not_found;
    default:
      return DiskStatus::failed;
  }
}

// False if the folder may hold streams from before the server joined its cluster.
bool holds_only_cluster_logs(const fs::path& folder) {
  StoreSettings settings;
  settings.passes_over_damage = true;
  settings.eager_index_bytes = 0;
  StoredLogs logs(folder.string(), settings);
  bool has_local_log = false;
  logs.open([&has_local_log](const StoreEvent& event) {
    const auto* const found = std::get_if<LogFound>(&event);
    has_local_log = has_local_log || (found != nullptr && !belongs_to_cluster(*found));
  });
  for (const LostLog& lost : logs.take_lost()) {
    has_local_log = has_local_log || !is_shared(lost.log);
  }
  return logs.is_open() && !has_local_log;
}

bool may_be_kept(const fs::path& quarantine) {
  try {
    return is_listed(quarantine / keep_name);
  } catch (const fs::filesystem_error&) {
    return true;
  }
}

}  // namespace

int sync_directory(const fs::path& path) {
  const int folder = ::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (folder < 0) {
    return errno;
  }
  const int error = sync_folder(folder);
  ::close(folder);
  return error;
}

ShardFolder::ShardFolder(const std::string& path) : path_(path) {
  struct stat facts {};
  if (::stat(path_.c_str(), &facts) == 0) {
    device_ = facts.st_dev;
  }
}

bool ShardFolder::handles(DiskAction action) {
  return action == DiskAction::probe || action == DiskAction::quarantine ||
         action == DiskAction::discard_quarantine;
}

DiskDone ShardFolder::perform(const DiskOp& op) const {
  const int error = op.action == DiskAction::probe        ? probe()
                    : op.action == DiskAction::quarantine ? quarantine()
                                                          : discard_quarantine();
  DiskDone done;
  done.ticket = op.ticket;
  done.status = status_of(error);
  if (error != 0) {
    DiskReport report;
    report.trouble = std::generic_category().message(error);
    done.report = std::make_shared<const DiskReport>(std::move(report));
  }
  return done;
}

int ShardFolder::probe() const {
  struct stat facts {};
  if (::stat(path_.c_str(), &facts) != 0) {
    return errno;
  }
  if (facts.st_dev != device_) {
    return ESTALE;  // another mount: this process does not hold its lock
  }
  const fs::path file = path_ / "probe";
  const int error = write_synced(file, "probe\n");
  ::unlink(file.c_str());
  return error;
}

int ShardFolder::move_aside(fs::path& destination) const {
  std::error_code error;
  // Reserve files hold no data, and the next store needs their space.
  for (fs::directory_iterator each(path_, error), end; !error && each != end;
       each.increment(error)) {
    if (each->path().stem() == "reserve") {
      ::unlink(each->path().c_str());
    }
  }
  std::uint64_t number = 0;
  do {
    destination = path_.parent_path() / (std::string(quarantine_prefix) + number_text(++number));
  } while (fs::exists(destination / path_.filename(), error));
  if (error) {
    return error.value();
  }
  if (::mkdir(destination.c_str(), folder_mode) != 0 && errno != EEXIST) {
    return errno;
  }
  if (const int failure = write_synced(destination / keep_name, "")) {
    return failure;
  }
  fs::rename(path_, destination / path_.filename(), error);
  return error ? error.value() : sync_directory(destination);
}

int ShardFolder::quarantine() const {
  fs::path destination;
  const int error = move_aside(destination);
  // Also after an error: without the directory, every later probe would report a lost mount.
  if (::mkdir(path_.c_str(), folder_mode) != 0 || error != 0) {
    return error != 0 ? error : errno;
  }
  if (holds_only_cluster_logs(destination / path_.filename())) {
    ::unlink((destination / keep_name).c_str());
  }
  return sync_directory(path_.parent_path());
}

// ENOENT: there is nothing to delete.
int ShardFolder::discard_quarantine() const {
  std::error_code error;
  std::vector<fs::path> found;
  for (fs::directory_iterator each(path_.parent_path(), error), end; !error && each != end;
       each.increment(error)) {
    const std::string name = each->path().filename().string();
    if (name.starts_with(quarantine_prefix) &&
        parse_unsigned(name.substr(quarantine_prefix.size())).has_value() &&
        !may_be_kept(each->path())) {
      found.push_back(each->path());
    }
  }
  for (const fs::path& each : found) {
    if (!error) {
      fs::remove_all(each, error);
    }
  }
  return found.empty() ? ENOENT : error.value();
}

}  // namespace rubus::io
