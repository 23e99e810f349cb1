// The inner seam: what the engine wants of the store, and what the store tells it.
//
// The engine decides and numbers; the store keeps bytes and knows nothing of their meaning. There
// is one log for each stream and one for the catalogue. A log is a run of entries without gaps by
// index; some entries bring a message, which is found again by its sequence for as long as nobody
// drops it. What the engine derives from the entries it saves now and then as a checkpoint, of
// which only the parts that changed are written. After a restart the store tells the newest
// checkpoint and the entries behind it, which the engine applies like live ones.
//
// A log that several nodes share (engine/raft/) also has a vote, may lose entries at its end that
// only some of them had, and is read again for those that were away.
//
// Wishes are carried out in their order, and reach the disk in it. Both sides talk in values within
// one step of the shard.
// Source: architecture.md sections 3, 6 and 7.
#pragma once

#include <compare>
#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "engine/base/block.h"
#include "engine/base/packed.h"
#include "engine/base/sequence_chunk.h"

namespace rubus {

// A log is never called like an earlier one.
struct LogId {
  std::uint64_t value = 0;  // 0: none
  friend auto operator<=>(const LogId&, const LogId&) = default;
};

struct ReadTicket {
  std::uint64_t value = 0;
  friend auto operator<=>(const ReadTicket&, const ReadTicket&) = default;
};

// ---- wishes -------------------------------------------------------------------------------------

struct OpenLog {
  LogId log;
  bool in_memory = false;  // nothing of it outlives the process
};

// The bytes of an entry are a text of the engine followed by a slice that it holds anyway.
struct AppendEntry {
  LogId log;
  std::uint64_t index = 0;  // one above the last
  std::uint64_t term = 0;
  std::uint64_t sequence = 0;  // of the message that it brings, above all earlier ones; 0: none
  std::uint32_t text_at = 0;   // in StoreWishes.text
  std::uint32_t text_size = 0;
  Slice body;
  bool is_urgent = true;  // false: nobody waits for it; it may leave with the next that is
};

// Answered by MessagesRead: of the messages from `first` to `last` that were not dropped those at
// the beginning, together at most `bytes_max` but one at least.
struct ReadMessages {
  ReadTicket ticket;
  LogId log;
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  std::uint32_t bytes_max = 0;
};

// Nobody asks for these again; their room is given back in time. In a log that several nodes share
// only what is committed may drop: DropSuffix brings nothing back.
struct DropMessages {
  LogId log;
  std::uint64_t first = 0;
  std::uint64_t last = 0;
};

// The same for many ranges, in a few bytes each.
struct DropRanges {
  LogId log;
  std::string packed = {};
  std::uint64_t previous = 0;  // the last sequence of the range before

  void add(std::uint64_t first, std::uint64_t last) {
    PackWriter writer(packed);
    writer.signed_number(static_cast<std::int64_t>(first - previous));
    writer.number(last - first);
    previous = last;
  }
  template <class Visit>
  void for_each(const Visit& visit) const {
    std::uint64_t last = 0;
    for (PackReader reader(packed); !reader.is_done();) {
      const std::uint64_t first = last + static_cast<std::uint64_t>(reader.signed_number());
      last = first + reader.number();
      visit(DropMessages{log, first, last});
    }
  }
};

// The same for the members of one chunk, at a cost that does not grow with their ranges.
struct DropChunk {
  LogId log;
  std::uint64_t base = 0;
  SequenceChunk offsets;

