#include "io/repair/store_repair.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "io/repair/stream_salvage.h"
#include "storage/journal/trouble.h"
#include "storage/store.h"

namespace rubus::io {

namespace {

// Drives a Store on a blocking disk. Without a disk, or after an error, it does nothing.
class StoreWriter {
 public:
  StoreWriter(BlockPool& blocks, const StoreSettings& settings, const BlockingDisk& disk)
      : store_(blocks, settings), disk_(disk) {
    store_.start(operations_);
    flush();
  }

  const std::string& error() const { return error_; }

  void submit(StoreWish request, std::size_t bytes) {
    constexpr std::size_t batch_bytes = std::size_t{2} << 20U;
    if (!is_writing()) {
      return;
    }
    requests_.list.push_back(std::move(request));
    store_.perform(requests_, events_);
    requests_.clear();
    buffered_ += head_bytes + bytes;
    if (buffered_ >= batch_bytes) {
      flush();
    }
  }

  // Lets enough time pass for the lazy flush and the superblock.
  void finish() {
    for (int round = 0; round < 3; ++round) {
      now_ = now_ + seconds(2);
      flush();
    }
    if (is_writing() && store_.has_unwritten()) {
      error_ = "the journal could not be flushed";
    }
  }

 private:
  bool is_writing() const { return disk_ != nullptr && error_.empty(); }

  void flush() {
    buffered_ = 0;
    while (is_writing()) {
      store_.begin_step(now_);
      store_.finish_step(now_, operations_);
      if (operations_.empty()) {
        return;
      }
      for (const DiskOp& op : std::exchange(operations_, {})) {
        const DiskDone done = disk_(op);
        if (done.status != DiskStatus::done && op.action != DiskAction::measure &&
            op.action != DiskAction::remove) {
          error_ = name_of(op.file) + " cannot be written" + reason_of(done);
          return;
        }
        store_.on(done, events_);
      }
      events_.clear();
    }
  }

  Store store_;
  const BlockingDisk& disk_;
  Instant now_;
  std::vector<DiskOp> operations_;
  std::vector<StoreEvent> events_;
  StoreWishes requests_;
  std::size_t buffered_ = 0;
  std::string error_;
};

std::string first_known_account(BlockPool& blocks, JournalSalvage& journal) {
  for (const auto& [id, log] : journal.logs()) {
    if (const auto identity = StreamSalvage(blocks, journal, log).find_identity()) {
      return identity->account;
    }
  }
  return std::string(global_account_name);
}

}  // namespace

StoreRepair repair_store(BlockPool& blocks, JournalSalvage& journal, const BlockingDisk& target,
                         std::uint64_t identity) {
  constexpr std::uint64_t segment_bytes_min = std::uint64_t{64} << 10U;
  StoreSettings settings;
  settings.identity = identity;
  settings.append_only = true;  // safe on every file system, and a server opens it in either mode
  settings.segment_bytes = static_cast<std::uint32_t>(std::clamp<std::uint64_t>(
      journal.largest_segment(), segment_bytes_min, settings.segment_bytes));
  StoreWriter writer(blocks, settings, target);
  const std::string default_account = first_known_account(blocks, journal);
  StoreRepair repair;
  for (const auto& each : journal.logs()) {
    const LogId log{each.first};
    StreamSalvage stream(blocks, journal, each.second);
    if (!stream.rebuild(default_account)) {
      continue;
    }
    writer.submit(OpenLog{log, false}, 0);
    std::uint64_t index = 0;
    SaveCheckpoint checkpoint = stream.finish([&](const StoredEntry& message) {
      writer.submit(AppendEntry{log, ++index, 1, message.sequence, 0, 0, message.bytes, true},
                    message.bytes.size());
    });
    checkpoint.log = log;
    checkpoint.index = std::max<std::uint64_t>(index, 1);
    writer.submit(std::move(checkpoint), 0);
    repair.streams.push_back(stream.report());
  }
  writer.finish();
  repair.error = writer.error();
  return repair;
}

}  // namespace rubus::io
