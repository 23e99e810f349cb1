// RecordLoader: reads a set of messages from the state stream. It waits for their commit, and for
// the repair of a corrupt one.
#pragma once

#include <memory>
#include <vector>

#include "engine/jetstream/mqtt/coordinator/state_log.h"

namespace rubus::mqtt_state {

class RecordLoader {
 public:
  static constexpr std::size_t messages_max = 256;
  static constexpr std::uint32_t bytes_max = 128U << 10U;

  // The sequences ascend.
  RecordLoader(StateLog& log, std::vector<std::uint64_t> sequences)
      : log_(log), missing_(std::move(sequences)) {}

  // True once find() has every message that still exists, or a disk withholds one.
  bool poll();
  std::uint64_t withheld() const { return withheld_; }  // 0: none
  Instant wake_at() const;
  // The record is empty for a message that is corrupt on every replica.
  const StoredRecord* find(std::uint64_t sequence) const;

 private:
  struct Results {
    SortedMap<std::uint64_t, StoredRecord> records;
    std::size_t reads = 0;  // in progress
    std::uint64_t damaged = 0;
  };

  void read(std::uint64_t first, std::uint64_t last);

  StateLog& log_;
  std::vector<std::uint64_t> missing_;
  std::shared_ptr<Results> results_ = std::make_shared<Results>();
  Instant retry_at_;
  std::uint64_t withheld_ = 0;
};

}  // namespace rubus::mqtt_state
