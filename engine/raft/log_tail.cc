#include "engine/raft/log_tail.h"

#include <algorithm>
#include <utility>

namespace rubus {

std::uint64_t LogTail::term_at(std::uint64_t index) const {
  ensure(index >= base().index && index <= last_, "terms are known from the base to the last");
  std::size_t run = runs_.size() - 1;
  while (runs_[run].index > index) {
    --run;
  }
  return runs_[run].term;
}

LogPosition LogTail::last_at_most(std::uint64_t index, std::uint64_t term) const {
  index = std::min(index, last_);
  for (std::size_t run = runs_.size(); run-- > 1;) {
    if (runs_[run].index <= index) {
      if (runs_[run].term <= term) {
        return {runs_[run].term, index};
      }
      index = runs_[run].index - 1;
    }
  }
  // What is left belongs to the term of the base.
  return base().term <= term && index > base().index ? LogPosition{base().term, index} : base();
}

void LogTail::append(RaftEntry entry) {
  ensure(entry.at.index == last_ + 1, "a log has no gaps");
  ensure(entry.at.term >= last().term, "terms never fall");
  if (entry.at.term > last().term) {
    runs_.push_back(entry.at);
  }
  ++last_;
  bytes_ += entry.size();
  entries_.push_back(std::move(entry));
}

void LogTail::cut(std::uint64_t after) {
  ensure(after >= base().index && after <= last_, "a log is cut where it is");
  while (last_ > after) {
    if (!entries_.empty()) {
      bytes_ -= entries_.back().size();
      entries_.pop_back();
    }
    --last_;
  }
  while (runs_.size() > 1 && runs_.back().index > after) {
    runs_.pop_back();
  }
  durable_ = std::min(durable_, after);
}

void LogTail::restart(LogPosition base) {
  runs_.assign(1, base);
  last_ = base.index;
  durable_ = 0;
  entries_.clear();
  bytes_ = 0;
}

void LogTail::trim(std::uint64_t index, std::uint64_t bytes_max, std::uint64_t pinned_after) {
  constexpr std::uint64_t cached_entry_bytes = 128;
  std::size_t left = entries_.size();
  for (const RaftEntry& entry : entries_) {
    if (entry.at.index > pinned_after ||
        (entry.at.index >= index && bytes_ + left * cached_entry_bytes <= bytes_max)) {
      break;
    }
    bytes_ -= entry.size();
    --left;
  }
  entries_.keep_last(left);
}

void LogTail::forget_until(std::uint64_t index) {
  const LogPosition base = at(index);
  const auto behind = std::find_if(runs_.begin() + 1, runs_.end(),
                                   [index](LogPosition run) { return run.index > index; });
  runs_.erase(runs_.begin() + 1, behind);
  runs_.front() = base;
}

}  // namespace rubus
