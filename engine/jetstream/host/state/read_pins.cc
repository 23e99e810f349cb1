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
  if (sequences_.count() == 1) {
    ++pins->singles_[sequences_.last()];
  } else if (!sequences_.empty()) {
    pins->sets_.push_back(&sequences_);
  }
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
    if (--pins->singles_[sequences_.last()] == 0) {
      pins->singles_.erase(sequences_.last());
    }
    pins->sets_.push_back(&sequences_);
  }
  sequences_.add(sequence, sequence);
}

void ReadPin::reset() {
  if (const std::shared_ptr<ReadPins> pins = pins_.lock()) {
    if (observer_ != nullptr) {
      std::erase(pins->observers_, &observer_);
    }
    if (sequences_.count() > 1) {
      std::erase(pins->sets_, &sequences_);
    } else if (!sequences_.empty() && --pins->singles_[sequences_.last()] == 0) {
      pins->singles_.erase(sequences_.last());
    }
    if (!pins->withheld_.empty()) {
      pins->release(sequences_);
    }
  }
  observer_ = nullptr;
  sequences_.clear();
}

}  // namespace rubus
