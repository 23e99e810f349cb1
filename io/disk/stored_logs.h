// StoredLogs: what a folder of the store holds, found as at a start, with nothing written there.
//
// The server's recovery reads it, which skips the messages of sealed segments. What it would write
// (zeros over a flush that a crash tore, bits that it puts right) is left out.
#pragma once

#include <cstdint>
#include <functional>
#include <string>

#include "io/disk/disk_files.h"
#include "storage/journal/disk_requests.h"
#include "storage/journal/flipped_bit.h"
#include "storage/journal/store_settings.h"
#include "storage/ledger/ledger.h"
#include "storage/start/recovery.h"

namespace rubus::io {

class StoredLogs {
 public:
  explicit StoredLogs(const std::string& folder, const StoreSettings& settings = {});
  // Reads through `disk` instead of a folder; see DiskFiles::perform().
  using Disk = std::function<DiskDone(const DiskOp&, Slice)>;
  explicit StoredLogs(Disk disk, const StoreSettings& settings = {});

  // Reads everything. `hear` is told what the engine would be told.
  void open(const std::function<void(const StoreEvent&)>& hear);
  // Afterwards:
  bool is_open() const { return recovery_.is_done(); }
  std::uint64_t identity() const { return recovery_.survey().identity(); }
  std::string damage() const { return recovery_.damage(); }
  const Holes& holes() const { return recovery_.holes(); }
  std::vector<LostLog> take_lost() { return recovery_.take_lost(); }
  const DiskListing& listing() const { return listing_; }
  std::uint64_t torn_bytes() const { return torn_bytes_; }  // of a flush nobody was promised
  const Log* find(std::uint64_t log) { return ledger_.find(log); }
  // What can be read of the first messages from `next` on, which moves on behind them. None: there
  // are no more.
  using Messages = SortedMap<std::uint64_t, Slice>;
  Messages read(LogId log, std::uint64_t& next);
  // Reads every message of the log. Names the first corrupt one and its place; empty: none is.
  std::string find_corrupt_message(LogId log);

 private:
  DiskDone perform(const DiskOp& op);
  Slice read_run(const Run& run);
  void take(const Slice& records, const MessageIndex::Runs::value_type& run, LogId log,
            Messages& messages);

  BlockPool blocks_;
  Disk disk_;
  const StoreSettings settings_;
  DiskRequests requests_;
  Ledger ledger_;
  Recovery recovery_;
  RecordRepair repair_;
  DiskListing listing_;
  std::uint64_t torn_bytes_ = 0;
};

}  // namespace rubus::io
