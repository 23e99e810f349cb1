#include "engine/raft/flush_pacer.h"

namespace rubus {

namespace {

// So many entries make good use of a flush, and holding them would only stall a pipeline.
constexpr std::uint64_t gathered_entries_max = 64;

}  // namespace

void FlushPacer::finish_step() {
  measure();
  if (in_flight_ > 0 && log_.committed() >= last_message_) {
    expected_ = std::exchange(in_flight_, 0) + held_;
    gather_until_ = context_.now + flush_time_ / 2;
  }
  if (must_release_ || context_.now >= release_at()) {
    release();
  }
  if (log_.committed() >= awaited_.index) {
    restart_wait();
  }
  if (held_ == 0) {
    released_ = log_.last_index();
  }
}

// The estimate falls at once and rises by steps, so that a single stall does not start pacing.
void FlushPacer::measure() {
  if (measured_.index != 0 && log_.durable() >= measured_.index) {
    const Duration step = std::max(flush_time_ / 2, slow_flush / 4);
    flush_time_ = std::min(context_.now - measured_.released_at, flush_time_ + step);
    measured_ = {};
  }
}

Instant FlushPacer::release_at() const {
  if (held_ == 0) {
    return Instant::never();
  }
  if (log_.last_index() - log_.committed() >= gathered_entries_max) {
    return context_.now;
  }
  if (in_flight_ > 0) {
    return last_batch_.released_at + flush_time_ * 2;
  }
  return held_ >= expected_ ? context_.now : gather_until_;
}

void FlushPacer::release() {
  last_batch_ = {log_.last_index(), context_.now};
  if (measured_.index == 0 && log_.durable() < log_.last_index()) {
    measured_ = last_batch_;
  }
  if (held_ > 0) {
    in_flight_ += std::exchange(held_, 0);
    last_message_ = last_batch_.index;
    log_.flush();
  }
  must_release_ = false;
}

Instant FlushPacer::overdue_at() const {
  return log_.committed() >= awaited_.index
             ? Instant::never()
             : awaited_.released_at + flush_time_ * 3 + milliseconds(20);
}

}  // namespace rubus
