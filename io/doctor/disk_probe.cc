#include "io/doctor/disk_probe.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <system_error>

#include "engine/base/ensure.h"
#include "io/disk/disk_files.h"
#include "io/process/clock_source.h"
#include "io/process/signals_blocked.h"
#include "storage/journal/store_settings.h"

namespace rubus::io {

namespace {

constexpr DiskFile probe_file{DiskFileKind::segment, 1};
constexpr std::size_t file_bytes = std::size_t{16} << 20U;
constexpr std::size_t small_bytes = std::size_t{4} << 10U;
constexpr std::size_t large_bytes = std::size_t{64} << 10U;
constexpr std::size_t samples_max = 2000;

// False: the reason is in `trouble`.
bool perform(DiskFiles& files, const DiskOp& op, std::string& trouble) {
  const DiskDone done = files.perform(op, {});
  if (done.status != DiskStatus::done) {
    trouble = done.report->trouble;
  }
  return done.status == DiskStatus::done;
}

bool replace_with_empty_file(DiskFiles& files, std::string& trouble) {
  DiskOp remove;
  remove.action = DiskAction::remove;
  remove.file = probe_file;
  DiskOp create = remove;
  create.action = DiskAction::create;
  return perform(files, remove, trouble) && perform(files, create, trouble);
}

std::optional<SyncTimes> measure(DiskFiles& files, std::size_t bytes, bool append_only,
                                 Duration patience, std::string& trouble) {
  const std::string text(bytes, 'x');
  DiskOp write;
  write.action = DiskAction::write;
  write.file = probe_file;
  write.pieces = {text};
  write.then_sync = true;
  std::vector<Duration> took;
  const Instant end = now_monotonic() + patience;
  for (Instant before = now_monotonic(); took.size() < samples_max && before < end;) {
    if (append_only && took.size() % StoreSettings().flushes_per_segment == 0) {
      if (!replace_with_empty_file(files, trouble)) {
        return std::nullopt;
      }
      write.offset = 0;
      before = now_monotonic();
    }
    if (!perform(files, write, trouble)) {
      return std::nullopt;
    }
    const Instant after = now_monotonic();
    took.push_back(after - before);
    before = after;
    write.offset = (write.offset + bytes) % file_bytes;
  }
  return sync_times(bytes, std::move(took));
}

std::optional<DiskProbe> probe_folder(const std::string& folder, Duration patience,
                                      std::string& trouble) {
  DiskFiles files(folder);
  DiskProbe probe;
  probe.file_system = file_system_of(folder);
  const bool append_only = probe.file_system.is_remote;
  DiskOp create;
  create.action = DiskAction::create;
  create.file = probe_file;
  create.size = append_only ? 0 : file_bytes;
  if (!perform(files, create, trouble)) {
    return std::nullopt;
  }
  DiskOp other;
  other.action = DiskAction::measure;
  probe.free_bytes = files.perform(other, {}).report->listing.free_bytes + create.size;
  const auto small = measure(files, small_bytes, append_only, patience, trouble);
  const auto large =
      small ? measure(files, large_bytes, append_only, patience, trouble) : std::nullopt;
  other.action = DiskAction::remove;
  other.file = probe_file;
  files.perform(other, {});
  if (!large) {
    return std::nullopt;
  }
  probe.small = *small;
  probe.large = *large;
  return probe;
}

}  // namespace

SyncTimes sync_times(std::size_t bytes, std::vector<Duration> took) {
  ensure(!took.empty(), "something was measured");
  std::sort(took.begin(), took.end());
  SyncTimes times;
  times.bytes = bytes;
  times.count = took.size();
  times.median = took[(took.size() - 1) / 2];
  times.slow = took[(took.size() - 1) * 99 / 100];
  times.slowest = took.back();
  return times;
}

std::optional<DiskProbe> probe_disk(const std::string& directory, Duration patience,
                                    std::string& trouble) {
  // Who interrupts it finds the directory as it was: the signal waits for the end.
  const SignalsBlocked blocked;
  std::string folder = directory + "/.rubus-doctor-XXXXXX";
  if (::mkdtemp(folder.data()) == nullptr) {
    trouble = std::generic_category().message(errno);
    return std::nullopt;
  }
  std::optional<DiskProbe> probe = probe_folder(folder, patience, trouble);
  ::rmdir(folder.c_str());
  return probe;
}

}  // namespace rubus::io
