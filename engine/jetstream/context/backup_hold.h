// The subscriptions by which a backup or a restore stops messages from moving between streams. They
// reach every server, outlast leader changes and end with their connection. See ADRs 109 and 126.
#pragma once

#include <algorithm>
#include <string>
#include <string_view>

#include "engine/accounts/route.h"

namespace rubus {

// Followed by the name of a stream, which then takes no dead letters and no copies from its
// origins.
inline constexpr std::string_view backup_hold_prefix = "$JS.SNAPSHOT.HOLD.";

// A subscription with wildcards does not count.
inline bool has_exact_subscription(const Account& account, std::string_view subject) {
  Route route;
  const MatchResult& interest = route.find(account, subject);
  const auto is_exact = [subject](const Subscription* each) { return each->subject() == subject; };
  return std::ranges::any_of(interest.plain, is_exact) ||
         std::ranges::any_of(interest.peers, is_exact);
}

inline bool is_held_for_backup(const Account& account, std::string_view stream) {
  return has_exact_subscription(account, std::string(backup_hold_prefix).append(stream));
}

}  // namespace rubus
