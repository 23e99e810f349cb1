#include "engine/jetstream/host/publish_queue.h"

#include <utility>

#include "engine/wire/flow_control.h"

namespace rubus {

namespace {

// Below this a publisher is not paused: a trickle keeps its connection usable while a disk stalls.
constexpr std::uint64_t pause_bytes = std::uint64_t{64} << 10U;
// Longer than an SD card or a network volume stalls in normal operation.
constexpr Duration stuck_after = seconds(10);

}  // namespace

bool PublishQueue::push(const PublishCommand& publish) {
  StepContext& step = context_.step;
  if (empty()) {
    progress_at_ = step.now;
  }
  // Senders that take no credit, such as nats-server routes, are what fills the queues this far.
  const bool is_overfull = context_.queued_bytes > step.memory.share(8, std::uint64_t{32} << 20U);
  if (step.now >= progress_at_ + stuck_after ||
      (is_overfull && bytes_ >= pause_bytes && step.memory.is_exceeded())) {
    return false;
  }
  messages_.push_back(KeptMessage::copy_of(step.pool, publish));
  ++pushed_;
  bytes_ += messages_.back().size();
  context_.queued_bytes += messages_.back().size();
  step.memory.charge(MemoryUse::queues, messages_.back().size_outside_pool());
  if (bytes_ >= pause_bytes) {
    step.flow->close(gate_, progress_at_ + stuck_after,
                     is_overfull ? FlowControl::Scope::routes_too : FlowControl::Scope::publishers);
  }
  return true;
}

KeptMessage PublishQueue::pop() {
  StepContext& step = context_.step;
  KeptMessage first = std::move(messages_.front());
  messages_.pop_front();
  progress_at_ = step.now;
  if (bytes_ >= pause_bytes && bytes_ - first.size() < pause_bytes) {
    step.flow->open(gate_);
  }
  bytes_ -= first.size();
  context_.queued_bytes -= first.size();
  step.memory.release(MemoryUse::queues, first.size_outside_pool());
  return first;
}

void PublishQueue::clear() {
  while (!empty()) {
    pop();
  }
}

}  // namespace rubus
