// Passes a message on when this shard was chosen for a queue group, but its members have left or
// may not receive the subject. The copy is for that group alone. See ADR 162.
#pragma once

#include "engine/accounts/account.h"
#include "engine/routing/message_source.h"
#include "engine/step_context.h"
#include "engine/wire/publish_command.h"

namespace rubus {

class ClientSession;

// Its message goes to the group on another server or shard, and could be rerouted back.
void note_publisher_to_group(ClientSession& publisher, const QueueMatch& queue);

// Call after the message has been forwarded to the links that want it.
bool reroute_for_queue(StepContext& step, Account& account, const MessageSource& source,
                       const PublishCommand& publish, const QueueMatch& queue);

}  // namespace rubus
