// InboxService: a subscription of the engine that receives what a client's would, also through
// stream imports. The handler runs in the middle of a fan-out, so it must not publish or change
// subscriptions. It returns whether it took the message.
#pragma once

#include <functional>
#include <utility>

#include "engine/routing/service.h"
#include "engine/wire/publish_command.h"

namespace rubus {

struct InboxService : Service {
  using Handler = std::function<bool(const PublishCommand&)>;

  InboxService(Account& owner, Handler on_message, OriginKind least = OriginKind::output)
      : Service{ServiceKind::inbox, &owner, 0},
        handler(std::move(on_message)),
        least_origin(least) {}

  Handler handler;
  OriginKind least_origin;  // of the messages that it gets
};

inline bool deliver_to_inbox(const Service& inbox, const PublishCommand& publish) {
  return static_cast<const InboxService&>(inbox).handler(publish);
}

}  // namespace rubus
