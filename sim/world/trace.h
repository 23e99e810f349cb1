// Trace: one line per thing that happened, the last ones kept; for people who look at a failure.
#pragma once

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "engine/base/time.h"

namespace rubus::sim {

class Trace {
 public:
  // Nothing is kept, and nothing should be put into words, while it is off.
  bool is_on = true;
  std::size_t lines_max = 40'000;

  void add(Instant at, std::uint64_t step, std::string_view what);
  // The last `lines_max` lines, behind as many of the earlier log lines and faults.
  std::string text() const;

 private:
  std::deque<std::string> lines_;
  std::deque<std::string> earlier_;
};

}  // namespace rubus::sim
