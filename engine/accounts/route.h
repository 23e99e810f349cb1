// Route: who wants one subject, for senders that say a lot to the same one.
//
// Matched anew only when the subscriptions of the account have changed. A cache of its own, so that
// ever new inboxes push nothing out of the account's.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "engine/accounts/account.h"
#include "engine/routing/reply_address.h"
#include "engine/routing/subject_index.h"

namespace rubus {

class Route {
 public:
  // Takes a subject or a reply address. Valid until the subscriptions change, or the next call.
  const MatchResult& find(const Account& account, std::string_view address) {
    const std::string_view subject = read_reply_address(address).subject;
    const std::uint64_t changes = account.inserts() + account.removes();
    if (changes != changes_ || subject != subject_ || &account != account_) {
      account_ = &account;
      changes_ = changes;
      subject_.assign(subject);
      wanted_.clear();
      account.index().match(subject, wanted_);
    }
    return wanted_;
  }

  // Like find(), but follows the reply subject of a service import back to the requester's account,
  // to tell whether the requester still reads. Messages must still be sent to find()'s result.
  const MatchResult& find_requester(Accounts& accounts, const Account& account,
                                    std::string_view reply) {
    const MatchResult& direct = find(account, reply);
    return reply.starts_with("_R_.") ? follow_import(accounts, account) : direct;
  }

 private:
  const MatchResult& follow_import(Accounts& accounts, const Account& exporter);

  const Account* account_ = nullptr;  // only compared
  std::string subject_;
  std::uint64_t changes_ = 0;
  MatchResult wanted_;
  std::unique_ptr<Route> in_importer_;
  bool has_seen_requester_ = false;
};

}  // namespace rubus
