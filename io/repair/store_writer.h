// StoreWriter: lets an offline command write a store.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "io/repair/journal_salvage.h"
#include "storage/journal/trouble.h"
#include "storage/store.h"

namespace rubus::io {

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

  // In one flush: a crash leaves all of them or none.
  void submit_atomically(const std::vector<StoreWish>& requests) {
    if (is_writing()) {
      requests_.list = requests;
      store_.perform_atomically(requests_, events_);
      requests_.clear();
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
      for (const StoreEvent& event : std::exchange(events_, {})) {
        if (const auto* const failed = std::get_if<StoreFailed>(&event)) {
          error_ = failed->text;
        }
      }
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

}  // namespace rubus::io
