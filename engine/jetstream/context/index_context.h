// IndexContext: what the streams of a server share to keep their indexes on disk. See ADR 62.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/seam/store.h"
#include "engine/stream/index/index_cache.h"

namespace rubus {

struct IndexContext {
  explicit IndexContext(MemoryBudget& memory) : cache(memory) {}

  IndexCache cache;
  // False without a store that could read pages again: then all stay in memory.
  bool is_paged = false;
  // Streams that want pages or have removals to continue; see IndexDriver.
  std::vector<std::uint32_t> runnable;
  std::uint64_t pages_read = 0;
  // What to do with the answers to ReadParts. Dropped when the store closes.
  SortedMap<ReadTicket, std::function<void(PartsRead&)>> reads;
};

}  // namespace rubus
