// The `client` of API audit events and of the advisories of backups and restores.
#pragma once

#include "engine/accounts/request_info.h"
#include "engine/jetstream/api/call.h"
#include "engine/routing/message_source.h"

namespace rubus {

// Who sent the request, as far as the stream's account may know. The server is never empty.
RequestInfo audited_client(const ApiCall& call, const MessageSource& source);

}  // namespace rubus