  template <class Visit>
  void for_each(const Visit& visit) const {
    offsets.for_each_range([&](std::uint32_t from, std::uint32_t end) {
      visit(DropMessages{log, base + from, base + end - 1});
    });
  }
};

// As a drop, but the bytes are overwritten wherever they lie.
struct EraseMessage {
  LogId log;
  std::uint64_t sequence = 0;
};

struct CheckpointPart {
  std::uint64_t key = 0;
  std::string bytes;  // empty: this part is no more
};

// What the store does to save one, in units of WorkBudget.
inline constexpr std::uint64_t work_per_saved_part = 100;

// The store may leave such parts on the disk until ReadParts asks for them. They are the rows of a
// stream's index, which grow with its messages.
constexpr bool is_deferrable_part(std::uint64_t key) {
  return key != 0 && key % 2 == 0 && key < std::uint64_t{2} << 56U;
}

struct DeferredPart {
  std::uint64_t key = 0;
  std::uint32_t size = 0;
};

// State of the log up to and with the entry `index`. Parts that are not named stay as they were.
struct SaveCheckpoint {
  LogId log;
  std::uint64_t index = 0;
  std::vector<CheckpointPart> parts;
  bool is_whole = false;       // true: parts that are not named are no more
  bool is_compressed = false;  // in time, messages of the log are to take less room on the disk
  std::vector<std::uint64_t> spared = {};  // ascending keys of parts that stay despite `is_whole`
};

// Deletes the parts with keys in [first, end) over the next steps. A crash may leave some, and so
// does a checkpoint that is whole or names such a key. The newest checkpoint has to ignore them.
struct DropParts {
  LogId log;
  std::uint64_t first = 0;
  std::uint64_t end = 0;
};

// What a node promised about a log: answered by VoteDurable, before which nobody hears of it.
struct SaveVote {
  LogId log;
  std::uint64_t term = 0;
  std::uint64_t vote = 0;  // for whom in this term; 0: nobody
  bool is_whole = true;    // false: entries that were durable are missing, until this is true again
  bool is_marked = false;  // entries that were not durable may have been reported (ADR 75)
};

// The entries above `after` are no more. The next is `after` + 1, also if the log ended before:
// then a checkpoint of `after` follows, and EntriesDurable{after} tells that it is there.
struct DropSuffix {
  LogId log;
  std::uint64_t after = 0;
  std::uint64_t cuts = 0;  // such wishes of this log since the start, with this one
};

// Answered by EntriesRead: entries from `first` to `last`, together at most `bytes_max` but one at
// least. Those behind the newest checkpoint are there, whatever was dropped; earlier ones may be.
// One that the disk lost ends the store if it is vital, and is told otherwise.
struct ReadEntries {
  ReadTicket ticket;
  LogId log;
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  std::uint32_t bytes_max = 0;
  bool is_vital = true;
};

// Answered by CheckpointRead with the newest one that was saved, or with index 0 if there is none.
struct ReadCheckpoint {
  // `large_index`: the deferrable parts, if a start would defer them. The others are then vital.
  enum class Defer : std::uint8_t { nothing, large_index, everything };

  ReadTicket ticket;
  LogId log;
  Defer defer = Defer::nothing;
};

// Answered by PartsRead: the first of these parts of the newest checkpoint, together at most
// `bytes_max` but one at least. If a vital one is corrupt the store fails, and the start that
// follows reports the log's state as lost.
struct ReadParts {
  ReadTicket ticket;
  LogId log;
  std::vector<std::uint64_t> keys;
  std::uint32_t bytes_max = 0;
  bool is_vital = true;
};

// A message that another node brought with a snapshot, instead of the entry that once held it here.
// It is found by its sequence like any other, and takes the place of what had this sequence. It
// belongs to no entry: DropSuffix leaves it alone, only drops and DropLog end it. Not urgent: it is
// durable when a checkpoint that follows it is.
struct AdoptMessage {
  LogId log;
  std::uint64_t sequence = 0;
  Slice bytes;  // of the entry that brought it
};

// By a committed decision only.
struct DropLog {
  LogId log;
};

using StoreWish =
    std::variant<OpenLog, AppendEntry, ReadMessages, DropMessages, EraseMessage, SaveCheckpoint,
                 DropLog, SaveVote, DropSuffix, ReadEntries, ReadCheckpoint, AdoptMessage,
                 ReadParts, DropRanges, DropChunk, DropParts>;

struct StoreWishes {
  std::string text;  // what entries say besides slices
  std::vector<StoreWish> list;
  bool flush = false;               // entries that were not urgent are so now
  bool quarantine = false;          // move the damaged store aside and start an empty one
  bool discard_quarantine = false;  // delete the stores that were moved aside

