#include "storage/start/load_dropped_chunk.h"

#include "storage/journal/dropped_chunk.h"

namespace rubus {

bool load_dropped_chunk(Log& log, std::uint64_t key, Place place, std::string_view body) {
  if (log.shared == nullptr) {
    return read_dropped_chunk(body, key, log.dropped);
  }
  SequenceSet stored;
  if (!read_dropped_chunk(body, key, stored)) {
    return false;
  }
  const std::uint64_t count = stored.count();
  for (const SharedLog::Freed& freed : log.shared->found_freed) {
    if (place < freed.before) {
      stored.remove(freed.first, freed.last);
    }
  }
  log.shared->has_stale_chunks = log.shared->has_stale_chunks || stored.count() != count;
  const std::uint64_t base = key << dropped_chunk_bits;
  log.dropped.add_chunk(base, stored.chunk_at(base));
  log.unsaved.remove_chunk(base, stored.chunk_at(base));
  stored.remove(base, base + SequenceChunk::size - 1);
  for (const auto& [first, last] : stored.ranges()) {
    log.dropped.add(first, last);
    log.unsaved.remove(first, last);
  }
  return true;
}

}  // namespace rubus
