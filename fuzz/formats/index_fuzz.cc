// The head of a snapshot and the parts of a stream's index. The input builds an index, then damages
// its head: that is either rejected or gives an index that survives being saved and read again.
#include <algorithm>
#include <string>
#include <vector>

#include "engine/jetstream/replication/snapshot_head.h"
#include "fuzz/byte_source.h"
#include "fuzz/target.h"
#include "tests/engine/stream/saved_index.h"

namespace rubus::fuzz {

namespace {

void fill(test::PagedTable& paged, ByteSource& source) {
  MessageTable& table = paged.table;
  for (std::size_t steps = source.below(16); steps > 0; --steps) {
    const std::size_t subjects = 1 + source.below(8);
    const std::size_t kept = 1 + source.below(4);
    for (std::size_t at = source.below(100); at > 0; --at) {
      const WallTime time{static_cast<std::int64_t>(table.end())};
      table.push("s." + std::to_string(at % subjects), 40, time);
      if (at % kept != 0) {
        law(paged.finish([&] { return table.remove(table.end() - 1); }).has_value(),
            "a message can be removed");
      }
    }
    table.skip_to(table.end() + (source.flag() ? 9000 : 0),
                  WallTime{static_cast<std::int64_t>(table.end())});
    paged.checkpoint();
  }
}

std::string head_of(const test::SavedIndex& saved, BlockPool& pool) {
  std::vector<DeferredPart> listing;
  listing.reserve(saved.parts.size());
  for (const auto& [key, bytes] : saved.parts) {
    listing.push_back({key, static_cast<std::uint32_t>(bytes.size())});
  }
  constexpr std::size_t piece_bytes = 500;
  std::string head;
  for (SnapshotHeadWriter writer(listing, 0); !writer.is_done();) {
    for (const std::uint64_t key : writer.wanted_keys(piece_bytes)) {
      law(writer.add(std::vector<CheckpointPart>{{key, saved.parts.at(key)}}),
          "the writer takes the parts that it asked for");
    }
    head += writer.take_piece(pool, piece_bytes).view();
  }
  return head;
}

std::string contents_of(test::PagedTable& paged) {
  const MessageTable& table = paged.table;
  std::string text;
  for (std::uint64_t at = table.first(); at < table.end(); at = table.next(at + 1)) {
    if (!table.load(at) && !paged.saved.serve(paged.index)) {
      return {};
    }
    text.append(std::to_string(at)).append(table.subject_of(at).name());
  }
  return text;
}

}  // namespace

void run_target(std::string_view input) {
  ByteSource source(input);
  test::SavedIndex sent;
  test::PagedTable leader(sent);
  fill(leader, source);
  std::string head = head_of(sent, leader.pool);
  const std::size_t piece_bytes = 1 + source.byte();
  const bool is_damaged = !source.is_empty();
  while (!source.is_empty()) {
    const std::size_t high = source.byte();
    char& byte = head[(high * 256 + source.byte()) % head.size()];
    byte = static_cast<char>(source.byte());
  }

  SnapshotHeadReader reader;
  std::vector<CheckpointPart> parts;
  bool is_valid = true;
  for (std::size_t at = 0; is_valid && at < head.size(); at += piece_bytes) {
    is_valid = reader.add(std::string_view(head).substr(at, piece_bytes), parts);
  }
  test::SavedIndex received;
  for (CheckpointPart& part : parts) {
    received.parts[part.key] = std::move(part.bytes);
  }
  test::PagedTable follower(received);
  is_valid = is_valid && reader.is_done() && follower.restore(leader.table.end());
  const std::string contents = is_valid ? contents_of(follower) : "";
  law(is_damaged || (is_valid && contents == contents_of(leader)), "a snapshot has the index");
  if (!contents.empty()) {
    follower.checkpoint();
    test::PagedTable restarted(received);
    law(!restarted.restore(leader.table.end()) ? is_damaged : contents_of(restarted) == contents,
        "a restart keeps the index");
  }
}

}  // namespace rubus::fuzz
