// Applies reloaded connection limits to open connections, closing the newest first.
//
// Each shard knows the others' client counts and derives the same division of a limit from them.
#pragma once

#include "engine/accounts/accounts.h"
#include "engine/connections/connections.h"

namespace rubus {

// Covers the server's max_connections and each account's max_connections and max_leafnodes.
void close_excess_connections(const Options& before, const Accounts& accounts,
                              const Connections& connections);

}  // namespace rubus
