#include "engine/observer/disk_watch.h"

#include <algorithm>
#include <utility>

namespace rubus {

void DiskWatch::on_requested(const DiskOp& operation, Instant now) {
  // Other operations run in the background. Beyond the limits, operations are not timed.
  constexpr std::size_t reads_max = 32;
  constexpr std::size_t writes_max = 256;
  const bool is_write = operation.action == DiskAction::write;
  if ((is_write || operation.action == DiskAction::read) &&
      pending_.size() < (is_write ? writes_max : reads_max)) {
    pending_.push_back({operation.ticket, now, operation.then_sync});
  }
}

void DiskWatch::on_done(const DiskDone& done, Instant now) {
  const auto found = std::find_if(pending_.begin(), pending_.end(), [&done](const Pending& each) {
    return each.ticket == done.ticket;
  });
  if (done.status == DiskStatus::failed) {
    failed_.extend(now, now, 1);
  }
  if (found == pending_.end()) {
    return;
  }
  const Duration latency = now - found->since;
  if (latency >= slow_threshold) {
    slow_.extend(found->since, now, 1);
  }
  if (found->is_fsync && done.status == DiskStatus::done) {
    ++fsyncs_.count;
    fsyncs_.total = fsyncs_.total + latency;
    fsyncs_.last = latency;
    fsyncs_.longest = std::max(fsyncs_.longest, latency);
  }
  pending_.erase(found);
}

void DiskWatch::poll(const EventClock& clock, std::vector<HistoryEvent>& events) {
  if (waiting_for(clock.now) >= slow_threshold) {
    slow_.extend(waiting_since(), clock.now, 0);
  }
  for (Episode* const episode : {&slow_, &failed_}) {
    if (std::optional<HistoryEvent> event = episode->poll(clock)) {
      events.push_back(std::move(*event));
    }
  }
}

}  // namespace rubus
