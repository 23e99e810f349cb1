#include "engine/delivery/between_servers.h"

#include "engine/peer/peer_link.h"
#include "engine/routing/inbox_service.h"

namespace rubus {

[[gnu::noinline]] bool pass_between_servers(Account& account, const MessageSource& source,
                                            const PublishCommand& publish,
                                            const MatchResult& wanted) {
  if (source.client != nullptr || source.via != nullptr ||
      (source.peer != nullptr && source.kind != ConnectionKind::route)) {
    return false;
  }
  bool is_taken = false;
  for (const Subscription* remote : wanted.peers) {
    if (remote->peer->kind() == ConnectionKind::route && remote->origin == 0 &&
        remote->subject() == publish.subject &&
        remote->peer->may_take(source, *remote, publish.subject)) {
      remote->peer->set_scope(LeaderScope::any);
      remote->peer->forward(account, publish, source);
      is_taken = true;
    }
  }
  for (const Subscription* local : wanted.services) {
    if (local->service->kind == ServiceKind::inbox) {
      is_taken = deliver_to_inbox(*local->service, publish) || is_taken;
    }
  }
  return is_taken;
}

}  // namespace rubus
