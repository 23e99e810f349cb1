#include "storage/read_retry.h"

#include <algorithm>

namespace rubus {

namespace {

constexpr Duration retry_delay = milliseconds(500);
constexpr Duration retry_time = seconds(30);
constexpr std::size_t hopeless_max = 64;

}  // namespace

void ReadRetry::track(const DiskOp& op) {
  if (op.action == DiskAction::read) {
    reads_.emplace(op.ticket, Read{op});
  }
}

// Readers ask for a bad sector again and again, and a held read uses capacity that others need.
bool ReadRetry::has_failed_before(const DiskOp& op) const {
  return std::ranges::any_of(hopeless_, [&op](const DiskOp& earlier) {
    return earlier.file == op.file && earlier.offset < op.offset + op.size &&
           op.offset < earlier.offset + earlier.size;
  });
}

ReadRetry::Verdict ReadRetry::on(const DiskDone& done, Instant now) {
  const auto found = reads_.find(done.ticket);
  if (found == reads_.end()) {
    return Verdict::not_a_read;
  }
  Read& read = found->second;
  read.failing_since = std::min(read.failing_since, now);
  if (done.status == DiskStatus::failed && !has_failed_before(read.op)) {
    if (now - read.failing_since < retry_time) {
      read.is_held = true;
      due_at_ = std::min(due_at_, now + retry_delay);
      return Verdict::held;
    }
    if (hopeless_.size() == hopeless_max) {
      hopeless_.erase(hopeless_.begin());
    }
    hopeless_.push_back(read.op);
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
