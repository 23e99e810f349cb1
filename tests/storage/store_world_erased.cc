// What was erased at rest is on no disk any more, also once the power was gone.
#include <algorithm>
#include <functional>
#include <string_view>

#include "storage/journal/compression.h"
#include "storage/ledger/record.h"
#include "tests/storage/store_world.h"

namespace rubus::test {

namespace {

constexpr std::size_t piece_bytes = 24;
constexpr std::size_t sector_bytes = 512;

// The pieces of `text` that can be looked for: each sector may come back alone.
std::vector<std::string_view> pieces_of(std::string_view text) {
  std::vector<std::string_view> pieces;
  for (std::size_t at = 0; at + piece_bytes <= text.size(); at += sector_bytes) {
    pieces.push_back(text.substr(at, piece_bytes));
  }
  return pieces;
}

// What a segment holds, and behind it once more what is compressed there.
std::string expanded(std::string bytes, std::uint32_t segment, std::uint64_t identity) {
  BlockPool pool;
  const std::string file = bytes;
  RecordWalk walk(std::string_view(file).substr(std::min<std::size_t>(head_bytes, file.size())),
                  {segment, head_bytes}, identity);
  while (walk.next_readable()) {
    if (walk.record().kind == RecordKind::pack && walk.is_body_whole()) {
      bytes += expand(walk.body(), pool).view();
    }
  }
  return bytes;
}

}  // namespace

// An append-only store erases by compaction, which needs checkpoints of all logs in the segment.
bool StoreWorld::is_erasure_held_up() const {
  const auto& all = store_->segments().all();
  return std::any_of(all.begin(), all.end(), [](const auto& each) {
    return each.second.must_compact && each.second.held > 0;
  });
}

void StoreWorld::note_erased() {
  if (is_erasure_held_up()) {
    return;
  }
  for (auto& [id, log] : logs_) {
    if (!is_flawed_) {
      erased_.insert(erased_.end(), log.now.erased.begin(), log.now.erased.end());
    }
    log.now.erased.clear();
    log.durable_state.erased.clear();
  }
}

void StoreWorld::look_for_erased() {
  if (erased_.empty()) {
    return;
  }
  std::string all;
  for (const DiskFile file : disk_.files()) {
    if (file.kind == DiskFileKind::segment) {
      all += expanded(disk_.read(file, 0, disk_.size_of(file)), file.number, settings_.identity);
    }
  }
  for (const Text& text : erased_) {
    for (const std::string_view piece : pieces_of(*text)) {
      const std::boyer_moore_horspool_searcher search(piece.begin(), piece.end());
      if (std::search(all.begin(), all.end(), search) != all.end()) {
        complain("what was erased is on the disk again: " + text->substr(0, 20));
      }
    }
  }
  erased_.clear();
}

}  // namespace rubus::test
