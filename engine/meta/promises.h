// Promises: whom a cluster can promise what a stream may take at most
// (engine/stream/storage_room.h).
#pragma once

#include <string_view>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/meta/catalogue.h"
#include "engine/stream/storage_room.h"

namespace rubus {

// Nodes that have no room for `wanted` beside all other streams that they keep. `account`: its own;
// what it was promised before counts no more.
std::vector<MemberId> nodes_without_room(const Catalogue& catalogue,
                                         const SortedMap<MemberId, StorageRoom>& rooms,
                                         std::string_view account, const StreamConfig& wanted);
// The same of the account, where every replica counts.
bool has_room(const Catalogue& catalogue, const StorageRoom& room, std::string_view account,
              const StreamConfig& wanted);

}  // namespace rubus
