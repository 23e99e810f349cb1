#include "io/disk/offline_disk.h"

#include <chrono>
#include <thread>

namespace rubus::io {

DiskDone OfflineDisk::attempt(const DiskOp& op, const Slice& buffer) {
  sizes_.track(op);
  const DiskDone done = files_.perform(op, buffer);
  return sizes_.on(done).value_or(done);
}

DiskDone OfflineDisk::perform(const DiskOp& op, const Slice& buffer) {
  constexpr std::chrono::milliseconds retry_delay(50);
  constexpr int retries_max = 20;
  constexpr int slow_failures_max = 3;  // a bad sector fails every time, and there can be many
  const bool may_repeat = op.action == DiskAction::read || op.action == DiskAction::list;
  const int retries = failures_ < slow_failures_max ? retries_max : 1;
  DiskDone done = attempt(op, buffer);
  for (int retry = 0; may_repeat && retry < retries && done.status == DiskStatus::failed; ++retry) {
    if (retry > 0) {
      std::this_thread::sleep_for(retry_delay);
    }
    files_.close_files();
    done = attempt(op, buffer);
  }
  failures_ += done.status == DiskStatus::failed ? 1 : 0;
  return done;
}

}  // namespace rubus::io
