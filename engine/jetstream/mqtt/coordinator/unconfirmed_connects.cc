#include "engine/jetstream/mqtt/coordinator/unconfirmed_connects.h"

#include <utility>

#include "engine/base/ensure.h"

namespace rubus::mqtt_state {

void UnconfirmedConnects::note(const Session& session) {
  ensure(!session.is_connected() && !earlier_.contains(session.number),
         "a session has one connection");
  Earlier earlier{session.expiry,          session.will,
                  session.will_delay,      session.will_sequence,
                  session.disconnected_at, session.offline_since};
  memory_.add(earlier.memory_bytes());
  earlier_.emplace(session.number, std::move(earlier));
}

std::optional<UnconfirmedConnects::Earlier> UnconfirmedConnects::take(const Session& session) {
  const auto found = earlier_.find(session.number);
  if (found == earlier_.end()) {
    return std::nullopt;
  }
  Earlier earlier = std::move(found->second);
  earlier_.erase(found);
  memory_.set(memory_.bytes() - earlier.memory_bytes());
  return earlier;
}

}  // namespace rubus::mqtt_state
