#include "io/shard/refused_sockets.h"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>

namespace rubus::io {

bool refuses_login(CloseReason reason) {
  constexpr std::array reasons = {
      CloseReason::authentication_failure, CloseReason::authentication_expired,
      CloseReason::credentials_revoked,    CloseReason::missing_account,
      CloseReason::maximum_connections,    CloseReason::maximum_account_connections,
      CloseReason::bad_protocol_version,   CloseReason::no_responders_requires_headers};
  return std::ranges::find(reasons, reason) != reasons.end();
}

RefusedSockets::~RefusedSockets() {
  while (!kept_.empty()) {
    close_oldest();
  }
}

void RefusedSockets::keep(int descriptor, Instant now) {
  if (kept_.size() == count_max) {
    close_oldest();
  }
  ::shutdown(descriptor, SHUT_WR);
  kept_.push_back({descriptor, now + kept_for});
}

void RefusedSockets::close_due(Instant now) {
  while (next_due() <= now) {
    close_oldest();
  }
}

void RefusedSockets::close_oldest() {
  ::close(kept_.front().descriptor);
  kept_.pop_front();
}

}  // namespace rubus::io
