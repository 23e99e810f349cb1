// TableLoader: decodes the large tables of a checkpoint in slices. The stream is busy meanwhile,
// so it applies no entry and answers no request. See ADR 136.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/memory_budget.h"
#include "engine/base/slim_deque.h"
#include "engine/base/work_budget.h"
#include "engine/seam/store.h"

namespace rubus {

class TableLoader {
 public:
  // Returns false if what it decodes is malformed. It may add further tasks.
  using Task = std::function<bool()>;

  // The tasks read `parts`, which are sorted by key.
  TableLoader(std::vector<CheckpointPart> parts, MemoryBudget& memory, WorkBudget& work)
      : parts_(std::move(parts)), work_(work), charge_(memory, MemoryUse::queues) {
    for (const CheckpointPart& part : parts_) {
      charge_.add(part.bytes.size());
    }
  }

  std::span<const CheckpointPart> parts() const { return parts_; }
  const std::string* find(std::uint64_t key) const {
    const auto part = std::ranges::lower_bound(parts_, key, {}, &CheckpointPart::key);
    return part == parts_.end() || part->key != key ? nullptr : &part->bytes;
  }
  bool is_done() const { return tasks_.empty(); }
  // `bytes` is about how much the task decodes.
  void add(std::uint64_t bytes, Task task) { tasks_.push_back({bytes, std::move(task)}); }
  // Runs tasks in order until the step's work is spent. Returns false if one has failed.
  bool run() {
    constexpr std::uint64_t work_per_task = 16;
    while (!tasks_.empty() && !work_.is_spent()) {
      const Sized next = std::move(tasks_.front());
      tasks_.pop_front();
      work_.charge(work_per_task + next.bytes);
      if (!next.task()) {
        return false;
      }
    }
    return true;
  }

 private:
  struct Sized {
    std::uint64_t bytes = 0;
    Task task;
  };

  std::vector<CheckpointPart> parts_;
  WorkBudget& work_;
  MemoryCharge charge_;
  SlimDeque<Sized> tasks_;
};

}  // namespace rubus
