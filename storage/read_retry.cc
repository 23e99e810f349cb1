#include "storage/read_retry.h"

#include <algorithm>

namespace rubus {

namespace {

constexpr Duration retry_delay = milliseconds(500);
constexpr Duration retry_time = seconds(30);

}  // namespace

void ReadRetry::track(const DiskOp& op) {
  if (op.action == DiskAction::read) {
    reads_.emplace(op.ticket, Read{op});
  }
}

ReadRetry::Verdict ReadRetry::on(const DiskDone& done, Instant now) {
  const auto found = reads_.find(done.ticket);
  if (found == reads_.end()) {
    return Verdict::not_a_read;
  }
  Read& read = found->second;
  read.failing_since = std::min(read.failing_since, now);
  if (done.status == DiskStatus::failed && now - read.failing_since < retry_time) {
    read.is_held = true;
    due_at_ = std::min(due_at_, now + retry_delay);
    return Verdict::held;
  }
  reads_.erase(found);
  return Verdict::final;
}

std::size_t ReadRetry::resubmit(std::vector<DiskOp>& disk) {
  const std::size_t before = disk.size();
  for (auto& [ticket, read] : reads_) {
    if (read.is_held) {
      read.is_held = false;
      disk.push_back(read.op);
    }
  }
  due_at_ = Instant::never();
  return disk.size() - before;
}

}  // namespace rubus
