// IndexWaiters: requests to one stream that wait, such as for its index, in order of arrival.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "engine/base/memory_budget.h"

namespace rubus {

class IndexWaiters {
 public:
  // Returns true when the request is done, and false to be called again in the next run().
  using Step = std::function<bool()>;

  explicit IndexWaiters(MemoryBudget& memory)
      : memory_(memory), charge_(memory, MemoryUse::queues) {}

  bool empty() const { return waiting_.empty(); }
  // `bytes` is what the step holds. Returns false if too much waits already.
  [[nodiscard]] bool add(Step step, std::uint64_t bytes);
  // Calls each step once, for as long as `may_continue` holds. What a step adds takes its place.
  void run(const std::function<bool()>& may_continue);
  void clear();

 private:
  struct Waiter {
    Step step;
    std::uint64_t bytes = 0;
  };

  const MemoryBudget& memory_;
  MemoryCharge charge_;
  std::vector<Waiter> waiting_;
  bool is_cleared_ = false;  // during run()
};

}  // namespace rubus
