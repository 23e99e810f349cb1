// ReadAhead: the messages that were read from the store for a consumer's next deliveries.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "engine/consumer/consumer.h"
#include "engine/seam/store.h"

namespace rubus {

class ReadAhead {
 public:
  // The size of a read for `demand` messages: no more than can be delivered, since it holds memory.
  static std::uint32_t read_size(const Stream& stream, const Consumer& consumer,
                                 std::uint64_t demand, bool is_memory_short) {
    constexpr std::uint64_t bytes_min = std::uint64_t{4} << 10U;
    constexpr std::uint64_t bytes_max = std::uint64_t{256} << 10U;
    // A filter may match few of the messages that follow.
    const std::uint64_t count_max = consumer.filter().matches_all() ? 4096 : 64;
    const std::uint64_t average =
        stream.bytes() / std::max<std::uint64_t>(1, stream.messages().messages()) + 64;
    return static_cast<std::uint32_t>(
        std::clamp(average * std::min({demand, count_max, consumer.room()}), bytes_min,
                   is_memory_short ? 4 * bytes_min : bytes_max));
  }

  bool is_reading() const { return is_reading_; }
  // `keeps_last` is for find().
  void begin_read(bool keeps_last) {
    std::vector<StoredMessage> last =
        keeps_last ? std::move(messages_) : std::vector<StoredMessage>();
    clear();
    previous_ = std::move(last);
    is_reading_ = true;
  }
  // A corrupt message is kept without bytes.
  void end_read(MessagesRead& read) {
    is_reading_ = false;
    messages_ = std::move(read.messages);
    next_ = 0;
    if (read.damaged != 0) {
      messages_.push_back({read.damaged, {}});
    }
  }

  // Releases the messages below `sequence`. Null if it has to be read.
  const StoredMessage* advance_to(std::uint64_t sequence) {
    while (next_ < messages_.size() && messages_[next_].sequence < sequence) {
      messages_[next_++].bytes = {};
    }
    const bool is_here = next_ < messages_.size() && messages_[next_].sequence == sequence;
    return is_here ? &messages_[next_] : nullptr;
  }
  // For deliveries in any order: releases nothing, and also looks in the read before the last.
  const StoredMessage* find(std::uint64_t sequence) const {
    for (const std::vector<StoredMessage>* const read : {&messages_, &previous_}) {
      const auto found = std::ranges::lower_bound(*read, sequence, {}, &StoredMessage::sequence);
      if (found != read->end() && found->sequence == sequence) {
        return &*found;
      }
    }
    return nullptr;
  }
  void clear() {
    messages_ = std::vector<StoredMessage>();
    previous_ = std::vector<StoredMessage>();
    next_ = 0;
  }
  std::uint64_t memory_bytes() const {
    return (messages_.size() + previous_.size()) * sizeof(StoredMessage);
  }

 private:
  std::vector<StoredMessage> messages_;  // ascending
  std::vector<StoredMessage> previous_;
  std::size_t next_ = 0;
  bool is_reading_ = false;
};

}  // namespace rubus
