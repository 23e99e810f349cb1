#include "storage/ledger/ledger.h"

#include <algorithm>
#include <utility>

#include "engine/base/checksum.h"
#include "engine/base/ensure.h"

namespace rubus {

namespace {

// There is room behind the numbers of entries and messages. Other records have limits of their own,
// or names there.
bool is_countable(const Record& record) {
  const bool has_message = brings_messages(record.kind);
  const bool has_index =
      has_message || record.kind == RecordKind::commit || record.kind == RecordKind::cut;
  return (!has_index || record.index < term_mask) && (!has_message || record.sequence < term_mask);
}

// The offset after `last` in the chunk at `base`, or the chunk's end.
std::uint32_t end_within(std::uint64_t base, std::uint64_t last) {
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(last - base + 1, SequenceChunk::size));
}

// Adds the numbers of the range that were not dropped before.
void note_unsaved(Log& log, std::uint64_t first, std::uint64_t last) {
  constexpr std::uint64_t walked_numbers_max = 256;
  for (std::uint64_t next = log.dropped.next_missing(first); next <= last;) {
    const std::uint64_t base = SequenceChunk::base_of(next);
    const std::uint32_t end = end_within(base, last);
    std::uint64_t until = std::min(last + 1, log.dropped.next_present(next));
    if (until + walked_numbers_max >= base + end) {
      log.unsaved.add(next, until - 1);
    } else {
      SequenceChunk fresh = log.dropped.chunk_at(base);
      fresh.invert();
      fresh.assign(0, SequenceChunk::offset_of(next), false);
      fresh.assign(end, SequenceChunk::size, false);
      log.unsaved.add_chunk(base, std::move(fresh));
      until = base + end;
    }
    next = log.dropped.next_missing(until);
  }
}

template <class Tombstones>
auto& scope_of(Tombstones& tombstones, Place place) {
  const auto found = tombstones.find(place);
  ensure(found != tombstones.end(), "the tombstone is known");
  return found->second;
}

}  // namespace

Log* Ledger::find(std::uint64_t log) {
  const auto found = logs_.find(log);
  return found == logs_.end() ? nullptr : &found->second;
}

Log& Ledger::log_with_record(std::uint64_t id, std::uint32_t segment) {
  Log& log = logs_[id];
  log.first_segment = std::min(log.first_segment, segment);
  return log;
}

void Ledger::begin_segment(std::uint32_t segment, std::uint64_t before) {
  contents_ = {};
  contents_.segment = segment;
  contents_.before = before;
}

// ---- entries and messages -----------------------------------------------------------------------

bool Ledger::note_entries(Log& log, const EntryStretch& entries, Place window) {
  const Place place = entries.place;
  const std::uint64_t last_index = entries.last_index();
  if (entries.first_index <= log.last_index ||
      (entries.first_sequence != 0 && entries.first_sequence <= log.last_sequence)) {
    if (!is_starting_ && log.shared == nullptr) {
      return false;
    }
    log.turned_back = place;
  }
  if (entries.first_sequence != 0) {
    log.last_sequence = std::max(log.last_sequence, entries.last_sequence());
    note_run(entries.log, log,
             {entries.first_sequence, entries.last_sequence(), place, entries.bytes, entries.bytes},
             window);
  }
  log.last_index = last_index;
  log.last_segment = place.segment;
  note_span(log, place.segment, last_index, true);
  if (log.shared != nullptr && !is_starting_) {
    log.shared->is_cut = false;
    log.shared->entries.add(entries, window);
  }
  std::vector<Contents::Entries>& noted = contents_.entries;
  if (log.noted_entries >= noted.size() || noted[log.noted_entries].log != entries.log ||
      noted[log.noted_entries].last_index + 1 != entries.first_index) {
    log.noted_entries = noted.size();
    noted.push_back({entries.log, entries.first_index, last_index});
  }
  noted[log.noted_entries].last_index = last_index;
  return true;
}

void Ledger::note_span(Log& log, std::uint32_t segment, std::uint64_t last_index,
                       bool has_entries) {
  if (log.spans.empty() || log.spans.back().segment != segment) {
    segments_.hold(segment);
    log.spans.push_back({segment, last_index, 0});
  }
  log.spans.back().last_index = last_index;
  if (has_entries) {
    log.spans.back().last_entry = last_index;
  }
}

