// InternalInbox: a subscription of the server in an account, for as long as this object lives.
#pragma once

#include <string_view>
#include <utility>

#include "engine/accounts/account.h"
#include "engine/routing/inbox_service.h"

namespace rubus {

class InternalInbox {
 public:
  InternalInbox(Account& account, std::string_view subject, InboxService::Handler handler,
                OriginKind least = OriginKind::output)
      : service_(account, std::move(handler), least),
        subscription_(Subscription::create_for_service(&service_, subject)) {
    account.insert(subscription_);
  }
  ~InternalInbox() {
    service_.account->remove(subscription_);
    Subscription::destroy(subscription_);
  }
  InternalInbox(const InternalInbox&) = delete;
  InternalInbox& operator=(const InternalInbox&) = delete;

  // Call when `joined` starts to count interest.
  void count_interest(Account& joined) const {
    if (&joined == service_.account) {
      joined.count_interest(*subscription_);
    }
  }

 private:
  const InboxService service_;
  Subscription* const subscription_;
};

}  // namespace rubus
