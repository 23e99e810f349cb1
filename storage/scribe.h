// Scribe: appends records and notes them in the ledger, so that neither is done without the other.
//
// Whenever a segment is full, its contents follow as soon as all of it is durable.
#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>

#include "engine/seam/store.h"
#include "storage/journal/disk_requests.h"
#include "storage/journal/journal.h"
#include "storage/ledger/ledger.h"

namespace rubus {

class Scribe {
 public:
  Scribe(Journal& journal, Ledger& ledger, DiskRequests& disk)
      : journal_(journal), ledger_(ledger), disk_(disk) {}

  // Once the journal is open.
  void open();

  // Appends the first request, an entry of `log`, and those after it that form one stretch with it.
  // Returns how many that were. Their texts are in `texts`.
  std::size_t append_entries(Log& log, std::span<const StoreWish> requests, std::string_view texts);
  // Nobody waits for such a record.
  Place append(Record record, std::string_view body);
  // Of shared logs. A message that belongs to no entry:
  void append_message(Log& log, Record& record, std::string_view body);
  // A message from an older place, alone, where a pack is of no use. From `first` on up to it no
  // other is wanted.
  void move(std::uint64_t log, std::uint64_t first, std::uint64_t sequence, std::string_view body);
  void append_vote(const SaveVote& vote);
  void keep_vote(const SaveVote& vote);  // nobody waits for it
  // What a start could not prove is given up, in one frame: the log is again what was told.
  void begin_repair(Log& log, std::uint64_t id);
  // Entries above `after`, which there are, go with the messages that they brought.
  void cut(Log& log, std::uint64_t id, std::uint64_t after);
  // Of the next say_erasures().
  void add_erasure(Log& log, std::uint64_t sequence) {
    log.to_erase.push_back(sequence);
    ++unsaid_erasures_;
  }
  std::uint64_t unsaid_erasures() const { return unsaid_erasures_; }
  // Where the messages lie that are to be overwritten.
  void say_erasures(Log& log, std::uint64_t id);
  std::uint64_t erasures() const { return erasures_; }  // that say_erasures() has written
  // Begins a save of parts that take `bytes` with their heads, and returns its number, which they
  // carry; no other has it. The parts and their commit lie in one frame: they count together, and
  // are never in different segments, of which one goes earlier.
  std::uint64_t begin_save(std::size_t bytes);
  // The parts of the save count from now on; 0: there are none.
  void commit(std::uint64_t id, std::uint64_t index, std::uint64_t save);

  // Whether a segment was filled since the last question, or many small ones were.
  bool take_turn();
  void finish_step();
  // Whether it was an answer to the scribe.
  bool on(const DiskDone& done);

 private:
  struct Full {
    Contents contents;
    std::uint32_t end;  // of its frames
  };

  void turn(std::uint32_t segment);
  void count_turn();
  std::uint32_t contents_offset(std::uint32_t frames_end, std::uint64_t file_bytes) const;
  std::uint64_t next_save() const;
  void say_cut(std::uint64_t id, std::uint64_t after, const SequenceSet& numbers);
  void make_way(Log& log, const Record& record, std::size_t bytes);

  Journal& journal_;
  Ledger& ledger_;
  DiskRequests& disk_;
  std::deque<Full> full_;
  std::string writing_;
  DiskTicket ticket_;  // 0: nothing is being written
  std::uint64_t erasures_ = 0;
  std::uint64_t unsaid_erasures_ = 0;
  bool has_turned_ = false;
  std::uint64_t bytes_until_turn_ = 0;
};

}  // namespace rubus
