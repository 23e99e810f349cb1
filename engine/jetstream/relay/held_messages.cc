#include "engine/jetstream/relay/held_messages.h"

#include <utility>

namespace rubus {

namespace {

// The leader gets a queue all at once, so it should not exceed a route's publish window.
constexpr std::uint64_t pause_bytes_max = std::uint64_t{1} << 20U;

}  // namespace

HeldMessages::~HeldMessages() {
  while (!empty()) {
    pop();
  }
}

bool HeldMessages::has_capacity() const {
  return total_bytes_ < step_.memory.share(8, std::uint64_t{32} << 20U) &&
         !step_.memory.is_exceeded();
}

void HeldMessages::push(HeldMessage message, Instant deadline) {
  bytes_ += message.size();
  total_bytes_ += message.size();
  step_.memory.charge(MemoryUse::queues, message.size_outside_pool());
  messages_.push_back(std::move(message));
  if (total_bytes_ >= step_.memory.share(16, 16 * pause_bytes_max)) {
    step_.flow->close(gate_, deadline, FlowControl::Scope::leaves_too);
  } else if (bytes_ >= step_.memory.share(64, pause_bytes_max) ||
             total_bytes_ >= step_.memory.share(32, 8 * pause_bytes_max)) {
    step_.flow->close(gate_, deadline, FlowControl::Scope::publishers);
  }
}

HeldMessage HeldMessages::pop() {
  HeldMessage first = std::move(messages_.front());
  messages_.pop_front();
  bytes_ -= first.size();
  total_bytes_ -= first.size();
  step_.memory.release(MemoryUse::queues, first.size_outside_pool());
  if (empty()) {
    step_.flow->open(gate_);
  }
  return first;
}

}  // namespace rubus
