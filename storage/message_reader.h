// MessageReader: answers ReadMessages, from the tape at once and else with one read of the disk.
#pragma once

#include <cstdint>
#include <vector>

#include "engine/seam/store.h"
#include "storage/journal/disk_requests.h"
#include "storage/journal/flipped_bit.h"
#include "storage/journal/journal.h"
#include "storage/journal/zero_reads.h"
#include "storage/ledger/ledger.h"
#include "storage/ledger/message_probe.h"

namespace rubus {

class MessageReader {
 public:
  MessageReader(BlockPool& pool, const Journal& journal, DiskRequests& disk)
      : pool_(pool), journal_(journal), disk_(disk), repair_(pool) {}

  // `log` is null if there is none of this name.
  void read(const ReadMessages& wish, const Log* log, std::vector<StoreEvent>& events);
  // Whether it was an answer to the reader.
  bool on(const DiskDone& done, Instant now, Ledger& ledger, std::vector<StoreEvent>& events);

 private:
  struct Fetched {  // from the disk
    Place place;
    std::uint32_t asked;
    Slice bytes;
    bool has_failed = false;
    Instant at = {};
  };
  struct Answer {
    MessagesRead event;
    std::size_t bytes;

    bool has_room_for(std::size_t size, std::uint32_t bytes_max) {
      bytes += size;
      return event.messages.empty() || bytes <= bytes_max;
    }
  };
  struct Waiting {
    ReadMessages wish;
    Fetched fetched;
    std::uint32_t probe_spread;  // when the request arrived
    bool probes = false;         // the range has failed, but its first message may be readable
  };

  void go_on(Waiting& waiting, const Log& log, std::vector<StoreEvent>& events);
  bool probe(Waiting& waiting, const MessageIndex::Runs::const_iterator& run,
             std::vector<StoreEvent>& events);
  void fetch(Waiting& waiting, const Log& log, MessageIndex::Runs::const_iterator run);
  void wait_for(Waiting& waiting, Place place, std::uint32_t bytes);
  bool take(const Slice& bytes, const Run& run, const ReadMessages& wish, const Log& log,
            Answer& answer);
  bool take_pack(const RecordWalk& walk, std::uint64_t first, std::uint64_t last,
                 const ReadMessages& wish, const Log& log, Answer& answer);

  BlockPool& pool_;
  const Journal& journal_;
  DiskRequests& disk_;
  RecordRepair repair_;
  ZeroReads zeros_;
  ProbeSpread probe_spread_;
  SortedMap<std::uint64_t, std::vector<Waiting>> waiting_;  // by ticket
  // The pack that was read last: who reads messages one by one asks for it again.
  Place expanded_at_;  // segment 0: none
  Slice expanded_;
};

}  // namespace rubus
