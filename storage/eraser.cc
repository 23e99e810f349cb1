#include "storage/eraser.h"

#include <algorithm>
#include <utility>

#include "engine/base/ensure.h"
#include "storage/journal/compression.h"
#include "storage/journal/message_pack.h"

namespace rubus {

namespace {

constexpr std::size_t piece_bytes = std::size_t{64} << 10U;
// Of Erasure.entry: it cannot be read or written now. retry() and the next start try again.
constexpr std::uint64_t unreadable = UINT64_MAX;
// Of Erasure.entry: the bytes are overwritten, and wait for a sync.
constexpr std::uint64_t written = unreadable - 1;
constexpr std::size_t unsynced_max = 256;

bool is_in(const RecordWalk& walk, const Run& run) {
  return walk.place() >= run.place && walk.place() < run.place + run.bytes;
}

}  // namespace

void Eraser::prepare_compaction() {
  if (journal_.has_failed() || looked_at_ == journal_.durable_end()) {
    return;
  }
  looked_at_ = journal_.durable_end();
  if (ledger_.erasures().empty()) {
    return;
  }
  for (const auto& [segment, use] : ledger_.segments().all()) {
    needs_checkpoint_ = needs_checkpoint_ || (use.erasures > 0 && use.held > 0);
  }
  const std::uint32_t newest = journal_.end().place.segment;
  const auto found =
      std::find_if(ledger_.erasures().lower_bound({newest, 0}), ledger_.erasures().end(),
                   [newest](const auto& each) { return each.second.place.segment == newest; });
  if (found != ledger_.erasures().end()) {
    journal_.roll();
    word_ = found->first;
    say_again(found->second);  // the new segment needs a first record
  }
}

void Eraser::finish_step() {
  if (is_stopped_) {
    return;
  }
  if (journal_.settings().append_only) {
    prepare_compaction();
    return;
  }
  if (ticket_.value != 0 || journal_.has_failed()) {
    return;
  }
  const Erasure* const next = choose() ? &ledger_.erasures().find(word_)->second : nullptr;
  if (unmarked_ >= unsynced_max || (unmarked_ > 0 && next == nullptr && unsynced_.empty())) {
    mark_finished();
  }
  is_syncing_ = !unsynced_.empty() && (next == nullptr || unsynced_.size() == unsynced_max ||
                                       next->place.segment != unsynced_.front().record.segment);
  if (is_syncing_) {
    writing_to_ = unsynced_.front().record;
    ticket_ = disk_.write({DiskFileKind::segment, writing_to_.segment}, 0, {}, true);
  } else if (next != nullptr) {
    ticket_ =
        disk_.read({DiskFileKind::segment, next->place.segment}, next->place.offset, next->bytes);
  }
}

void Eraser::report(std::vector<StoreEvent>& events) {
  const bool is_full =
      scribe_.unsaid_erasures() + ledger_.erasures().size() >= journal_.settings().erasures_max;
  if (std::exchange(is_full_, is_full) != is_full) {
    events.emplace_back(ErasuresChanged{is_full});
  }
}

void Eraser::finish(Place word) {
  ledger_.forget_erasure(word);
  ++unmarked_;
}

void Eraser::mark_finished() {
  unmarked_ = 0;
  scribe_.append(erasure_mark(ledger_.erasures().empty() ? journal_.durable_end()
                                                         : ledger_.erasures().begin()->first),
                 {});
}

void Eraser::skip(Erasure& erasure) {
  erasure.entry = unreadable;
  has_skipped_ = true;
}

void Eraser::retry() {
  for (auto& [word, erasure] : ledger_.erasures()) {
    if (erasure.entry == unreadable) {
      erasure.entry = 0;  // a checkpoint covered it when it was chosen
    }
  }
  looked_at_ = {};
}

// Only what is durable, and not before a checkpoint stands for the entry.
bool Eraser::choose() {
  if (looked_at_ == journal_.durable_end()) {
    return false;
  }
  for (const auto& [word, erasure] : ledger_.erasures()) {
    if (word >= journal_.durable_end()) {
      break;
    }
    const Log* const log = ledger_.find(erasure.log);
    if (erasure.entry < written && (log == nullptr || erasure.entry <= log->checkpoint)) {
      word_ = word;
      return true;
    }
  }
  looked_at_ = journal_.durable_end();
  if (ledger_.erasures().empty()) {
    overwritten_.clear();
  }
  return false;
}

bool Eraser::on(const DiskDone& done, std::vector<StoreEvent>& events) {
  if (ticket_.value == 0 || done.ticket != ticket_) {
    return false;
  }
  ticket_ = {};
  const Place record = std::exchange(writing_to_, {});
  const bool was_writing = record.segment != 0;
  if (was_writing && is_final_error(done.status)) {
    journal_.fail({DiskFileKind::segment, record.segment}, "cannot be written", done, events);
  }
  if (is_syncing_) {
    on_synced(done.status);
    return true;
  }
  const auto found = ledger_.erasures().find(word_);
  if (found == ledger_.erasures().end()) {
    return true;  // the cleaner has said it again
  }
  if (done.status != DiskStatus::done) {
    skip(found->second);
  } else if (was_writing) {
    found->second.entry = written;
    unsynced_.push_back({word_, record});
  } else {
    look_for_message(done.bytes, found->second);
  }
  return true;
}

void Eraser::on_synced(DiskStatus status) {
  for (const auto& [word, record] : std::exchange(unsynced_, {})) {
    const auto found = ledger_.erasures().find(word);
    if (found == ledger_.erasures().end()) {
      continue;  // compaction has copied its record
    }
    if (status == DiskStatus::done) {
      overwritten_.insert(record);
      finish(word);
    } else {
      skip(found->second);
    }
  }
  looked_at_ = {};
}

void Eraser::look_for_message(Slice bytes, Erasure& erasure) {
  while (repair_.put_right(bytes, erasure.place, journal_.identity())) {
  }
  RecordWalk walk(bytes.view(), erasure.place, journal_.identity());
  while (walk.next()) {
    const Record& record = walk.record();
    if (record.log != erasure.log || !brings_messages(record.kind) ||
        erasure.sequence < first_message(record) || erasure.sequence > record.sequence) {
      continue;
    }
    const Log* const log = ledger_.find(record.log);
    if (record.size == 0 || overwritten_.contains(walk.place())) {
      break;
    }
    if (walk.is_body_erased()) {
      overwrite(walk);
      return;
    }
    if (record.kind == RecordKind::pack && log != nullptr && holds_others(walk, *log)) {
      if (!walk.is_body_whole()) {
        skip(erasure);  // another node may still bring the others
        return;
      }
      keep_others(walk, *log);
    }
    if (record.kind == RecordKind::entry && log != nullptr && record.index > log->checkpoint) {
      erasure.entry = record.index;
    } else if (!erasure.is_confirmed) {
      say_again(erasure);
    } else {
      overwrite(walk);
    }
    return;
  }
  if (walk.is_broken()) {
    skip(erasure);  // behind that it may still lie
  } else {
    finish(word_);
  }
}

// Where an overwriting was interrupted there are none any more.
bool Eraser::holds_others(const RecordWalk& walk, const Log& log) {
  const Record& record = walk.record();
  for (auto run = log.messages.find(record.index);
       run != log.messages.runs().end() && run->first <= record.sequence; ++run) {
    const std::uint64_t first = std::max(run->first, record.index);
    const std::uint64_t last = std::min(run->second.last, record.sequence);
    if (is_in(walk, run->second) && log.given_up().count(first, last) < last - first + 1) {
      return true;
    }
  }
  return false;
}

// The bytes of a pack are overwritten as a whole: what else is wanted of it leaves first.
void Eraser::keep_others(const RecordWalk& walk, const Log& log) {
  const Record& record = walk.record();
  const Slice text = expand(walk.body(), pool_);
  std::uint64_t next = record.index;
  for (PackWalk pack(text.view(), record.index, record.sequence); pack.next();) {
    const auto run = log.messages.holder(pack.sequence());
    if (run.has_value() && is_in(walk, run->second) && !log.is_given_up(pack.sequence())) {
      scribe_.move(record.log, std::max(next, run->first), pack.sequence(), pack.body());
      next = pack.sequence() + 1;
    }
  }
}

void Eraser::say_again(const Erasure& erasure) {
  Record word;
  word.kind = RecordKind::erase;
  word.term = erasure.bytes;
  word.log = erasure.log;
  word.index = packed(erasure.place);
  word.sequence = erasure.sequence;
  const Place place = scribe_.append(word, {});
  const auto said = ledger_.erasures().find(place);
  ensure(said != ledger_.erasures().end(), "the segment of the message is still there");
  said->second.is_confirmed = true;
  finish(word_);
}

void Eraser::overwrite(const RecordWalk& walk) {
  const Record& record = walk.record();
  ensure(walk.place() < word_, "a message lies before the word that ends it");
  bytes_.resize(std::min<std::size_t>(record.size, piece_bytes));
  fill_erased(bytes_.data(), bytes_.size(), record.hash);
  std::vector<std::string_view> pieces;
  for (std::size_t left = record.size; left > 0; left -= pieces.back().size()) {
    pieces.push_back(std::string_view(bytes_).substr(0, left));
  }
  const Place body = walk.place() + head_bytes;
  ticket_ =
      disk_.write({DiskFileKind::segment, body.segment}, body.offset, std::move(pieces), false);
  writing_to_ = walk.place();
}

}  // namespace rubus
