// Messages that only the servers of a cluster may send and receive.
#pragma once

#include "engine/accounts/account.h"
#include "engine/routing/message_source.h"
#include "engine/wire/publish_command.h"

namespace rubus {

// The MQTT state protocol carries the messages of every account, so even the clients and leaf nodes
// of the system account can neither send nor receive it.
bool pass_between_servers(Account& account, const MessageSource& source,
                          const PublishCommand& publish, const MatchResult& wanted);

}  // namespace rubus
