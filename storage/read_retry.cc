#include "storage/read_retry.h"

#include <algorithm>
#include <cstddef>

namespace rubus {

namespace {

constexpr Duration retry_delay = milliseconds(500);
constexpr Duration retry_time = seconds(30);
constexpr std::size_t bad_ranges_max = 64;

}  // namespace

void ReadRetry::track(const DiskOp& op) {
  if (op.action == DiskAction::read) {
    reads_.emplace(op.ticket, Read{op});
  }
}

// Readers ask for a bad sector again and again, and a held read uses capacity that others need.
// While no read works, the fault is the whole volume's, and every read is held.
bool ReadRetry::is_in_bad_range(const DiskOp& op, Instant now) {
  std::erase_if(bad_ranges_,
                [now](const BadRange& each) { return now > each.failed_at + retry_time; });
  for (auto& [earlier, failed_at] : bad_ranges_) {
    if (earlier.op.file == op.file && earlier.op.offset < op.offset + op.size &&
        op.offset < earlier.op.offset + earlier.op.size) {
      failed_at = now;
      return succeeded_at_ > earlier.failing_since;
    }
  }
  return false;
}

void ReadRetry::on_success(const DiskOp& op, Instant now) {
  succeeded_at_ = now;
  std::erase_if(bad_ranges_, [&op](const BadRange& each) {
    const DiskOp& bad = each.read.op;
    return bad.file == op.file && op.offset <= bad.offset &&
           bad.offset + bad.size <= op.offset + op.size;
  });
}

ReadRetry::Verdict ReadRetry::on(const DiskDone& done, Instant now, bool has_own_retry) {
  const auto found = reads_.find(done.ticket);
  if (found == reads_.end()) {
    return Verdict::not_a_read;
  }
  Read& read = found->second;
  read.failing_since = std::min(read.failing_since, now);
  if (done.status == DiskStatus::done) {
    on_success(read.op, now);
  } else if (done.status == DiskStatus::failed && !has_own_retry &&
             !is_in_bad_range(read.op, now)) {
    if (now - read.failing_since < retry_time) {
      read.is_held = true;
      due_at_ = std::min(due_at_, now + retry_delay);
      return Verdict::held;
    }
    if (bad_ranges_.size() < bad_ranges_max) {
      bad_ranges_.push_back({read, now});
    }
  }
  reads_.erase(found);
  return Verdict::final;
}

void ReadRetry::resubmit(std::vector<DiskOp>& disk) {
  for (auto& [ticket, read] : reads_) {
    if (read.is_held) {
      read.is_held = false;
      disk.push_back(read.op);
    }
  }
  due_at_ = Instant::never();
}

}  // namespace rubus