  void clear() {
    flush = quarantine = discard_quarantine = false;
    text.clear();
    list.clear();
  }
};

// ---- events -------------------------------------------------------------------------------------

struct StoredEntry {
  std::uint64_t index = 0;
  std::uint64_t term = 0;
  std::uint64_t sequence = 0;
  Slice bytes;
};

// At start, once for each log, then its entries in order, in as many pieces as it takes.
struct LogFound {
  LogId log;
  std::uint64_t checkpoint = 0;  // index; 0: there is none
  std::vector<CheckpointPart> parts;
  SaveVote vote = {};  // the newest; not whole also if the store itself misses what was durable
  std::vector<DeferredPart> deferred = {};  // ascending; none, or all that are deferrable
};
struct EntriesFound {
  LogId log;
  std::vector<StoredEntry> entries;  // behind the checkpoint
};
// Of one node alone, and part of what its stream rests on is gone. It stays as it is on the disk.
struct LostLog {
  LogId log;
  std::string why;        // names the place
  std::string root = {};  // part 0 of its checkpoint, where that can be read
};
// Everything has been told; from now on the store takes wishes.
struct StoreReady {
  LogId newest;        // the highest that any log ever had, dropped ones included
  std::string damage;  // names what is not as it was written and is served no more; empty: nothing
  std::uint64_t identity = 0;      // of the directory: another one after it was lost
  std::vector<LostLog> lost = {};  // whatever was told of them before counts no more
};

// Every entry of the log up to `index` is on the disk (or in the memory that it is for).
struct EntriesDurable {
  LogId log;
  std::uint64_t index = 0;
  std::uint64_t cuts = 0;  // of the last DropSuffix before the entry: it may have been cut since
};

struct VoteDurable {
  LogId log;
  std::uint64_t term = 0;
  std::uint64_t vote = 0;
  bool is_marked = false;
};

struct EntriesRead {
  ReadTicket ticket;
  LogId log;
  std::vector<StoredEntry> entries;  // without gaps; none: the first is no longer kept
  std::uint64_t damaged = 0;         // the first, if it is kept and cannot be read any more
};

struct CheckpointRead {
  ReadTicket ticket;
  LogId log;
  std::uint64_t index = 0;  // 0: there is none
  std::vector<CheckpointPart> parts;
  bool is_damaged = false;                  // a part cannot be read: the others are of no use
  std::vector<DeferredPart> deferred = {};  // ascending
};

struct PartsRead {
  ReadTicket ticket;
  LogId log;
  std::uint64_t index = 0;            // of the checkpoint
  std::vector<CheckpointPart> parts;  // in the order asked; empty bytes: there is no such part
  bool is_damaged = false;
};

struct StoredMessage {
  std::uint64_t sequence = 0;
  Slice bytes;  // of the entry that brought it
};

struct MessagesRead {
  ReadTicket ticket;
  LogId log;
  std::vector<StoredMessage> messages;  // ascending; none: there is none in the range
  std::uint64_t damaged = 0;            // sequence of the first that cannot be read; 0: all could
  bool is_io_error = false;             // then that message may be intact
};

// The journal has grown: logs that changed since their checkpoint are to save another.
struct CheckpointWanted {};

// What a full disk still has space for. Control entries are all that bring no message.
enum class SpaceLeft : std::uint8_t { none, for_control, for_replication };

// The disk has no space for new messages, or has some again.
struct SpaceChanged {
  bool is_full = false;
  SpaceLeft left = SpaceLeft::none;  // if it is full
  // With for_control: how much a follower may still take of messages that its group needs.
  std::uint64_t spare_bytes = 0;
};

// The journal has more unwritten bytes than it should, or no longer has. A full disk does not
// count.
struct BacklogChanged {
  bool is_high = false;
};

// So many erasures are unfinished that the engine should accept no more, or no longer so many.
struct ErasuresChanged {
  bool is_full = false;
};

enum class StoreFault : std::uint8_t {
  damaged,       // the files do not hold what was written
  newer_format,  // a later release wrote them
  outage,        // the storage returns errors; the store is reopened when it works again
  mount_lost,    // the directory is gone for this process; only a restart helps
};

// The store is closed, and pending requests for logs on the disk get no answer. If it is reopened
// (storage/store_supervisor.h), LogFound, EntriesFound and StoreReady follow as at a start.
struct StoreFailed {
  std::string text;  // names the file, the range and what to do
  StoreFault fault = StoreFault::damaged;
};

using StoreEvent =
    std::variant<LogFound, EntriesFound, StoreReady, EntriesDurable, MessagesRead, CheckpointWanted,
                 SpaceChanged, StoreFailed, VoteDurable, EntriesRead, CheckpointRead, PartsRead,
                 BacklogChanged, ErasuresChanged>;

}  // namespace rubus
