#include "engine/jetstream/mqtt/gateway/session_guess.h"

#include "engine/mqtt_state/session_table.h"

namespace rubus::mqtt_state {

SessionGuess::SessionGuess(const SessionTable* replica, const Connect& request) {
  const Session* const known = replica == nullptr ? nullptr : replica->find(request.client_id);
  const bool is_resumed = !request.clean_start && known != nullptr && known->is_persistent;
  is_persistent = is_resumed || request.expiry > 0;
  is_present = is_persistent && !request.clean_start;
  connect_index = known == nullptr ? 0 : known->connect_index;
  if (is_resumed) {
    for (const auto& [filter, entry] : known->subscriptions) {
      subscriptions.push_back(entry->subscription);
    }
  }
}

bool SessionGuess::matches(const Outcome& outcome) const {
  return is_present == (outcome.verdict == Verdict::session_present) &&
         encode(subscriptions) == encode(outcome.subscriptions);
}

}  // namespace rubus::mqtt_state
