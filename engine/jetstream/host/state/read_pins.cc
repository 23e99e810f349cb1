#include "engine/jetstream/host/state/read_pins.h"

#include <algorithm>

#include "engine/base/ensure.h"

namespace rubus {

void ReadPins::filter(std::uint64_t first, std::uint64_t last, const Drop& drop) {
  while (first <= last) {
    // The next pinned range is [pinned, end).
    const auto single = singles_.lower_bound(first);
    std::uint64_t pinned = single == singles_.end() ? last + 1 : std::min(single->first, last + 1);
    std::uint64_t end = pinned + 1;
    for (const SequenceSet* const set : sets_) {
      if (const std::uint64_t next = set->next_present(first); next < pinned) {
        pinned = next;
        end = set->next_missing(next);
      }
    }
    if (first < pinned) {
      drop(first, pinned - 1);
    }
    if (pinned <= last) {
      withheld_.add(pinned, std::min(end - 1, last));
    }
    first = end;
  }
}

void ReadPins::attach(const SequenceSet& sequences) {
  if (sequences.count() == 1) {
    ++singles_[sequences.last()];
  } else if (!sequences.empty()) {
    sets_.push_back(&sequences);
  }
}

void ReadPins::detach(const SequenceSet& sequences) {
  if (sequences.count() > 1) {
    std::erase(sets_, &sequences);
  } else if (!sequences.empty() && --singles_[sequences.last()] == 0) {
    singles_.erase(sequences.last());
  }
}

void ReadPins::release(const SequenceSet& sequences) {
  for (const auto& [first, last] : sequences.ranges()) {
    for (std::uint64_t at = withheld_.next_present(first); at <= last;) {
      const std::uint64_t until = std::min(withheld_.next_missing(at) - 1, last);
      withheld_.remove(at, until);
      filter(at, until, drop_);  // another request may have pinned them too
      at = withheld_.next_present(until + 1);
    }
  }
}

void ReadPin::observe(RemovalObserver observer) {
  reset();
  observer_ = std::move(observer);
  pins_.lock()->observers_.push_back(&observer_);
}

void ReadPin::hold(SequenceSet sequences) {
  reset();
  const std::shared_ptr<ReadPins> pins = pins_.lock();
  ensure(pins != nullptr, "messages are selected from a stream that exists");
  sequences_ = std::move(sequences);
  pins->attach(sequences_);
}

void ReadPin::hold(std::uint64_t sequence) {
  SequenceSet one;
  one.add(sequence, sequence);
  hold(std::move(one));
}

void ReadPin::add(std::uint64_t sequence) {
  if (sequences_.empty()) {
    return hold(sequence);
  }
  ensure(!sequences_.has(sequence), "a message is pinned once");
  if (sequences_.count() == 1) {
    const std::shared_ptr<ReadPins> pins = pins_.lock();
    pins->detach(sequences_);
    pins->sets_.push_back(&sequences_);
  }
  sequences_.add(sequence, sequence);
}

void ReadPin::remove(const SequenceSet& sequences) {
  const std::shared_ptr<ReadPins> pins = pins_.lock();
  pins->detach(sequences_);
  for (const auto& [first, last] : sequences.ranges()) {
    sequences_.remove(first, last);
  }
  pins->attach(sequences_);
  pins->release(sequences);
}

void ReadPin::reset() {
  if (const std::shared_ptr<ReadPins> pins = pins_.lock()) {
    if (observer_ != nullptr) {
      std::erase(pins->observers_, &observer_);
    }
    pins->detach(sequences_);
    if (!pins->withheld_.empty()) {
      pins->release(sequences_);
    }
  }
  observer_ = nullptr;
  sequences_.clear();
}

}  // namespace rubus
