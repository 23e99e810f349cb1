// Route: who wants one subject, for senders that say a lot to the same one.
//
// Matched anew only when the account's subscriptions have changed, or for other receivers. A cache
// of its own, so that ever new inboxes push nothing out of the account's.
#pragma once

#include <memory>
#include <string_view>

#include "engine/accounts/account.h"
#include "engine/routing/recent_match.h"
#include "engine/routing/reply_address.h"

namespace rubus {

class Route {
 public:
  // Takes a subject or a reply address. Valid until the subscriptions change, or the next call.
  const MatchResult& find(const Account& account, std::string_view address) {
    return match_.find(account.index(), read_reply_address(address).subject);
  }

  // Like find(), but follows the reply subject of a service import back to the requester's account,
  // to tell whether the requester still reads. Messages must still be sent to find()'s result.
  const MatchResult& find_requester(Accounts& accounts, const Account& account,
                                    std::string_view reply) {
    const MatchResult& direct = find(account, reply);
    return reply.starts_with("_R_.") ? follow_import(accounts, account, reply) : direct;
  }

 private:
  const MatchResult& follow_import(Accounts& accounts, const Account& exporter,
                                   std::string_view subject, int imports_left = 4);

  RecentMatch match_;
  std::unique_ptr<Route> in_importer_;
  bool has_seen_requester_ = false;
};

}  // namespace rubus
