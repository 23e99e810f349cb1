// The origin of a message in an account that a stream import brings it to.
#pragma once

#include "engine/routing/origin_rules.h"
#include "engine/wire/publish_command.h"

namespace rubus {

// A stream import leaves the reply subject as it is, though the publisher may publish nothing in
// the importing account.
inline MessageOrigin imported_origin(const PublishCommand& publish) {
  return {publish.origin.kind, !publish.reply.empty() && (publish.origin.is_reply_restricted ||
                                                          !is_server_reply(publish.reply))};
}

}  // namespace rubus
