// PartIndex: where the parts of a checkpoint lie, by key. An entry costs about 15 bytes.
#pragma once

#include <cstdint>
#include <utility>

#include "engine/base/packed.h"
#include "storage/ledger/packed_map.h"
#include "storage/ledger/record.h"

namespace rubus {

struct PartPlace {
  Place place;
  std::uint32_t size = 0;  // of the body
  // An earlier version of the part in a segment before this one has a tombstone of its own.
  std::uint32_t first_segment = 0;
  std::uint64_t check = 0;  // the hash of the body
};

struct PartCodec {
  using Entry = std::pair<std::uint64_t, PartPlace>;

  static std::uint64_t last_key(const Entry& entry) { return entry.first; }
  static void write(PackWriter& writer, const Entry& before, const Entry& entry);
  static Entry read(PackReader& reader, const Entry& before);
};

using PartIndex = PackedMap<PartPlace, PartCodec>;

// A lookup out of order decodes half a block.
inline constexpr std::uint64_t work_per_part_lookup = 60;

}  // namespace rubus
