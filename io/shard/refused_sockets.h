// RefusedSockets: keeps the descriptors of refused logins open for a moment after the last byte.
//
// A client writes CONNECT and PING, and only then reads. If the server closes between the two, the
// kernel resets the connection, and the client reports a broken pipe instead of the server's error.
#pragma once

#include <cstddef>
#include <deque>

#include "engine/base/time.h"
#include "engine/seam/shard_snapshot.h"

namespace rubus::io {

bool refuses_login(CloseReason reason);

class RefusedSockets {
 public:
  static constexpr std::size_t count_max = 16;
  static constexpr Duration kept_for = seconds(1);

  RefusedSockets() = default;
  ~RefusedSockets();
  RefusedSockets(const RefusedSockets&) = delete;
  RefusedSockets& operator=(const RefusedSockets&) = delete;

  // Takes over `descriptor` and ends its output. Closes the oldest one if there are too many.
  void keep(int descriptor, Instant now);
  void close_due(Instant now);
  Instant next_due() const { return kept_.empty() ? Instant::never() : kept_.front().until; }

 private:
  struct Kept {
    int descriptor = -1;
    Instant until;
  };

  void close_oldest();

  std::deque<Kept> kept_;
};

}  // namespace rubus::io
