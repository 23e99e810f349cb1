// DeferredMessages: what a consumer has yet to deliver from behind its read position. A message is
// held back while an earlier one of its key is unfinished. A redriven dead letter is a copy that
// belongs to this consumer, because the stream may no longer have the message. See ADRs 95 and 96.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "engine/base/packed.h"
#include "engine/base/sorted.h"

namespace rubus {

class DeferredMessages {
 public:
  // Includes the two copies of a checkpoint.
  static constexpr std::uint64_t held_bytes_each = 24;

  // A consumer that has reached either limit accepts no further copy.
  static constexpr std::size_t copies_max = 1024;
  static constexpr std::uint64_t copy_bytes_max = std::uint64_t{1} << 20U;

  struct Copy {
    std::uint64_t position = 0;  // the stream's last sequence at the redrive
    std::uint64_t number = 0;    // from 1, in the order of the redrives
    std::string bytes;           // for read_message()
  };

  const SortedSet<std::uint64_t>& held() const { return held_; }
  // The sequences of the undelivered copies, by number.
  const SortedMap<std::uint64_t, std::uint64_t>& queued_copies() const { return queued_; }
  const Copy* find_copy(std::uint64_t sequence) const {
    const auto found = copies_.empty() ? copies_.end() : copies_.find(sequence);
    return found == copies_.end() ? nullptr : &found->second;
  }
  // By sequence, delivered or not.
  const SortedMap<std::uint64_t, Copy>& all_copies() const { return copies_; }
  std::size_t copies() const { return copies_.size(); }
  std::uint64_t copy_bytes() const { return copy_bytes_; }
  std::uint64_t undelivered() const { return held_.size() + queued_.size(); }
  // The next for a consumer that keeps no order. Requires undelivered() > 0.
  std::uint64_t first() const { return held_.empty() ? queued_.begin()->second : *held_.begin(); }
  [[gnu::always_inline]] bool contains(std::uint64_t sequence) const {
    return !empty() && (held_.contains(sequence) || copies_.contains(sequence));
  }
  bool empty() const { return held_.empty() && copies_.empty(); }

  void hold(std::uint64_t sequence) { held_.insert(sequence); }
  bool release(std::uint64_t sequence) { return !held_.empty() && held_.erase(sequence) > 0; }
  // Does nothing if the sequence has a copy, or the bytes are not a message.
  void add_copy(std::uint64_t sequence, std::uint64_t position, std::string_view bytes);
  // For a first delivery. False if the message is not deferred.
  bool take(std::uint64_t sequence);
  bool erase_copy(std::uint64_t sequence);
  // Drops the held messages, and the copies that the stream will deliver again. The other copies
  // become undelivered.
  void restart(const std::function<bool(std::uint64_t)>& is_repeated);

  std::uint64_t memory_bytes() const {
    return held_.size() * held_bytes_each + copies_.size() * 128 + 3 * copy_bytes_;
  }
  std::uint64_t checkpoint_bytes() const {
    return held_.size() * 3 + copies_.size() * 24 + copy_bytes_;
  }
  void write(PackWriter& writer) const;
  void read(PackReader& reader);

 private:
  SortedSet<std::uint64_t> held_;
  SortedMap<std::uint64_t, Copy> copies_;  // by their original sequence, until they are finished
  SortedMap<std::uint64_t, std::uint64_t> queued_;
  std::uint64_t last_number_ = 0;
  std::uint64_t copy_bytes_ = 0;
};

}  // namespace rubus
