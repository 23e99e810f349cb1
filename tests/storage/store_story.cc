#include "tests/storage/store_story.h"

#include <array>
#include <string_view>

#include "storage/journal/trouble.h"

namespace rubus::test {

namespace {

template <class... Numbers>
std::string line(std::string_view what, LogId log, Numbers... numbers) {
  std::string text(what);
  text += " " + std::to_string(log.value) + ":";
  ((text += " " + std::to_string(numbers)), ...);
  return text;
}

// Wishes, numbers in the order of their fields.
struct Say {
  std::string operator()(const OpenLog& it) const { return line("open log", it.log); }
  std::string operator()(const AppendEntry& it) const {
    return line("append to", it.log, it.index, it.term, it.sequence, it.text_size + it.body.size());
  }
  std::string operator()(const ReadMessages& it) const {
    return line("read messages of", it.log, it.first, it.last);
  }
  std::string operator()(const DropMessages& it) const {
    return line("drop messages of", it.log, it.first, it.last);
  }
  std::string operator()(const EraseMessage& it) const {
    return line("erase message of", it.log, it.sequence);
  }
  std::string operator()(const SaveCheckpoint& it) const {
    return line("save checkpoint of", it.log, it.index, it.parts.size());
  }
  std::string operator()(const DropLog& it) const { return line("drop log", it.log); }
  std::string operator()(const SaveVote& it) const {
    return line("save vote of", it.log, it.term, it.vote, it.is_whole);
  }
  std::string operator()(const DropSuffix& it) const {
    return line("cut", it.log, it.after, it.cuts);
  }
  std::string operator()(const ReadEntries& it) const {
    return line("read entries of", it.log, it.first, it.last);
  }
  std::string operator()(const ReadCheckpoint& it) const {
    return line("read checkpoint of", it.log);
  }
  std::string operator()(const AdoptMessage& it) const {
    return line("adopt message of", it.log, it.sequence, it.bytes.size());
  }
  std::string operator()(const ReadParts& it) const {
    return line("read parts of", it.log, it.keys.size());
  }
  std::string operator()(const DropRanges& it) const {
    return line("drop ranges of", it.log, it.previous);
  }
  std::string operator()(const DropChunk& it) const {
    return line("drop chunk of", it.log, it.base, it.offsets.count());
  }
  std::string operator()(const DropParts& it) const {
    return line("drop parts of", it.log, it.first, it.end);
  }

  // Events.
  std::string operator()(const PartsRead& it) const {
    return line("read parts of", it.log, it.index, it.parts.size());
  }
  std::string operator()(const BacklogChanged& it) const {
    return it.is_high ? "backlog" : "no backlog";
  }
  std::string operator()(const ErasuresChanged& it) const {
    return it.is_full ? "too many erasures" : "few erasures";
  }
  std::string operator()(const LogFound& it) const {
    return line("found log", it.log, it.checkpoint, it.parts.size());
  }
  std::string operator()(const EntriesFound& it) const {
    return line("found entries of", it.log, it.entries.front().index, it.entries.back().index);
  }
  std::string operator()(const StoreReady& it) const { return "ready " + it.damage; }
  std::string operator()(const EntriesDurable& it) const {
    return line("durable of", it.log, it.index, it.cuts);
  }
  std::string operator()(const VoteDurable& it) const {
    return line("durable vote of", it.log, it.term, it.vote);
  }
  std::string operator()(const EntriesRead& it) const {
    return line("read entries of", it.log, it.entries.size(), it.damaged);
  }
  std::string operator()(const CheckpointRead& it) const {
    return line("read checkpoint of", it.log, it.index, it.parts.size());
  }
  std::string operator()(const MessagesRead& it) const {
    return line("read messages of", it.log, it.messages.size(), it.damaged);
  }
  std::string operator()(const CheckpointWanted& /*it*/) const { return "checkpoint wanted"; }
  std::string operator()(const SpaceChanged& it) const { return it.is_full ? "full" : "not full"; }
  std::string operator()(const StoreFailed& it) const { return "failed: " + it.text; }
};

}  // namespace

std::string story_of(const StoreWish& wish) { return std::visit(Say(), wish); }
std::string story_of(const StoreEvent& event) { return std::visit(Say(), event); }

std::string story_of(const DiskOp& op) {
  constexpr std::array<std::string_view, 8> words = {"list",   "create",   "write",    "read",
                                                     "remove", "compress", "truncate", "reload"};
  std::uint64_t bytes = op.size;
  for (const std::string_view piece : op.pieces) {
    bytes += piece.size();
  }
  return "    " + std::string(words.at(static_cast<std::size_t>(op.action))) + " " +
         name_of(op.file) + " " + std::to_string(op.offset) + " + " + std::to_string(bytes);
}

}  // namespace rubus::test
