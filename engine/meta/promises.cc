#include "engine/meta/promises.h"

#include <algorithm>

namespace rubus {

namespace {

// What streams of the same kind were promised, all but `wanted` itself.
template <class Use>
void for_each_promise(const Catalogue& catalogue, std::string_view account,
                      const StreamConfig& wanted, const Use& use) {
  if (wanted.max_bytes <= 0) {
    return;
  }
  for (const auto& [group, stream] : catalogue.streams()) {
    const bool is_itself = stream.account == account && stream.config.name == wanted.name;
    if (stream.config.storage == wanted.storage && stream.config.max_bytes > 0 && !is_itself) {
      use(stream, static_cast<std::uint64_t>(stream.config.max_bytes));
    }
  }
}

}  // namespace

std::vector<MemberId> nodes_without_room(const Catalogue& catalogue,
                                         const SortedMap<MemberId, StorageRoom>& rooms,
                                         std::string_view account, const StreamConfig& wanted) {
  SortedMap<MemberId, std::uint64_t> promised;
  for_each_promise(catalogue, account, wanted,
                   [&promised](const CatalogueStream& stream, std::uint64_t bytes) {
                     for (const MemberId member : stream.members) {
                       promised[member] += bytes;
                     }
                   });
  std::vector<MemberId> full;
  for (const auto& [member, room] : rooms) {
    // A limit of 0 turns that kind of storage off, also for a stream without `max_bytes`.
    const bool is_off = (wanted.storage == StorageKind::file ? room.file : room.memory) == 0;
    if (is_off || !room.can_promise(wanted, promised[member])) {
      full.push_back(member);
    }
  }
  return full;
}

bool has_room(const Catalogue& catalogue, const StorageRoom& room, std::string_view account,
              const StreamConfig& wanted) {
  // Saturates: one `max_bytes` may be as large as the limit's type.
  std::uint64_t promised = 0;
  const auto add = [&promised](const StreamConfig& config, std::int64_t copies) {
    for (; copies > 0 && config.max_bytes > 0; --copies) {
      promised = std::min(promised + static_cast<std::uint64_t>(config.max_bytes),
                          std::uint64_t{1} << 63U);
    }
  };
  add(wanted, wanted.replicas - 1);
  for_each_promise(
      catalogue, account, wanted, [&](const CatalogueStream& stream, std::uint64_t /*bytes*/) {
        add(stream.config,
            stream.account == account ? std::max<std::int64_t>(stream.config.replicas, 1) : 0);
      });
  return room.can_promise(wanted, promised);
}

}  // namespace rubus
