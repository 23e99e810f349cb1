#include "engine/jetstream/context/wait_queue.h"

#include "engine/base/ensure.h"

namespace rubus {

namespace {

// Below this no sender is paused: a trickle keeps its connection usable while a disk stalls.
constexpr std::uint64_t pause_bytes = std::uint64_t{64} << 10U;
// Longer than an SD card or a network volume stalls in normal operation.
constexpr Duration stuck_after = seconds(10);

}  // namespace

// Only senders that take no credit, such as nats-server routes, fill all queues this far.
std::uint64_t QueueLimits::common_share() const {
  return context_.step.memory.share(8, std::uint64_t{32} << 20U);
}

bool QueueLimits::admits() const {
  if (bytes_ > 0 && gate_.has_value() && context_.step.now >= progress_at_ + stuck_after) {
    return false;
  }
  const bool is_exhausted =
      context_.queued_bytes > common_share() && context_.step.memory.is_exceeded();
  return bytes_ < pause_bytes || (bytes_ <= 2 * common_share() && !is_exhausted);
}

void QueueLimits::on_push(std::uint64_t bytes, std::uint64_t charged) {
  if (bytes_ == 0) {
    progress_at_ = context_.step.now;
  }
  const bool is_overfull = context_.queued_bytes > common_share();
  bytes_ += bytes;
  context_.queued_bytes += bytes;
  context_.step.memory.charge(MemoryUse::queues, charged);
  if (bytes_ >= pause_bytes && gate_.has_value()) {
    context_.closed_gate = gate_;
    context_.step.flow->close(
        *gate_, progress_at_ + stuck_after,
        is_overfull ? FlowControl::Scope::routes_too : FlowControl::Scope::publishers);
  }
}

void QueueLimits::on_pop(std::uint64_t bytes, std::uint64_t charged) {
  ensure(bytes <= bytes_ && bytes_ <= context_.queued_bytes, "a request leaves its queue once");
  progress_at_ = context_.step.now;
  if (bytes_ >= pause_bytes && bytes_ - bytes < pause_bytes && gate_.has_value()) {
    context_.step.flow->open(*gate_);
  }
  bytes_ -= bytes;
  context_.queued_bytes -= bytes;
  context_.step.memory.release(MemoryUse::queues, charged);
}

}  // namespace rubus
