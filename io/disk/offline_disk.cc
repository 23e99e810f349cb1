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
  for (int retry = 0; op.action == DiskAction::read && done.status == DiskStatus::failed &&
                      retry < retries_max && retries_left_ > 0;
       ++retry, --retries_left_) {
    std::this_thread::sleep_for(retry_delay);
    files_.close_files();
    done = attempt(op, buffer);
  }
  return done;
}

}  // namespace rubus::io
