// What the ledger knows of logs that several nodes share: votes, and what was cut off.
#include <algorithm>
#include <utility>

#include "storage/ledger/ledger.h"

namespace rubus {

SharedLog& Ledger::share(Log& log) {
  if (log.shared == nullptr) {
    log.shared = std::make_unique<SharedLog>();
  }
  return *log.shared;
}

bool Ledger::note_vote(const Record& record, Place place) {
  SharedLog& shared = share(log_with_record(record.log, place.segment));
  segments_.use(place.segment, 1, head_bytes);
  if (shared.vote_place.segment != 0) {
    segments_.release(shared.vote_place.segment, 1, head_bytes);
  }
  shared.vote_place = place;
  shared.vote = {{record.log},
                 record.term,
                 record.index,
                 (record.sequence & 1U) != 0,
                 (record.sequence & 2U) != 0};
  return true;
}

// ---- cuts ---------------------------------------------------------------------------------------

bool Ledger::note_cut(const Record& record, Place place) {
  bury(place);
  Log& log = log_with_record(record.log, place.segment);
  SharedLog& shared = share(log);
  const bool is_new = record.sequence == 0;
  if (is_new) {
    contents_.is_ordered = false;
  } else if (!is_starting_) {
    return true;  // said again
  } else if (record.sequence >= place.segment) {
    return false;
  }
  const Place before = is_new ? place : Place{static_cast<std::uint32_t>(record.sequence), 0};
  for (Log::Span& span : log.spans) {
    if (Place{span.segment, 0} < before) {
      const bool has_words_last = span.last_entry < span.last_index;
      span.last_index = std::min(span.last_index, record.index + (has_words_last ? 1 : 0));
      span.last_entry = std::min(span.last_entry, record.index);
    }
  }
  if (is_new || log.last_segment < before.segment) {
    log.last_index = std::max(log.checkpoint, std::min(log.last_index, record.index));
  }
  if (is_starting_) {
    shared.found_cuts.push_back({before, record.index});
  } else {
    settle_spans(log);
  }
  return true;
}

// Of several that end alike the first has what is left.
void Ledger::settle_spans(Log& log) {
  std::vector<Log::Span> kept;
  std::uint64_t covered = log.checkpoint;
  for (const Log::Span& span : log.spans) {
    const bool has_words_last = span.last_entry < span.last_index;
    if (span.last_index <= log.checkpoint || (!has_words_last && span.last_entry <= covered)) {
      segments_.let_go(span.segment);
      continue;
    }
    covered = std::max(covered, span.last_entry);
    kept.push_back(span);
  }
  log.spans = std::move(kept);
}

bool Ledger::note_freed(const Record& record, Place place) {
  if (record.index == 0 || record.index > record.sequence || record.sequence >= term_mask ||
      record.term >= place.segment) {
    return false;
  }
  bury(place);
  Log& log = log_with_record(record.log, place.segment);
  SharedLog& shared = share(log);
  const bool is_new = record.term == 0;
  if (is_new) {
    contents_.is_ordered = false;
    shared.barrier = place;
  }
  if (is_starting_) {
    shared.found_freed.push_back(
        {is_new ? place : Place{static_cast<std::uint32_t>(record.term), 0}, record.index,
         record.sequence});
  } else if (is_new) {
    free_messages(log, record.index, record.sequence);
  }
  return true;
}

// Numbers below the last message stay without one until they are used again.
void Ledger::free_messages(Log& log, std::uint64_t first, std::uint64_t last) {
  log.shared->has_stale_chunks =
      log.shared->has_stale_chunks || log.given_up().count(first, last) > 0;
  log.messages.remove(first, last, beyond_all_places, log.given_up(), segments_);
  log.dropped.remove(first, last);
  log.unsaved.remove(first, last);
  log.last_sequence = std::max(log.messages.last(), log.dropped.last());
  drop(log, first, last);
}

// ---- start --------------------------------------------------------------------------------------

std::optional<Place> Ledger::settle_survey() {
  for (auto& [id, log] : logs_) {
    if (log.shared != nullptr) {
      settle_spans(log);
      settle_freed(log);
    } else if (log.turned_back.segment != 0) {
      return log.turned_back;
    }
  }
  return std::nullopt;
}

// The sets of dropped messages were not read yet: `dropped` holds only numbers that none had. A
// message that is still known was brought after that.
void Ledger::settle_freed(Log& log) {
  for (const SharedLog::Freed& freed : log.shared->found_freed) {
    log.messages.remove(freed.first, freed.last, freed.before, {}, segments_);
  }
  const SequenceSet skipped = log.dropped;
  for (const auto& [first, last] : skipped.ranges()) {
    for (auto run = log.messages.find(first);
         run != log.messages.runs().end() && run->first <= last; ++run) {
      use_number(log, run->first, run->second.last);
    }
  }
}

void Ledger::use_number(Log& log, std::uint64_t first, std::uint64_t last) {
  log.dropped.remove(first, last);
  log.unsaved.remove(first, last);
}

void Ledger::fill_gaps(Log& log) {
  log.last_sequence = std::max(log.messages.last(), log.dropped.last());
  for (const SharedLog::Freed& freed : log.shared->found_freed) {
    const std::uint64_t last = std::min(freed.last, log.last_sequence);
    for (std::uint64_t next = freed.first; next <= last;) {
      const auto run = log.messages.find(next);
      const bool is_there = run != log.messages.runs().end() && run->first <= next;
      const std::uint64_t end = run == log.messages.runs().end() ? last + 1 : run->first;
      if (!is_there) {
        drop(log, next, std::min(last, end - 1));
      }
      next = is_there ? run->second.last + 1 : end;
    }
  }
  log.shared->found_freed.clear();
  log.shared->found_cuts.clear();
}

}  // namespace rubus
