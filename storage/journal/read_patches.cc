#include "storage/journal/read_patches.h"

#include <vector>

#include "storage/journal/flipped_bit.h"

namespace rubus {

void ReadPatches::watch(std::span<const DiskOp> operations) {
  for (const DiskOp& op : operations) {
    if (op.action != DiskAction::read || op.file.kind != DiskFileKind::segment) {
      continue;
    }
    const Place begin{op.file.number, static_cast<std::uint32_t>(op.offset)};
    const auto first = repairs_.lower_bound(begin);
    if (first != repairs_.end() && first->first < begin + static_cast<std::uint32_t>(op.size)) {
      reads_.insert_or_assign(op.ticket.value, begin);
    }
  }
}

DiskDone ReadPatches::apply(DiskDone done, BlockPool& pool) {
  const auto read = reads_.find(done.ticket.value);
  if (read == reads_.end()) {
    return done;
  }
  const Place begin = read->second;
  const Place end = begin + static_cast<std::uint32_t>(done.bytes.size());
  reads_.erase(read);
  std::vector<ByteRepair> covered;
  for (auto at = repairs_.lower_bound(begin); at != repairs_.end() && at->first < end; ++at) {
    covered.push_back({at->first.offset - begin.offset, at->second.byte});
  }
  if (!covered.empty()) {
    done.bytes = repaired_copy(pool, done.bytes, covered);
  }
  return done;
}

}  // namespace rubus
