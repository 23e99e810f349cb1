// EarlyEvents: keeps the events of connections while the streams that may store them are starting.
//
// The events leave in order, a few in each step, once `startup_gate` is open. Beyond `bytes_max`
// the oldest leave at once. See ADR 81.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <utility>

#include "engine/base/memory_budget.h"
#include "engine/step_context.h"

namespace rubus {

class EarlyEvents {
 public:
  struct Event {
    std::string account;  // empty: the system account
    std::string subject;
    std::string payload;

    std::uint64_t bytes() const {
      return sizeof(Event) + account.capacity() + subject.capacity() + payload.capacity();
    }
  };
  using Publish = std::function<void(Event event)>;

  EarlyEvents(StepContext& step, Publish publish) : step_(step), publish_(std::move(publish)) {}

  static bool owns(const Timer& timer) { return timer.connection.generation == timer_number; }

  // A new event has to be added here, or it would be lost or overtake another.
  bool is_holding() const;
  void add(Event event);
  void on_timer();
  void release_all();

  template <class V>
  void visit(V& v) const {
    v("early_events", events_.size());
  }

 private:
  static constexpr std::uint32_t timer_number = 1;
  static constexpr std::uint64_t bytes_max = std::uint64_t{1} << 20U;

  void release_oldest();
  void arm_timer();

  StepContext& step_;
  Publish publish_;
  std::deque<Event> events_;
  MemoryCharge charge_{step_.memory, MemoryUse::queues};
  bool is_armed_ = false;
};

}  // namespace rubus