void Ledger::note_run(std::uint64_t id, Log& log, const Stretch& run, Place window) {
  const bool has_gaps = !is_starting_ && run.first != run.last;
  const std::uint64_t live =
      run.last - run.first + 1 - (has_gaps ? log.given_up().count(run.first, run.last) : 0);
  if (log.messages.last() >= run.first) {
    // A compacted message whose original still exists: the compaction was interrupted. It must
    // finish, or the original would outlive an erasure of the copy.
    const auto original =
        is_starting_ && run.held != 0 ? log.messages.holder(run.last) : std::nullopt;
    if (original.has_value() && original->second.place.segment != run.place.segment) {
      segments_.at(original->second.place.segment).must_compact = true;
    }
    const Place end =
        log.messages.remove(run.first, run.last, beyond_all_places,
                            is_starting_ ? SettledDrops() : log.given_up(), segments_);
    // What is found first in a stretch is the message: an older one must not lie in it.
    if (end.segment == run.place.segment) {
      window = std::max(window, end);
      contents_.is_ordered = false;
    }
  }
  if (log.shared != nullptr) {
    window = std::max(window, log.shared->barrier);
  }
  const auto [place, is_new] = log.messages.add(run, live, window, segments_);
  if (is_new) {
    place->noted = static_cast<std::uint32_t>(contents_.messages.size());
    contents_.messages.push_back({id, run});
    count_memory(log);
    return;
  }
  Stretch& noted = contents_.messages[place->noted].run;
  noted.last = run.last;
  noted.bytes = place->bytes;
  noted.own += run.own;
  noted.held = place->held;
}

// Numbers that no message ever had count like those of dropped ones. Until a checkpoint says so,
// too, the segment is needed like one with the next entry.
bool Ledger::note_skipped(const Record& record, Place place) {
  Log& log = log_with_record(record.log, place.segment);
  if (record.index == 0 || record.index > record.sequence || record.sequence >= term_mask) {
    return false;
  }
  log.last_sequence = std::max(log.last_sequence, record.sequence);
  drop(log, record.index, record.sequence);
  note_span(log, place.segment, log.last_index + 1, false);
  return true;
}

void Ledger::drop(Log& log, std::uint64_t first, std::uint64_t last) {
  last = std::min(last, log.last_sequence);
  if (first > last) {
    return;
  }
  if (log.dropped.count_in(first, last) == 0) {
    log.unsaved.add(first, last);
  } else {
    note_unsaved(log, first, last);
  }
  log.dropped.add(first, last);
}

void Ledger::drop(Log& log, std::uint64_t base, SequenceChunk offsets) {
  if (base > log.last_sequence) {
    return;
  }
  offsets.assign(end_within(base, log.last_sequence), SequenceChunk::size, false);
  offsets.remove(log.dropped.chunk_at(base));
  log.unsaved.add_chunk(base, offsets);
  log.dropped.add_chunk(base, std::move(offsets));
}

// ---- other records ------------------------------------------------------------------------------

bool Ledger::note(const Record& record, Place place, Place window) {
  if (!is_countable(record)) {
    return false;
  }
  if (record.kind == RecordKind::entry) {
    return note_entries(log_with_record(record.log, place.segment), {record, place}, window);
  }
  if (record.kind == RecordKind::moved || record.kind == RecordKind::pack) {
    Log& log = log_with_record(record.log, place.segment);
    if (record.index == 0 || record.index > record.sequence) {
      return false;
    }
    log.last_sequence = std::max(log.last_sequence, record.sequence);
    const std::uint32_t bytes = head_bytes + record.size;
    note_run(record.log, log, {record.index, record.sequence, place, bytes, bytes, held_by(record)},
             window);
    return true;
  }
  contents_.others.push_back({record, place.offset});
  switch (record.kind) {
    case RecordKind::part:
    case RecordKind::dropped:
      log_with_record(record.log, place.segment)
          .pending.push_back({record.kind,
                              record.index,
                              record.sequence,
                              {place, record.size, place.segment, record.check}});
      return true;
    case RecordKind::commit:
      return note_commit(record, place);
    case RecordKind::drop_log:
      drop_log(record.log, place);
      return true;
    case RecordKind::skipped:
      return note_skipped(record, place);
    case RecordKind::vote:
      return note_vote(record, place);
    case RecordKind::cut:
      return note_cut(record, place);
    case RecordKind::freed:
      return note_freed(record, place);
    case RecordKind::erase:
      return note_erase(record, place);
    case RecordKind::entry:
    case RecordKind::moved:
    case RecordKind::pack:
    case RecordKind::segment:
    case RecordKind::frame:
    case RecordKind::contents:
    case RecordKind::superblock:
    case RecordKind::padding:
      break;
  }
  return false;
}

