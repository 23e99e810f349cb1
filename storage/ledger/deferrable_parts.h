// The size of the checkpoint parts of a log that the store may leave on the disk.
#pragma once

#include <cstdint>

#include "engine/seam/store.h"
#include "storage/ledger/ledger.h"

namespace rubus {

inline std::uint64_t deferrable_bytes(const Log& log) {
  std::uint64_t bytes = 0;
  for (const auto& [key, part] : log.parts) {
    bytes += is_deferrable_part(key) ? part.size : 0;
  }
  return bytes;
}

}  // namespace rubus
