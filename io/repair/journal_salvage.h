// JournalSalvage: finds every record of a damaged store that still passes its checksums.
//
// Unlike recovery it trusts neither the superblocks' segment list nor the segment footers, and it
// continues past any gap. It keeps one small index row per run of records, not per message.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "engine/base/sequence_set.h"
#include "engine/seam/disk.h"
#include "engine/seam/store.h"
#include "storage/journal/flipped_bit.h"
#include "storage/ledger/ledger.h"

namespace rubus::io {

// Performs one operation and waits for it.
using BlockingDisk = std::function<DiskDone(const DiskOp&)>;

// Records of one log that lie close together, with ascending numbers.
struct RecordRun {
  std::uint64_t first = 0;
  std::uint64_t last = 0;
  Place place;
  std::uint32_t bytes = 0;
};

struct SalvagedLog {
  std::uint64_t id = 0;
  std::vector<RecordRun> entries;   // by index
  std::vector<RecordRun> messages;  // by sequence
  SequenceSet dropped;
  std::uint64_t last_index = 0;     // that any record mentions
  std::uint64_t last_sequence = 0;  // likewise

  std::map<std::uint64_t, PartPlace> parts;  // the newest readable one of each key
  std::uint64_t parts_sum = 0;               // according to the last commit
  std::uint64_t root_index = 0;              // of the checkpoint to which part 0 belongs
  std::map<std::uint64_t, PartPlace> uncommitted;
  std::uint64_t uncommitted_save = 0;

  bool has_whole_checkpoint() const;
};

class JournalSalvage {
 public:
  JournalSalvage(BlockPool& blocks, BlockingDisk disk)
      : blocks_(blocks), disk_(std::move(disk)), bit_repair_(blocks) {}

  // Returns why the store cannot be repaired, if so.
  std::optional<std::string> scan();
  const std::map<std::uint64_t, SalvagedLog>& logs() const { return logs_; }
  std::uint64_t largest_segment() const { return largest_segment_; }
  std::uint64_t unreadable_bytes() const { return unreadable_bytes_; }  // I/O errors

  std::string read_part(const PartPlace& part);
  // Adds the run's entries by index, or its messages by sequence.
  void read_run(std::uint64_t log, const RecordRun& run, bool by_sequence,
                std::map<std::uint64_t, StoredEntry>& found);

 private:
  std::optional<std::string> find_identity(const DiskListing& listing);
  Slice read(DiskFile file, std::uint64_t offset, std::uint64_t size);
  Slice read_records(Place place, std::uint64_t size);
  void note(const RecordWalk& walk);

  BlockPool& blocks_;
  BlockingDisk disk_;
  RecordRepair bit_repair_;
  std::uint64_t identity_ = 0;
  std::uint64_t largest_segment_ = 0;
  std::uint64_t unreadable_bytes_ = 0;
  std::map<std::uint64_t, SalvagedLog> logs_;
};

// Reads the entries or the messages of a log in ascending order.
class SalvageCursor {
 public:
  enum class Of : std::uint8_t { entries, messages };
  SalvageCursor(JournalSalvage& journal, const SalvagedLog& log, Of what)
      : journal_(journal), log_(log), by_sequence_(what == Of::messages) {}

  // The first one from `number` on, or null. `number` never decreases from call to call.
  const StoredEntry* seek(std::uint64_t number);

 private:
  JournalSalvage& journal_;
  const SalvagedLog& log_;
  bool by_sequence_;
  std::size_t next_run_ = 0;
  std::map<std::uint64_t, StoredEntry> loaded_;
};

}  // namespace rubus::io
