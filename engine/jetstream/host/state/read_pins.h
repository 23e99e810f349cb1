// ReadPins: keeps the payloads that open get requests have selected in the store, so that a request
// answers with the stream as it was when it selected them. Local to one server. See ADR 102.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/sequence_set.h"
#include "engine/base/sorted.h"

namespace rubus {

// For a search that spans several steps, and must stay exact while messages are removed. Sequence 0
// stands for all messages.
using RemovalObserver = std::function<void(std::uint64_t sequence, std::string_view subject)>;

class ReadPins {
 public:
  using Drop = std::function<void(std::uint64_t first, std::uint64_t last)>;

  // `drop` frees payloads that were withheld, once no request needs them.
  explicit ReadPins(Drop drop) : drop_(std::move(drop)) {}

  bool empty() const { return singles_.empty() && sets_.empty(); }
  // Removed from the stream, but not yet dropped from the store.
  const SequenceSet& withheld() const { return withheld_; }
  void on_removed(std::uint64_t sequence, std::string_view subject) const {
    for (const RemovalObserver* const observer : observers_) {
      (*observer)(sequence, subject);
    }
  }
  // Calls `drop` for the parts of the range that are not pinned, and withholds the others.
  void filter(std::uint64_t first, std::uint64_t last, const Drop& drop);

 private:
  friend class ReadPin;

  void attach(const SequenceSet& sequences);
  void detach(const SequenceSet& sequences);
  void release(const SequenceSet& sequences);

  const Drop drop_;
  SortedMap<std::uint64_t, std::uint32_t> singles_;  // the number of requests for each sequence
  std::vector<const SequenceSet*> sets_;             // of requests for several messages
  std::vector<const RemovalObserver*> observers_;
  SequenceSet withheld_;
};

// What one request or watcher has registered in ReadPins. It may outlive the stream.
class ReadPin {
 public:
  explicit ReadPin(std::weak_ptr<ReadPins> pins) : pins_(std::move(pins)) {}
  ~ReadPin() { reset(); }
  ReadPin(const ReadPin&) = delete;
  ReadPin& operator=(const ReadPin&) = delete;

  const SequenceSet& sequences() const { return sequences_; }
  // Each replaces what was registered before.
  void observe(RemovalObserver observer);
  void hold(SequenceSet sequences);
  void hold(std::uint64_t sequence);
  void reset();
  // Holds one more.
  void add(std::uint64_t sequence);
  void remove(const SequenceSet& sequences);

 private:
  const std::weak_ptr<ReadPins> pins_;
  RemovalObserver observer_;
  SequenceSet sequences_;
};

}  // namespace rubus
