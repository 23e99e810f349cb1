#include "storage/scribe.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "engine/base/ensure.h"

namespace rubus {

void Scribe::open() {
  if (journal_.end().place.offset == 0) {
    ledger_.begin_segment(0, 0);  // the one before has its contents already
  }
}

void Scribe::turn(std::uint32_t segment) {
  Contents& contents = ledger_.contents();
  if (contents.segment != 0) {
    contents.number = journal_.turn().number;
    contents.chain = journal_.turn().chain;
    ledger_.segments().at(contents.segment).chain = contents.chain;
    if (contents.is_ordered) {
      full_.push_back({std::move(contents), journal_.turn().place.offset});
    }
    count_turn();
  }
  ledger_.begin_segment(segment, journal_.turn().chain);
}

// Every turn costs a checkpoint of all logs, so small append-only segments share one.
void Scribe::count_turn() {
  constexpr std::uint32_t small_segments_per_turn = 32;
  const StoreSettings& settings = journal_.settings();
  const std::uint32_t bytes =
      std::max(journal_.turn().place.offset, settings.segment_bytes / small_segments_per_turn);
  if (settings.append_only && bytes < bytes_until_turn_) {
    bytes_until_turn_ -= bytes;
    return;
  }
  has_turned_ = true;
  bytes_until_turn_ = settings.segment_bytes;
}

// The lowest offset for the contents: after all that was written, and in a page of their own.
std::uint32_t Scribe::contents_offset(std::uint32_t frames_end, std::uint64_t file_bytes) const {
  const StoreSettings& settings = journal_.settings();
  if (settings.append_only) {
    return std::max(frames_end, static_cast<std::uint32_t>(file_bytes));
  }
  const std::uint32_t page = std::max<std::uint32_t>(settings.flush_alignment, 1);
  return (frames_end + page - 1) / page * page;
}

std::size_t Scribe::append_entries(Log& log, std::span<const StoreWish> requests,
                                   std::string_view texts) {
  const AppendEntry& first = std::get<AppendEntry>(requests.front());
  Record record = record_of(first);
  // Only a number that is used again, or that follows a gap, needs a record before its entry.
  const bool has_next_number =
      first.sequence == log.last_sequence + 1 && first.sequence > log.dropped.last();
  if (first.sequence > log.last_sequence + 1 ||
      (log.shared != nullptr && first.sequence != 0 && !has_next_number)) {
    make_way(log, record, first.text_size + first.body.size());
  }
  const Place place = journal_.append(record, texts.substr(first.text_at, first.text_size),
                                      first.body.view(), first.is_urgent);
  if (place.segment != ledger_.contents().segment) {
    turn(place.segment);
  }
  EntryStretch stretch(record, place);
  if (has_next_number) {
    journal_.extend(stretch, requests.subspan(1), texts);
  }
  ensure(ledger_.note_entries(log, stretch, journal_.window()),
         "entries and messages are counted upwards");
  const std::uint64_t cuts = log.shared == nullptr ? 0 : log.shared->cuts;
  journal_.note_index({first.log, stretch.last_index(), cuts}, log.frame, log.mark);
  return stretch.count;
}

// Numbers that are left out, and those that were given up and are used again, are said to be so in
// the frame of the message.
void Scribe::make_way(Log& log, const Record& record, std::size_t bytes) {
  Record word;
  word.log = record.log;
  if (record.sequence > log.last_sequence + 1) {
    word.kind = RecordKind::skipped;
    word.index = log.last_sequence + 1;
    word.sequence = record.sequence - 1;
    if (log.shared != nullptr && record.kind == RecordKind::entry) {
      log.shared->entries.skip(word.index);
    }
  } else if (log.is_given_up(record.sequence)) {
    word.kind = RecordKind::freed;
    word.index = record.sequence;
    word.sequence = std::min(log.dropped.next_missing(record.sequence),
                             log.unsaved.next_present(record.sequence)) -
                    1;
  }
  if (word.kind != RecordKind::entry) {
    journal_.keep_together(2 * head_bytes + static_cast<std::uint32_t>(bytes));
    append(word, {});
  }
  if (log.shared != nullptr) {
    Ledger::use_number(log, record.sequence, record.sequence);
  }
}

void Scribe::append_message(Log& log, Record& record, std::string_view body) {
  if (log.shared->loss != nullptr) {
    log.shared->loss->numbers.remove(record.sequence, record.sequence);
  }
  record.kind = RecordKind::moved;
  record.index = record.sequence;
  make_way(log, record, body.size());
  append(record, body);
  log.shared->entries.take_messages(record.sequence, record.sequence);
}

void Scribe::move(std::uint64_t log, std::uint64_t first, std::uint64_t sequence,
                  std::string_view body) {
  Record record;
  record.kind = RecordKind::moved;
  record.term = 1;  // not again: it gets no smaller
  record.log = log;
  record.index = first;
  record.sequence = sequence;
  append(record, body);
}

void Scribe::append_vote(const SaveVote& vote) {
  keep_vote(vote);
  journal_.note_vote({vote.log, vote.term, vote.vote, vote.is_marked});
  journal_.hurry();
}

void Scribe::keep_vote(const SaveVote& vote) {
  Record record;
  record.kind = RecordKind::vote;
  record.term = vote.term;
  record.log = vote.log.value;
  record.index = vote.vote;
  record.sequence = (vote.is_whole ? 1U : 0U) | (vote.is_marked ? 2U : 0U);
  append(record, {});
}

void Scribe::cut(Log& log, std::uint64_t id, std::uint64_t after) {
  const SequenceSet numbers = log.shared->entries.cut(after);
  journal_.keep_together(static_cast<std::uint32_t>((numbers.ranges().size() + 1) * head_bytes));
  say_cut(id, after, numbers);
}

void Scribe::say_cut(std::uint64_t id, std::uint64_t after, const SequenceSet& numbers) {
  Record record;
  record.kind = RecordKind::cut;
  record.log = id;
  record.index = after;
  append(record, {});
  record.kind = RecordKind::freed;
  for (const auto& [first, last] : numbers.ranges()) {
    record.index = first;
    record.sequence = last;
    append(record, {});
  }
}

Place Scribe::append(Record record, std::string_view body) {
  const Place place = journal_.append(record, {}, body, false);
  if (place.segment != ledger_.contents().segment) {
    turn(place.segment);
  }
  ensure(ledger_.note(record, place, journal_.window()), "the store does not contradict itself");
  return place;
}

std::uint64_t Scribe::begin_save(std::size_t bytes) {
  ensure(bytes <= Journal::body_bytes_max, "a checkpoint has a bounded size");
  journal_.keep_together(static_cast<std::uint32_t>(bytes) + head_bytes);
  return next_save();
}

std::uint64_t Scribe::next_save() const { return packed(journal_.end().place); }

void Scribe::commit(std::uint64_t id, std::uint64_t index, std::uint64_t save) {
  const Log* const log = ledger_.find(id);
  Record record;
  record.kind = RecordKind::commit;
  record.term = log == nullptr ? 0 : Ledger::next_sum(*log);
  record.log = id;
  record.index = index;
  record.sequence = save;
  append(record, {});
}

// Before their places are forgotten.
void Scribe::say_erasures(Log& log, std::uint64_t id) {
  unsaid_erasures_ -= log.to_erase.size();
  std::ranges::sort(log.to_erase);  // so that those of one segment share a sync
  for (const std::uint64_t sequence : std::exchange(log.to_erase, {})) {
    const auto run = log.messages.holder(sequence);
    if (!log.dropped.has(sequence) || !run.has_value()) {
      continue;  // its number may be in use again
    }
    Record word;
    word.kind = RecordKind::erase;
    word.term = run->second.bytes;
    word.log = id;
    word.index = packed(run->second.place);
    word.sequence = sequence;
    append(word, {});
    ++erasures_;
  }
}

// Why the vote: once all this is said, the next start finds nothing missing.
void Scribe::begin_repair(Log& log, std::uint64_t id) {
  const std::unique_ptr<SharedLog::Loss> loss = std::move(log.shared->loss);
  const std::size_t records =
      3 + log.parts.size() + log.dropped_chunks.size() + loss->numbers.ranges().size();
  journal_.keep_together(static_cast<std::uint32_t>(records * head_bytes));
  keep_vote(log.shared->vote);
  if (loss->is_state_gone) {
    Record part;
    part.kind = RecordKind::part;
    part.log = id;
    part.sequence = next_save();
    log.parts_sum = 0;  // the commit's sum may include parts that are missing
    for (const auto& [key, place] : log.parts) {
      log.parts_sum += Ledger::sum_of(key, place);
      part.index = key;
      append(part, {});
    }
    // A corrupt chunk that stayed would make every later checkpoint corrupt.
    part.kind = RecordKind::dropped;
    for (const auto& [key, place] : log.dropped_chunks) {
      part.index = key;
      append(part, {});
    }
    log.shared->has_stale_chunks = true;
    commit(id, 0, part.sequence);
  }
  log.shared->entries.cut(loss->proven);
  say_cut(id, loss->proven, loss->numbers);
}

bool Scribe::take_turn() { return std::exchange(has_turned_, false); }

void Scribe::finish_step() {
  if (ticket_.value != 0 || full_.empty() || journal_.has_failed()) {
    return;
  }
  const Full& full = full_.front();
  const std::uint32_t segment = full.contents.segment;
  if (journal_.durable_end() < Place{segment, full.end}) {
    return;
  }
  std::uint64_t file_bytes = ledger_.segments().at(segment).file_bytes;
  // A header of zeros comes first: it tells a scan that the frames end, and that none is damaged.
  writing_.assign(head_bytes, '\0');
  writing_ += full.contents.write(contents_offset(full.end, file_bytes) + head_bytes, file_bytes,
                                  journal_.identity());
  ledger_.segments().add_file(segment, file_bytes);
  ticket_ = disk_.write({DiskFileKind::segment, segment}, file_bytes - writing_.size(), {writing_},
                        journal_.settings().append_only);
  full_.pop_front();
}

// What became of it does not matter: without contents the segment is read at start.
bool Scribe::on(const DiskDone& done) {
  if (done.ticket != ticket_) {
    return false;
  }
  ticket_ = {};
  writing_ = {};
  return true;
}

}  // namespace rubus
