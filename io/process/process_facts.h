// What the kernel says about this process, for /varz.
#pragma once

#include <cstdint>

#include "engine/base/time.h"
#include "engine/seam/input.h"

namespace rubus::io {

class ProcessFactsReader {
 public:
  ProcessFactsReader();
  // CPU use is that between two calls at least a second apart, and 0 until then.
  ProcessFacts read();

 private:
  Instant read_at_{};
  std::int64_t cpu_nanoseconds_ = 0;
  std::uint64_t cpu_percent_hundredths_ = 0;
};

// What this process may use: the machine's memory, or less where its control group says so.
std::uint64_t memory_bytes();

}  // namespace rubus::io
