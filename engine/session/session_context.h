// SessionContext: what clients and peers of a shard may use, besides the step itself.
//
// They publish through Delivery and tell their news here; who acts on the news (events of the
// system account, records of closed connections) reads them when the present input is dealt with.
#pragma once

#include <string>
#include <vector>

#include "engine/accounts/accounts.h"
#include "engine/base/ids.h"
#include "engine/delivery.h"
#include "engine/links/member_links.h"
#include "engine/links/peer_links.h"
#include "engine/seam/shard_snapshot.h"
#include "engine/session/retiring_subscriptions.h"
#include "engine/step_context.h"

namespace rubus {

class ClientConnection;
class Logins;

namespace mqtt {
class SessionLinks;
}

// Of one connection. The rest of its input waits for the next step.
inline constexpr std::size_t interest_changes_per_step = 128;

// A connection that logged in or ended, or an account whose number of connections changed; in the
// order in which it happened.
struct SessionNews {
  enum class Kind : std::uint8_t { connected, ended, counted };

  Kind kind = Kind::counted;
  std::string account;          // of `connected` and `counted`
  ConnectionRecord connection;  // of the other two; with its subscriptions once it ended
};

struct SessionContext {
  StepContext& step;
  Accounts& accounts;
  PeerLinks& links;
  Delivery& delivery;
  MemberLinks& members;

  std::vector<SessionNews> news;
  // Sessions that began to close in this input; their subscriptions retire behind it, because
  // a fan-out may be walking over them.
  std::vector<ClientConnection*> leaving;
  std::vector<ConnectionId> slow_links;  // over their bound; closed behind the present input
  mqtt::SessionLinks* mqtt_links = nullptr;
  Logins* logins = nullptr;
  RetiringSubscriptions retiring{step, accounts};

  void tell_connected(ConnectionRecord connection) {
    news.push_back({SessionNews::Kind::connected, {}, std::move(connection)});
  }
  void tell_ended(ConnectionRecord connection) {
    news.push_back({SessionNews::Kind::ended, {}, std::move(connection)});
  }
  void tell_counted(std::string account) {
    news.push_back({SessionNews::Kind::counted, std::move(account), {}});
  }
};

}  // namespace rubus
