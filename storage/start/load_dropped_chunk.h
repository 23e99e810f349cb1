// Adds a stored chunk of the set of deleted messages to its log during recovery.
#pragma once

#include <cstdint>
#include <string_view>

#include "storage/ledger/ledger.h"

namespace rubus {

// Leaves out the sequences that a replicated log has reused since the chunk was written at `place`,
// and notes that the next checkpoint must save that. False if `body` is malformed.
bool load_dropped_chunk(Log& log, std::uint64_t key, Place place, std::string_view body);

}  // namespace rubus
