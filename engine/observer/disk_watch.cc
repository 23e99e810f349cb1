#include "engine/observer/disk_watch.h"

#include <algorithm>
#include <utility>

namespace rubus {

namespace {

constexpr Duration retry_gap_max = seconds(3);

}  // namespace

void DiskWatch::on_requested(const DiskOp& operation, Instant now) {
  // Beyond the limits, operations are not timed.
  constexpr std::size_t others_max = 32;
  constexpr std::size_t writes_max = 256;
  const bool is_write = operation.action == DiskAction::write;
  std::vector<Pending>& list =
      is_write || operation.action == DiskAction::read ? pending_ : background_;
  if (operation.action != DiskAction::compress &&
      list.size() < (is_write ? writes_max : others_max)) {
    list.push_back({operation.ticket, now, operation.then_sync});
  }
}

// Creating or removing a large file can take seconds on a healthy SD card.
Instant DiskWatch::hung_at() const {
  return std::min(pending_.empty() ? Instant::never() : pending_[0].since + seconds(3),
                  background_.empty() ? Instant::never() : background_[0].since + seconds(8));
}

Duration DiskWatch::hung_for(Instant now) const {
  const Instant other_since = background_.empty() ? now : background_[0].since;
  return now < hung_at() ? Duration() : now - std::min(waiting_since(), other_since);
}

bool DiskWatch::fails_to_read(Instant now) const {
  return now < failing_.until && failing_.until > failing_.since + retry_gap_max + seconds(3);
}

// Only reads are repeated under their ticket. One of them is enough to watch.
void DiskWatch::watch_retries(const DiskDone& done, Instant now) {
  const bool is_failure = done.status == DiskStatus::failed;
  if (is_failure && now >= failing_.until) {
    failing_ = {done.ticket, now, now + retry_gap_max};
  } else if (done.ticket == failing_.ticket) {
    failing_.until = is_failure ? now + retry_gap_max : now;
  }
}

void DiskWatch::on_done(const DiskDone& done, Instant now) {
  watch_retries(done, now);
  const auto found = std::find_if(pending_.begin(), pending_.end(), [&done](const Pending& each) {
    return each.ticket == done.ticket;
  });
  if (is_final_error(done.status)) {
    failed_.extend(now, now, 1);
  }
  if (found == pending_.end()) {
    std::erase_if(background_, [&done](const Pending& each) { return each.ticket == done.ticket; });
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
  progress_at_ = found == pending_.begin() ? now : progress_at_;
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
