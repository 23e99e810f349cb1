#include "engine/jetstream/replication/metadata_snapshots.h"

#include <algorithm>
#include <utility>

#include "engine/meta/shared_log.h"

namespace rubus {

// The follower gets as long for the entries after the snapshot as the snapshot has taken. A
// repeated request is no progress, so a follower that is gone or rejects it holds nothing for long.
void MetadataSnapshots::note_progress(const SnapshotWanted& wanted) {
  constexpr Duration stall_max = seconds(5);
  Transfer& transfer = sent_[wanted.to];
  const std::pair confirmed(wanted.at.index, wanted.offset);
  if (wanted.offset == 0 || confirmed <= transfer.confirmed) {
    return;
  }
  if (confirmed.first != transfer.confirmed.first || transfer.expires <= step_.now) {
    transfer.began = step_.now;
  }
  transfer.confirmed = confirmed;
  transfer.expires = step_.now + stall_max + (step_.now - transfer.began);
}

bool MetadataSnapshots::needs_checkpoint() const {
  return std::ranges::any_of(sent_,
                             [this](const auto& each) { return step_.now < each.second.expires; });
}

void MetadataSnapshots::send(const SnapshotWanted& wanted) {
  constexpr std::size_t piece_size = std::size_t{16} << 10U;  // the follower decodes it in one step
  note_progress(wanted);
  const SavedCatalogue& all = catalogue_.saved();
  const LogPosition at = catalogue_.group().checkpoint().at;
  const std::size_t offset = at == wanted.at ? std::min<std::size_t>(wanted.offset, all.size()) : 0;
  const std::string piece = all.piece(offset, piece_size);
  groups_.use(catalogue_group)
      ->send_snapshot(wanted.to, at, offset, Slice::copy_of(step_.pool, piece),
                      offset + piece.size() == all.size());
}

bool MetadataSnapshots::receive(const SnapshotArrived& arrived) {
  constexpr std::size_t catalogue_bytes_max = std::size_t{256} << 20U;
  if (arrived.offset == 0) {
    discard();
  }
  index_ = arrived.at.index;
  const MemoryBudget& memory = step_.memory;
  decoder_.add(arrived.bytes.view(), memory.state() + memory.buffers() < memory.limit() / 4 * 3);
  // The charge for the present catalogue covers a snapshot of its size.
  const std::uint64_t received = decoder_.received_bytes();
  memory_.set(decoder_.decoded_memory_bytes() + received -
              std::min<std::uint64_t>(received, catalogue_.saved().size()));
  const bool is_too_long = received > catalogue_bytes_max;
  if (!is_too_long && !arrived.is_last) {
    return false;
  }
  CatalogueDecoder complete = std::move(decoder_);
  discard();
  if (is_too_long || (catalogue_.group().awaits_install(arrived.at) &&
                      !catalogue_.install(std::move(complete), arrived.at))) {
    step_.log(LogLevel::error,
              "JetStream meta group: rejected an invalid snapshot from the leader; check that all "
              "servers run compatible versions");
  }
  return true;
}

void MetadataSnapshots::sweep() {
  if (decoder_.received_bytes() > 0 && catalogue_.group().commit() >= index_) {
    discard();
  }
}

void MetadataSnapshots::discard() {
  decoder_ = {};
  memory_.set(0);
}

}  // namespace rubus
