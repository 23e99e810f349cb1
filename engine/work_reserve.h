// WorkReserve: while it exists, an eighth of the step's allowance is left, whatever the step has
// used before. All work still counts afterwards. See ADR 130.
#pragma once

#include <algorithm>
#include <cstdint>

#include "engine/base/work_budget.h"

namespace rubus {

class WorkReserve {
 public:
  WorkReserve(WorkBudget& work, std::uint64_t allowance) : work_(work) {
    const std::uint64_t used_max = allowance - std::min(allowance, 1 + allowance / 8);
    if (work.used() > used_max) {
      set_aside_ = work.used() - used_max;
      work.renew(allowance);
      work.charge(used_max);
    }
  }
  ~WorkReserve() { work_.charge(set_aside_); }
  WorkReserve(const WorkReserve&) = delete;
  WorkReserve& operator=(const WorkReserve&) = delete;

 private:
  WorkBudget& work_;
  std::uint64_t set_aside_ = 0;
};

}  // namespace rubus