bool Ledger::note_commit(const Record& record, Place place) {
  note_name(record.log);
  Log& log = log_with_record(record.log, place.segment);
  if (record.index < log.checkpoint) {  // only where a damaged one was given up
    if (!is_starting_ && log.shared == nullptr) {
      return false;
    }
    log.turned_back = place;
  }
  for (const Log::PendingPart& part : std::exchange(log.pending, {})) {
    if (part.save == record.sequence) {
      take_part(log, part);
    }
  }
  segments_.use(place.segment, 1, head_bytes);
  if (log.commit.segment != 0) {
    segments_.release(log.commit.segment, 1, head_bytes);
  }
  log.commit = place;
  log.parts_sum = record.term;
  if (log.shared != nullptr && !is_starting_ && record.index > log.checkpoint) {
    // A state that came from elsewhere does not follow from the entries before it.
    const bool is_from_elsewhere = log.shared->is_cut && record.index == log.last_index;
    log.shared->entries.forget(is_from_elsewhere ? record.index : log.checkpoint, record.index);
  }
  log.checkpoint = record.index;
  log.last_index = std::max(log.last_index, record.index);
  while (!log.spans.empty() && log.spans.front().last_index <= log.checkpoint) {
    segments_.let_go(log.spans.front().segment);
    log.spans.erase(log.spans.begin());
  }
  count_memory(log);
  return true;
}

void Ledger::take_part(Log& log, const Log::PendingPart& part) {
  const bool is_chunk = part.kind == RecordKind::dropped;
  Log::Parts& parts = is_chunk ? log.dropped_chunks : log.parts;
  PartPlace taken = part.part;
  TombstoneScope versions{taken.place.segment, 0};  // none
  if (const auto before = parts.find(part.key); before != parts.end()) {
    segments_.release(before->second.place.segment, 1, head_bytes + before->second.size);
    versions = {before->second.first_segment, before->second.place.segment};
    if (taken.size == 0) {
      parts.erase(part.key);
    }
  }
  if (taken.size == 0) {
    // forget_chunks() leaves versions of a chunk behind that the ledger no longer knows.
    bury(taken.place, is_chunk ? TombstoneScope() : versions);
    return;
  }
  segments_.use(taken.place.segment, 1, head_bytes + taken.size);
  taken.first_segment = versions.first;
  parts.put(part.key, taken);
}

std::uint64_t Ledger::sum_of(std::uint64_t key, const PartPlace& part) {
  return part.size == 0 ? 0 : hash_of(key) * 3 + part.check;
}

std::uint64_t Ledger::next_sum(const Log& log) {
  SortedMap<std::uint64_t, PartPlace> changed;
  for (const Log::PendingPart& each : log.pending) {
    if (each.kind == RecordKind::part) {
      changed[each.key] = each.part;
    }
  }
  std::uint64_t sum = log.parts_sum;
  for (const auto& [key, part] : changed) {
    const auto before = log.parts.find(key);
    sum += sum_of(key, part) - (before == log.parts.end() ? 0 : sum_of(key, before->second));
  }
  return sum & term_mask;
}

void Ledger::drop_log(std::uint64_t id, Place place) {
  TombstoneScope scope{place.segment, place.segment};
  const auto found = logs_.find(id);
  if (found != logs_.end()) {
    Log& log = found->second;
    scope.first = log.first_segment;
    if (!is_starting_) {
      retire(log, 0, UINT64_MAX);
    }
    log.messages.release_all(segments_);
    for (const Log::Parts* const parts : {&log.parts, &log.dropped_chunks}) {
      for (const auto& [key, part] : *parts) {
        segments_.release(part.place.segment, 1, head_bytes + part.size);
      }
    }
    for (const Log::Span& span : log.spans) {
      segments_.let_go(span.segment);
    }
    if (log.commit.segment != 0) {
      segments_.release(log.commit.segment, 1, head_bytes);
    }
    if (log.shared != nullptr && log.shared->vote_place.segment != 0) {
      segments_.release(log.shared->vote_place.segment, 1, head_bytes);
    }
    log_bytes_ -= log.counted_bytes;
    logs_.erase(found);
  }
  bury(place, scope);
}

