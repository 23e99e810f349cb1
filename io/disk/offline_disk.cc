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
  constexpr int retries_max = 20;
  constexpr std::chrono::milliseconds retry_delay(50);
  DiskDone done = attempt(op, buffer);
  if (op.action != DiskAction::read) {
    return done;
  }
  for (int retry = 0; done.status == DiskStatus::failed && !is_failing_ && retry < retries_max;
       ++retry) {
    std::this_thread::sleep_for(retry_delay);
    files_.close_files();
    done = attempt(op, buffer);
  }
  is_failing_ = done.status == DiskStatus::failed;
  return done;
}

}  // namespace rubus::io
