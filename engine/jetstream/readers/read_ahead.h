// ReadAhead: the messages that were read from the store for a consumer's next deliveries.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "engine/jetstream/context/jetstream_context.h"
#include "engine/stream/stream.h"

namespace rubus {

class ReadAhead {
 public:
  ReadAhead(JetStreamContext& context, std::function<void()> on_read)
      : context_(context), on_read_(std::move(on_read)) {}
  ~ReadAhead() { context_.cancel_read(ticket_); }

  bool is_reading() const { return ticket_ != ReadTicket(); }
  // True if the last read began at this sequence, and the store no longer had the message.
  bool has_missed(std::uint64_t sequence) const { return sequence == missed_; }
  // Reads no more than `demand` messages can take, since it holds memory. `keeps_last` is for
  // find().
  void read(LogId log, const Stream& stream, std::uint64_t first, std::uint64_t last,
            std::uint64_t demand, bool keeps_last) {
    constexpr std::uint64_t bytes_min = std::uint64_t{4} << 10U;
    constexpr std::uint64_t bytes_max = std::uint64_t{256} << 10U;
    const std::uint64_t average =
        stream.bytes() / std::max<std::uint64_t>(1, stream.messages().messages()) + 64;
    const auto bytes = static_cast<std::uint32_t>(std::clamp(
        average * demand, bytes_min, context_.step.memory.is_loaded() ? 4 * bytes_min : bytes_max));
    std::vector<StoredMessage> kept = std::exchange(messages_, {});
    previous_ = keeps_last ? std::move(kept) : std::vector<StoredMessage>();
    const auto then = [this, first](MessagesRead& result) {
      ticket_ = {};
      messages_ = std::move(result.messages);
      next_ = 0;
      if (result.damaged != 0) {
        messages_.push_back({result.damaged, {}});  // a corrupt message is kept without bytes
      }
      missed_ = find(first) == nullptr ? first : 0;
      on_read_();
    };
    ticket_ = context_.read(log, first, last, bytes, then, stream.messages().size_bound(first));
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
      const std::uint64_t offset = read->empty() ? 0 : sequence - read->front().sequence;
      if (offset < read->size() && (*read)[offset].sequence == sequence) {  // there is no gap
        return &(*read)[offset];
      }
      const auto found = std::ranges::lower_bound(*read, sequence, {}, &StoredMessage::sequence);
      if (found != read->end() && found->sequence == sequence) {
        return &*found;
      }
    }
    return nullptr;
  }
  // The first sequence from this one on that the last read has brought, or the largest number.
  std::uint64_t first_from(std::uint64_t sequence) const {
    const auto found = std::ranges::lower_bound(messages_, sequence, {}, &StoredMessage::sequence);
    return found == messages_.end() ? UINT64_MAX : found->sequence;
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
  JetStreamContext& context_;
  const std::function<void()> on_read_;
  ReadTicket ticket_;                    // of the read in progress
  std::vector<StoredMessage> messages_;  // ascending
  std::vector<StoredMessage> previous_;
  std::size_t next_ = 0;
  std::uint64_t missed_ = 0;
};

}  // namespace rubus
