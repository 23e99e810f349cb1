#include "engine/jetstream/context/wait_queue.h"

#include <algorithm>

#include "engine/base/ensure.h"

namespace rubus {

namespace {

// Longer than an SD card or a network volume stalls in normal operation.
constexpr Duration stuck_after = seconds(10);

// Below this no sender is paused. A stream's publishers are paused early, because they can outrun
// its disk for good. Other waits are brief, and a pause would stop a whole shard's clients.
std::uint64_t pause_bytes(const MemoryBudget& memory, std::optional<GateId> gate) {
  constexpr std::uint64_t of_stream = std::uint64_t{64} << 10U;
  const bool is_stream = gate.has_value() && *gate != api_gate && *gate < startup_gate;
  return is_stream ? of_stream : std::max(of_stream, memory.cap(shares::window, 16 * of_stream));
}

}  // namespace

// Only senders that take no credit, such as nats-server routes, fill all queues this far.
std::uint64_t QueueLimits::common_share() const {
  return context_.step.memory.cap(shares::backlog, std::uint64_t{32} << 20U);
}

bool QueueLimits::admits() const {
  if (bytes_ > 0 && gate_.has_value() && context_.unread_since() >= progress_at_ + stuck_after) {
    return false;
  }
  const bool is_exhausted =
      context_.queued_bytes > common_share() && context_.step.memory.is_exceeded();
  return bytes_ < pause_bytes(context_.step.memory, gate_) ||
         (bytes_ <= 2 * common_share() && !is_exhausted);
}

void QueueLimits::on_push(std::uint64_t bytes, std::uint64_t charged) {
  // A deadline that passed while the process did not run says nothing about the destination.
  const Instant deadline = progress_at_ + stuck_after;
  if (bytes_ == 0 || (context_.unread_since() < deadline && deadline <= context_.step.now)) {
    progress_at_ = context_.step.now;
  }
  const bool is_overfull = context_.queued_bytes > common_share();
  bytes_ += bytes;
  context_.step.memory.charge(MemoryUse::queues, charged);
  if (!gate_.has_value()) {
    return;  // nor does it make other queues pause a route
  }
  context_.queued_bytes += bytes;
  if (bytes_ >= pause_bytes(context_.step.memory, gate_)) {
    context_.closed_gate = gate_;
    context_.step.flow->close(
        *gate_, progress_at_ + stuck_after,
        is_overfull ? FlowControl::Scope::routes_too : FlowControl::Scope::publishers);
  }
}

void QueueLimits::on_pop(std::uint64_t bytes, std::uint64_t charged) {
  ensure(bytes <= bytes_, "a request leaves its queue once");
  progress_at_ = context_.step.now;
  bytes_ -= bytes;
  if (gate_.has_value()) {
    context_.queued_bytes -= bytes;
    if (bytes_ < pause_bytes(context_.step.memory, gate_)) {
      context_.step.flow->open(*gate_);
    }
  }
  context_.step.memory.release(MemoryUse::queues, charged);
}

}  // namespace rubus
