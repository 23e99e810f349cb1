// Counter streams: a message with Nats-Incr is stored with the new total as its payload.
//
// CounterTable caches the last message of each subject, so that an increment needs no disk read.
// See engine/decisions/0036-counters-and-schedules.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "engine/base/packed.h"
#include "engine/base/sorted.h"
#include "engine/stream/api_error.h"
#include "engine/stream/index/table_blocks.h"
#include "engine/stream/message_table.h"
#include "engine/stream/message_view.h"
#include "engine/stream/publish_headers.h"

namespace rubus {

struct Counter {
  static Counter of(const MessageView& message);
  // In the table, with the two copies of a checkpoint.
  std::uint64_t memory_bytes() const { return 112 + 3 * (value.size() + sources.size()); }

  std::string value = "0";  // empty: the message is unreadable
  std::string sources;      // Nats-Counter-Sources: the last value of each sourced counter
};

// Adds the message to `counter` and rewrites it as it is to be stored, with its body in `buffer`.
// A sourced message adds the difference from the last value of its origin.
std::optional<ApiError> add_to_counter(Counter& counter, MessageView& message, bool is_sourced,
                                       std::string& buffer);

class CounterTable {
 public:
  explicit CounterTable(TableBlocks& blocks) : blocks_(&blocks) {}

  Counter current(const MessageTable& messages, std::string_view subject) const;
  // Messages that became the last of their subject by a deletion. The leader reads them from the
  // store and calls load() before it accepts another increment.
  const SortedSet<std::uint64_t>& unloaded() const { return unloaded_; }
  void load(std::uint64_t sequence, Counter counter);

  // Both are called before `messages` changes.
  void before_store(const MessageTable& messages, const MessageView& message);
  void before_remove(const MessageTable& messages, std::uint64_t sequence);

  void clear(Disposal* disposal) {
    Disposal::clear(disposal, counters_, std::exchange(bytes_, 0));
    Disposal::clear(disposal, unloaded_, memory_bytes());
  }
  std::uint64_t memory_bytes() const { return bytes_ + unloaded_.size() * 16; }
  // Of the sequences in [first, end).
  void write(PackWriter& writer, std::uint64_t first, std::uint64_t end) const;
  void read(PackReader& reader);

 private:
  void put(std::uint64_t sequence, Counter counter);
  bool erase(std::uint64_t sequence);

  TableBlocks* blocks_;
  SortedMap<std::uint64_t, Counter> counters_;  // by sequence
  SortedSet<std::uint64_t> unloaded_;
  std::uint64_t bytes_ = 0;
};

}  // namespace rubus