void Ledger::forget_tombstone(Place place) {
  segments_.release(place.segment, 1, head_bytes);
  tombstones_.erase(place);
}

void Ledger::bury(Place place, TombstoneScope scope) {
  segments_.use(place.segment, 1, head_bytes);
  tombstones_.try_emplace(tombstones_.end(), place, scope);  // places mostly ascend
}

bool Ledger::hides_older_records(Place tombstone) const {
  const TombstoneScope scope = scope_of(tombstones_, tombstone);
  const auto oldest = segments_.all().lower_bound(scope.first);
  return oldest != segments_.all().end() && oldest->first <= scope.last &&
         oldest->first < tombstone.segment;
}

void Ledger::pass_scope(Place tombstone, Place copy) {
  scope_of(tombstones_, copy) = scope_of(tombstones_, tombstone);
}

void Ledger::pass_scope(Place tombstone, Log& log, std::uint64_t key) {
  PartPlace& part = *log.parts.edit_up_to(key);
  part.first_segment = std::min(part.first_segment, scope_of(tombstones_, tombstone).first);
}

// The segment of the message stays until the bytes are overwritten, that of the word as well. One
// that is gone has taken the message with it.
bool Ledger::note_erase(const Record& record, Place place) {
  const Place at = unpacked(record.index);
  if (at >= place || record.sequence == 0 || record.term < head_bytes ||
      record.term > UINT32_MAX - at.offset) {
    return false;
  }
  if (record.index == 0) {  // see erasure_mark()
    while (!erasures_.empty() && erasures_.begin()->first < unpacked(record.sequence)) {
      forget_erasure(erasures_.begin()->first);
    }
    return true;
  }
  const auto bytes = static_cast<std::uint32_t>(record.term);
  const auto segment = segments_.all().find(at.segment);
  if (segment == segments_.all().end() ||
      (is_starting_ && std::uint64_t{at.offset} + bytes > segment->second.file_bytes)) {
    return true;
  }
  ++segment->second.erasures;
  if (erases_by_compaction_) {
    segment->second.must_compact = true;
  } else {
    segments_.use(at.segment, 1, 0);
  }
  segments_.use(place.segment, 1, head_bytes);
  erasures_.insert_or_assign(place, Erasure{record.log, record.sequence, at, bytes});
  return true;
}

void Ledger::forget_erasure(Place word) {
  const auto found = erasures_.find(word);
  ensure(found != erasures_.end(), "what is forgotten was known");
  const std::uint32_t segment = found->second.place.segment;
  erasures_.erase(found);
  segments_.release(word.segment, 1, head_bytes);
  SegmentUse& use = segments_.at(segment);
  --use.erasures;
  if (!erases_by_compaction_) {
    use.is_stuck = use.is_stuck && use.erasures > 0;  // it may have had a half written body
    segments_.release(segment, 1, 0);
  }
}

bool Ledger::is_being_erased(const Record& message, Place place) const {
  return std::any_of(erasures_.begin(), erasures_.end(), [&](const auto& each) {
    const Erasure& erasure = each.second;
    return erasure.log == message.log && first_message(message) <= erasure.sequence &&
           erasure.sequence <= message.sequence && place >= erasure.place &&
           place < erasure.place + erasure.bytes;
  });
}

// ---- whole segments -----------------------------------------------------------------------------

// Why entries come first: a log may have been opened and dropped in this segment.
bool Ledger::note(const Contents& contents) {
  begin_segment(contents.segment, contents.before);
  contents_.messages.reserve(contents.messages.size());
  contents_.others.reserve(contents.others.size());
  for (const Contents::Entries& each : contents.entries) {
    Log& log = log_with_record(each.log, contents.segment);
    if (each.last_index < each.first_index || each.last_index >= term_mask) {
      return false;
    }
    if (each.first_index <= log.last_index) {
      log.turned_back = {contents.segment, 0};
    }
    note_span(log, contents.segment, each.last_index, true);
    log.last_index = each.last_index;
    log.last_segment = contents.segment;
  }
  for (const auto& [id, run] : contents.messages) {
    Log& log = log_with_record(id, contents.segment);
    if (run.first == 0 || run.last < run.first || run.last >= term_mask) {
      return false;
    }
    log.last_sequence = std::max(log.last_sequence, run.last);
    note_run(id, log, run, run.place);
  }
  for (const Contents::Other& each : contents.others) {
    const Place place = {contents.segment, each.offset};
    if (!note(each.record, place, place)) {
      return false;
    }
  }
  return true;
}

