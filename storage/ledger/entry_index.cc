#include "storage/ledger/entry_index.h"

#include <algorithm>
#include <utility>

#include "engine/base/ensure.h"

namespace rubus {

void EntryIndex::add(const EntryStretch& entries, Place window) {
  const Place place = entries.place;
  if (!std::exchange(is_run_over_, false) && !runs_.empty() &&
      runs_.back().last + 1 == entries.first_index && runs_.back().place >= window &&
      runs_.back().place.segment == place.segment) {
    runs_.back().last = entries.last_index();
    runs_.back().bytes = place.offset + entries.bytes - runs_.back().place.offset;
  } else {
    runs_.push_back({entries.first_index, entries.last_index(), place, entries.bytes});
  }
  const std::uint64_t skipped = std::exchange(skipped_from_, 0);
  const std::uint64_t first = entries.first_sequence;
  if (first == 0) {
    return;
  }
  ensure(skipped == 0 || entries.count == 1, "an entry that skips numbers stands alone");
  const std::uint64_t last = entries.last_sequence();
  highest_ = std::max(highest_, last);
  taken_.remove(first, last);
  if (skipped == 0 && !brought_.empty()) {
    Brought& before = brought_.back();
    if (before.last_index + 1 == entries.first_index && before.last + 1 == first &&
        before.last_index - before.first_index == before.last - before.first) {
      before.last_index = entries.last_index();
      before.last = last;
      return;
    }
  }
  brought_.push_back(
      {entries.first_index, entries.last_index(), skipped == 0 ? first : skipped, last});
}

void EntryIndex::take_messages(std::uint64_t first, std::uint64_t last) {
  if (!brought_.empty() && first <= highest_) {
    taken_.add(first, last);
  }
}

SequenceSet EntryIndex::cut(std::uint64_t after) {
  while (!runs_.empty() && runs_.back().first > after) {
    runs_.pop_back();
  }
  if (!runs_.empty()) {
    runs_.back().last = std::min(runs_.back().last, after);
  }
  end_run();
  skipped_from_ = 0;
  SequenceSet numbers;
  while (!brought_.empty() && brought_.back().last_index > after) {
    Brought& last = brought_.back();
    if (last.first_index > after) {
      numbers.add(last.first, last.last);
      brought_.pop_back();
      continue;
    }
    const std::uint64_t kept = last.first + (after - last.first_index);
    numbers.add(kept + 1, last.last);
    last.last_index = after;
    last.last = kept;
  }
  for (const auto& [first, last] : taken_.ranges()) {
    numbers.remove(first, last);
  }
  return numbers;
}

void EntryIndex::forget(std::uint64_t entries, std::uint64_t checkpoint) {
  while (!runs_.empty() && runs_.front().last <= entries) {
    runs_.pop_front();
  }
  while (!brought_.empty() && brought_.front().last_index <= checkpoint) {
    brought_.pop_front();
  }
  if (brought_.empty()) {
    highest_ = 0;
    taken_.clear();
  }
}

EntryIndex::Runs::const_iterator EntryIndex::find(std::uint64_t index) const {
  const auto run =
      std::lower_bound(runs_.begin(), runs_.end(), index,
                       [](const EntryRun& each, std::uint64_t asked) { return each.last < asked; });
  return run == runs_.end() || run->first > index ? runs_.end() : run;
}

}  // namespace rubus
