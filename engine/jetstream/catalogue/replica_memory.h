// Which servers lack the memory for a further replica of a stream.
//
// A server's report does not include the replicas that are assigned to it but have yet to arrive,
// so these are estimated from the reports of the servers that hold them.
#pragma once

#include <vector>

#include "engine/jetstream/context/growth_gate.h"
#include "engine/meta/catalogue.h"

namespace rubus {

// Never lists a server that is a member of `wanted` already. `self` is this server.
std::vector<MemberId> servers_without_memory(const GrowthGate& gate, MemberId self,
                                             const Catalogue& catalogue,
                                             const StreamWanted& wanted);

}  // namespace rubus
