#include "engine/jetstream/replication/metadata_snapshots.h"

#include <algorithm>
#include <utility>

#include "engine/meta/shared_log.h"

namespace rubus {

void MetadataSnapshots::send(const SnapshotWanted& wanted) {
  constexpr std::size_t piece_size = std::size_t{256} << 10U;
  const std::string_view all = catalogue_.saved();
  const LogPosition at = catalogue_.group().checkpoint().at;
  const std::size_t offset = at == wanted.at ? std::min<std::size_t>(wanted.offset, all.size()) : 0;
  const std::string_view piece = all.substr(offset, piece_size);
  groups_.use(catalogue_group)
      ->send_snapshot(wanted.to, at, offset, Slice::copy_of(step_.pool, piece),
                      offset + piece.size() == all.size());
}

bool MetadataSnapshots::receive(const SnapshotArrived& arrived) {
  constexpr std::size_t catalogue_bytes_max = std::size_t{256} << 20U;
  if (arrived.offset == 0) {
    received_.clear();
  }
  received_.append(arrived.bytes.view());
  const bool is_too_long = received_.size() > catalogue_bytes_max;
  if (!is_too_long && !arrived.is_last) {
    return false;
  }
  std::string bytes = std::exchange(received_, {});
  if (is_too_long || !catalogue_.install(std::move(bytes), arrived.at.index)) {
    step_.log(LogLevel::error,
              "JetStream meta group: rejected an invalid snapshot from the leader; check that all "
              "servers run compatible versions");
  }
  return true;
}

}  // namespace rubus
