// Applies changed account options to the connections that use those accounts.
#pragma once

#include "engine/connections/connections.h"
#include "engine/login/logins.h"

namespace rubus {

// The subscriptions of these accounts, sorted by name, follow their changed imports.
void renew_shadows(const std::vector<Account*>& changed, const Connections& connections,
                   const PeerLinks& links);

// Takes the directory's changes: limits, mappings, imports, revocations and expiry.
void apply_account_changes(const SessionContext& context, const Connections& connections);

}  // namespace rubus
