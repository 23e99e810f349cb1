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
  if (empty()) {
    progress_at_ = step_.now;
  }
  // Senders that take no credit, such as nats-server routes, are what fills the queues this far.
  const bool is_overfull = all_bytes_ > step_.memory.share(8, std::uint64_t{32} << 20U);
  if (step_.now >= progress_at_ + stuck_after ||
      (is_overfull && bytes_ >= pause_bytes && step_.memory.is_exceeded())) {
    return false;
  }
  messages_.push_back(KeptMessage::copy_of(step_.pool, publish));
  ++pushed_;
  bytes_ += messages_.back().size();
  all_bytes_ += messages_.back().size();
  step_.memory.charge(MemoryUse::queues, messages_.back().size_outside_pool());
  if (bytes_ >= pause_bytes) {
    step_.flow->close(
        gate_, progress_at_ + stuck_after,
        is_overfull ? FlowControl::Scope::routes_too : FlowControl::Scope::publishers);
  }
  return true;
}

KeptMessage PublishQueue::pop() {
  KeptMessage first = std::move(messages_.front());
  messages_.pop_front();
  progress_at_ = step_.now;
  if (bytes_ >= pause_bytes && bytes_ - first.size() < pause_bytes) {
    step_.flow->open(gate_);
  }
  bytes_ -= first.size();
  all_bytes_ -= first.size();
  step_.memory.release(MemoryUse::queues, first.size_outside_pool());
  return first;
}

void PublishQueue::clear() {
  while (!empty()) {
    pop();
  }
}

}  // namespace rubus
