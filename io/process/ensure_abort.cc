// Production's ensure_failed(): say what broke and where, let the flight recorder reach the disk,
// abort. The process must not go on with a state it no longer understands.
#include "io/process/ensure_abort.h"

#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>

#include "engine/base/ensure.h"

namespace rubus {

void ensure_failed(const char* sentence, const char* file, int line) {
  // No allocation, no locks: the heap may be what is broken.
  char text[512];
  const int size = std::snprintf(text, sizeof text, "rubus: broken invariant: %s (%s:%d)\n",
                                 sentence, file, line);
  if (size > 0) {
    const std::size_t count = std::min(static_cast<std::size_t>(size), sizeof text - 1);
    [[maybe_unused]] const ssize_t written = ::write(STDERR_FILENO, text, count);
  }
  if (io::abort_hook != nullptr) {
    const io::AbortHook hook = io::abort_hook;
    io::abort_hook = nullptr;  // a hook that breaks an invariant itself is not called again
    hook(io::abort_hook_argument, text);
  }
  std::abort();
}

}  // namespace rubus
