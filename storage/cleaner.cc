#include "storage/cleaner.h"

#include <string>
#include <utility>

#include "storage/journal/compression.h"
#include "storage/journal/dropped_chunk.h"
#include "storage/journal/message_pack.h"

namespace rubus {

namespace {

constexpr std::uint64_t work_per_record = 5;
constexpr std::uint64_t work_per_copy = 50;
constexpr std::uint64_t segments_per_work = 8;

}  // namespace

void Cleaner::finish_step(Instant now, const SpacePressure& pressure) {
  const bool is_rewrite_due = policy_.advance(now, scribe_.erasures());
  if (std::exchange(pressure_, pressure) != pressure || is_rewrite_due) {
    look_again();
  }
  work_.renew(journal_.settings().compaction_work);
  wants_step_ = packer_.is_skipping();
  if (wants_step_) {
    packer_.go_on();
    return;
  }
  while (!is_idle_ && !is_reading_ && !packer_.is_busy() && may_append()) {
    if (work_.is_spent()) {
      wants_step_ = true;
      return;
    }
    is_idle_ = segment_ == 0 && !choose();
    if (!is_idle_) {
      go_on();
    }
  }
  wants_step_ = packer_.is_skipping();
}

void Cleaner::retry() {
  for (auto& [segment, use] : ledger_.segments().all()) {
    use.is_stuck = false;
  }
  note_change();
}

// One piece at a time waits in a busy journal; several small files count as one piece.
bool Cleaner::may_append() {
  if (copied_bytes_ >= piece_bytes / 2) {
    copied_bytes_ = 0;
    copied_until_ = journal_.end().place;
  }
  return !journal_.has_failed() && !journal_.is_blocked() &&
         (!journal_.is_busy() || journal_.durable_end() >= copied_until_);
}

bool Cleaner::choose() {
  segment_ = policy_.choose(journal_.durable_end().segment, pressure_);
  if (segment_ != 0) {
    // Without a read in between, one step can choose many times.
    work_.charge(ledger_.segments().all().size() / segments_per_work);
    scan_.set_identity(journal_.identity());
    scan_.go_to({segment_, 0});
    const SegmentUse& use = ledger_.segments().at(segment_);
    is_sparse_ = use.file_bytes >= journal_.settings().segment_bytes / 8 &&
                 use.live_bytes <= use.file_bytes / 32;
    if (is_sparse_) {
      live_scan_.begin(segment_, journal_.identity());
    }
  }
  return segment_ != 0;
}

bool Cleaner::on(const DiskDone& done) {
  if (packer_.on(done)) {
    return true;
  }
  if (live_scan_.on(done)) {
    is_reading_ = false;
    return true;
  }
  if (!is_reading_ || done.ticket != scan_.ticket()) {
    return false;
  }
  is_reading_ = false;
  scan_.on(done);
  return true;
}

void Cleaner::go_on() {
  const bool is_at_end = is_sparse_ ? gather_live() : gather();
  if (!is_at_end && !is_reading_ && !packer_.is_full()) {
    return;  // the work is spent, and closing now would make small packs
  }
  packer_.close(segment_);
  if (!is_at_end || packer_.is_busy()) {
    return;  // until then the segment is needed
  }
  // It may be gone: everything in it was dropped meanwhile.
  const auto found = ledger_.segments().all().find(segment_);
  if (found != ledger_.segments().all().end()) {
    if (std::exchange(is_sparse_, false) && found->second.uses > 0) {
      return;
    }
    found->second.is_stuck = found->second.uses > 0;
    has_skipped_ = has_skipped_ || found->second.is_stuck;
  }
  segment_ = 0;
}

// Until the packer has enough, or more has to be read. True: nothing is left.
bool Cleaner::gather() {
  while (keep_wanted()) {
    const FrameView view = scan_.next();
    is_reading_ = view.state == FrameState::cut;
    if (view.state == FrameState::broken && is_damage_harmless(view)) {
      scan_.go_to(scan_.frame_place() + view.size);
    } else if (view.state != FrameState::whole) {
      return !is_reading_;
    }
    left_ = scan_.frame();
    left_at_ = scan_.frame_place();
  }
  return false;
}

bool Cleaner::gather_live() {
  while (keep_wanted()) {
    LiveScan::Piece piece = live_scan_.next(work_);
    if (piece.bytes.empty()) {
      is_reading_ = live_scan_.is_reading();
      return !is_reading_ && !live_scan_.is_planning();
    }
    left_ = std::move(piece.bytes);
    left_at_ = piece.place;
  }
  return false;
}

// Whether only the bodies of dead messages are corrupt in the frame that was read last.
bool Cleaner::is_damage_harmless(const FrameView& view) {
  if (view.size == 0 || scan_.frame().size() != view.size) {
    return false;
  }
  RecordWalk walk(scan_.frame().view(), scan_.frame_place(), journal_.identity());
  bool has_found_damage = false;
  while (walk.next()) {
    const Record& record = walk.record();
    if (walk.is_body_whole() || walk.is_body_erased()) {
      continue;
    }
    has_found_damage = true;
    const Log* const log = ledger_.find(record.log);
    const bool is_single = record.kind == RecordKind::entry || record.kind == RecordKind::moved;
    if (log != nullptr && (!is_single || is_live(*log, walk, record.sequence))) {
      return false;
    }
  }
  return has_found_damage && !walk.is_broken();
}

bool Cleaner::is_live(const Log& log, const RecordWalk& walk, std::uint64_t sequence) const {
  if (sequence == 0 || log.is_given_up(sequence)) {
    return false;
  }
  const auto run = log.messages.holder(sequence);
  return run.has_value() && run->second.place.segment == segment_ &&
         run->second.place <= walk.place();
}

// Of the frame that was read last, what is left of it. False: some still is.
bool Cleaner::keep_wanted() {
  RecordWalk walk(left_.view(), left_at_, journal_.identity());
  std::size_t done = 0;
  while (!packer_.is_full() && !work_.is_spent()) {
    if (!walk.next()) {
      left_ = {};
      return true;
    }
    keep_record(walk);
    done = walk.body_at() + walk.record().size;
    work_.charge(work_per_record + walk.record().size / 256);
  }
  left_at_ = left_at_ + static_cast<std::uint32_t>(done);
  left_ = left_.part(done, left_.size() - done);
  return false;
}

void Cleaner::keep_record(const RecordWalk& walk) {
  const Record& record = walk.record();
  const bool is_part = record.kind == RecordKind::part || record.kind == RecordKind::dropped;
  if (record.kind == RecordKind::drop_log || record.kind == RecordKind::cut ||
      record.kind == RecordKind::freed || (is_part && record.size == 0)) {
    keep_tombstone(walk);
    return;
  }
  if (record.kind == RecordKind::erase) {
    if (ledger_.erasures().contains(walk.place())) {
      scribe_.append(record, {});
      ledger_.forget_erasure(walk.place());
    }
    return;
  }
  Log* const log = ledger_.find(record.log);
  if (log == nullptr) {
    return;
  }
  if (record.kind == RecordKind::entry || record.kind == RecordKind::moved) {
    if (!walk.is_body_erased()) {
      keep_message(*log, walk, record.sequence, walk.body());
    }
  } else if (record.kind == RecordKind::pack) {
    keep_pack(*log, walk);
  } else if (is_part) {
    keep_part(*log, walk);
  } else if (record.kind == RecordKind::commit && log->commit == walk.place()) {
    scribe_.commit(record.log, log->checkpoint, 0);
  } else if (record.kind == RecordKind::vote && log->shared->vote_place == walk.place()) {
    scribe_.keep_vote(log->shared->vote);
  }
}

void Cleaner::keep_pack(const Log& log, const RecordWalk& walk) {
  const Slice text = expand(walk.body(), pool_);
  for (PackWalk pack(text.view(), walk.record().index, walk.record().sequence); pack.next();) {
    keep_message(log, walk, pack.sequence(), pack.body());
  }
}

void Cleaner::keep_message(const Log& log, const RecordWalk& walk, std::uint64_t sequence,
                           std::string_view body) {
  work_.charge(work_per_record);
  if (is_live(log, walk, sequence)) {
    work_.charge(work_per_copy);
    copied_bytes_ += head_bytes + body.size();
    packer_.add(walk.record().log, sequence, body);
  }
}

void Cleaner::keep_part(Log& log, const RecordWalk& walk) {
  const Record& record = walk.record();
  const Log::Parts& parts = record.kind == RecordKind::part ? log.parts : log.dropped_chunks;
  work_.charge(work_per_part_lookup);
  const auto part = parts.find(record.index);
  if (part == parts.end() || part->second.place != walk.place()) {
    return;
  }
  if (record.kind == RecordKind::part || log.shared == nullptr) {
    save_again(log, record, walk.body());
    return;
  }
  work_.charge(walk.body().size());
  const std::string still = still_dropped(walk.body(), record.index, log.dropped, log.unsaved);
  if (still.empty()) {
    ledger_.forget_chunks(log, record.index, record.index + 1);
  } else {
    save_again(log, record, still);
  }
}

Place Cleaner::save_again(const Log& log, Record part, std::string_view body) {
  copied_bytes_ += head_bytes + body.size();
  work_.charge(2 * work_per_saved_part);
  part.sequence = scribe_.begin_save(head_bytes + body.size());
  const Place place = scribe_.append(part, body);
  scribe_.commit(part.log, log.checkpoint, part.sequence);
  return place;
}

// With what it speaks of, which is not what comes before it now.
void Cleaner::say_again(Record word) {
  std::uint64_t& before = word.kind == RecordKind::cut ? word.sequence : word.term;
  before = before == 0 ? segment_ : before;
  scribe_.append(word, {});
}

void Cleaner::keep_tombstone(const RecordWalk& walk) {
  const Record& record = walk.record();
  if (!ledger_.tombstones().contains(walk.place())) {
    return;
  }
  work_.charge(work_per_part_lookup);
  Log* const log = ledger_.find(record.log);
  if (record.kind == RecordKind::cut || record.kind == RecordKind::freed) {
    if (log != nullptr) {
      say_again(record);
    }
  } else if (record.kind == RecordKind::drop_log) {
    if (ledger_.hides_older_records(walk.place())) {
      ledger_.pass_scope(walk.place(), scribe_.append(record, {}));
    }
  } else if (log != nullptr && ledger_.hides_older_records(walk.place())) {
    keep_part_tombstone(*log, walk);
  }
  ledger_.forget_tombstone(walk.place());
}

void Cleaner::keep_part_tombstone(Log& log, const RecordWalk& walk) {
  const Record& record = walk.record();
  const bool is_part = record.kind == RecordKind::part;
  if (!(is_part ? log.parts : log.dropped_chunks).contains(record.index)) {
    ledger_.pass_scope(walk.place(), save_again(log, record, {}));
  } else if (is_part) {
    ledger_.pass_scope(walk.place(), log, record.index);
  }
}

}  // namespace rubus