void Ledger::end_start() {
  for (auto& [id, log] : logs_) {
    if (log.shared != nullptr) {
      fill_gaps(log);
    }
    log.messages.end_start(log.given_up(), segments_);
    count_memory(log);
  }
  is_starting_ = false;
  forget_tombstones();
}

// Once for each run, which only counts its messages: a purge by subject leaves a range for each.
void Ledger::settle_drops(Log& log) {
  std::uint64_t retired_until = 0;
  for (std::uint64_t at = log.unsaved.next_present(0); at <= log.unsaved.last();) {
    const auto run = log.messages.find(at);
    if (run == log.messages.runs().end()) {
      break;
    }
    const std::uint64_t first = run->first;
    const std::uint64_t last = run->second.last;
    const std::uint64_t count = log.unsaved.count_in(first, last);
    const bool ends_run = count == run->second.live;
    if (count > 0) {
      log.messages.release(first, first + count - 1, segments_);
    }
    if (ends_run && last >= retired_until) {
      retired_until = log.dropped.next_missing(last + 1);
      retire(log, last + 1, retired_until);
    }
    at = log.unsaved.next_present(last + 1);
  }
  log.unsaved.clear();
  count_memory(log);
}

void Ledger::retire(Log& log, std::uint64_t first, std::uint64_t end) {
  RetiredRuns runs = log.messages.retire(first, end);
  for (const std::string& block : runs.blocks) {
    retired_bytes_ += block.size();
  }
  if (!runs.blocks.empty()) {
    retired_.push_back(std::move(runs));
  }
}

std::size_t Ledger::release_retired() {
  RetiredRuns& runs = retired_.back();
  retired_bytes_ -= runs.blocks.back().size();
  const std::size_t count = runs.release_block(segments_);
  if (runs.blocks.empty()) {
    retired_.pop_back();
  }
  return count;
}

void Ledger::forget_chunks(Log& log, std::uint64_t first, std::uint64_t end) {
  auto chunk = log.dropped_chunks.lower_bound(first);
  while (chunk != log.dropped_chunks.end() && chunk->first < end) {
    segments_.release(chunk->second.place.segment, 1, head_bytes + chunk->second.size);
    log.dropped_chunks.erase(chunk->first);
    chunk = log.dropped_chunks.lower_bound(first);
  }
}

void Ledger::remove_segment(std::uint32_t segment) {
  std::vector<Place> finished;
  const std::uint32_t count = segments_.at(segment).erasures;
  for (auto at = erasures_.lower_bound({segment, 0}); finished.size() < count; ++at) {
    ensure(at != erasures_.end(), "an erase record follows its message");
    if (at->second.place.segment == segment) {
      finished.push_back(at->first);
    }
  }
  for (const Place word : finished) {
    forget_erasure(word);
  }
  segments_.remove(segment);
  forget_tombstones();
}

// Nothing is older than what the oldest segment says.
void Ledger::forget_tombstones() {
  while (!tombstones_.empty() &&
         tombstones_.begin()->first.segment == segments_.all().begin()->first) {
    forget_tombstone(tombstones_.begin()->first);
  }
}

// ---- memory -------------------------------------------------------------------------------------

// Without the fixed size of a log, which the engine charges with its stream.
void Ledger::count_memory(Log& log) {
  constexpr std::uint64_t bytes_per_span = 32;
  const std::uint64_t bytes = log.spans.size() * bytes_per_span + log.parts.memory_bytes() +
                              log.dropped_chunks.memory_bytes() +
                              log.messages.runs().memory_bytes() + log.dropped.memory_bytes() +
                              log.unsaved.memory_bytes() +
                              (log.shared == nullptr ? 0 : log.shared->entries.memory_bytes());
  log_bytes_ += bytes - std::exchange(log.counted_bytes, bytes);
}

std::uint64_t Ledger::memory_bytes() const {
  constexpr std::uint64_t bytes_per_segment = 128;
  constexpr std::uint64_t bytes_per_tombstone = 24;
  return log_bytes_ + retired_bytes_ + segments_.all().size() * bytes_per_segment +
         tombstones_.size() * bytes_per_tombstone + erasures_.size() * bytes_per_erasure +
         contents_.others.capacity() * sizeof(Contents::Other);
}

}  // namespace rubus
