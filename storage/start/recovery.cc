#include "storage/start/recovery.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "storage/journal/flipped_bit.h"
#include "storage/journal/trouble.h"
#include "storage/ledger/deferrable_parts.h"
#include "storage/start/append_only_tail.h"
#include "storage/start/load_dropped_chunk.h"

namespace rubus {

namespace {

constexpr std::uint32_t load_bytes = std::uint32_t{256} << 10U;
constexpr std::uint32_t skipped_bytes_max = std::uint32_t{64} << 10U;  // between two parts
constexpr std::uint64_t superblock_bytes = std::uint64_t{1} << 20U;    // at most
constexpr std::size_t told_at_once = 1024;  // more would be moved about while they grow

constexpr DiskFile segment_file(std::uint32_t number) { return {DiskFileKind::segment, number}; }

}  // namespace

void Recovery::on(const DiskDone& done, std::vector<StoreEvent>& events) {
  if (disk_.keeps_early(done)) {
    return;
  }
  take(done, events);
  while (const std::optional<DiskDone> due = disk_.take_due()) {
    take(*due, events);
  }
  if (state_ == State::done) {
    disk_.forget_early();
  }
}

void Recovery::take(const DiskDone& done, std::vector<StoreEvent>& events) {
  if (state_ != State::surveying && state_ != State::failed && done.status != DiskStatus::done) {
    fail("the store cannot be read" + reason_of(done), events);
  }
  switch (state_) {
    case State::listing:
      on_listing(done, events);
      break;
    case State::superblocks:
      on_superblock(done, events);
      break;
    case State::surveying:
      survey_.on(done);
      end_survey(events);
      break;
    case State::loading:
      load(done, events);
      break;
    case State::proving:
    case State::telling:
      scan_.on(done);
      tell(events);
      break;
    case State::repairing:
      state_ = --repairing_ == 0 ? State::done : State::repairing;
      break;
    case State::done:
    case State::failed:
      break;
  }
  if (state_ != State::failed && holes_.must_wait()) {
    fail({}, events);
  }
}

void Recovery::fail(const std::string& text, std::vector<StoreEvent>& events, StoreFault fault) {
  state_ = State::failed;
  const std::string cause = damage().empty() ? "" : damage() + ". As a result, ";
  events.push_back(StoreFailed{holes_.must_wait() ? holes_.description() : cause + text, fault});
}

// ---- what there is ------------------------------------------------------------------------------

void Recovery::on_listing(const DiskDone& done, std::vector<StoreEvent>& events) {
  for (const DiskListing::File& each : done.report->listing.files) {
    if (each.file.kind == DiskFileKind::segment && each.file.number > 0) {
      segments_.push_back(each);
      ledger_.segments().add_file(each.file.number, each.size);
    } else if (each.file.kind == DiskFileKind::superblock && each.file.number < 2) {
      has_superblock_[each.file.number] = true;
      disk_.read(each.file, 0, superblock_bytes);
      ++superblocks_asked_;
    }
  }
  state_ = State::superblocks;
  if (superblocks_asked_ == 0) {
    begin_survey(events);
  }
}

void Recovery::on_superblock(const DiskDone& done, std::vector<StoreEvent>& events) {
  Superblock found;
  if (!found.read(done.bytes.view())) {
    holes_.examine_superblock(done.bytes.view());
  } else if (found.generation > known_.generation) {
    known_ = found;
  }
  if (--superblocks_asked_ == 0) {
    begin_survey(events);
  }
}

void Recovery::begin_survey(std::vector<StoreEvent>& events) {
  if (known_.version > format_version) {
    fail("the store was written by a newer version of the server: run that version or a later one",
         events, StoreFault::newer_format);
    return;
  }
  std::vector<Superblock::Range> required = known_.segments;
  if (const std::uint32_t missing = missing_tail_segment(ledger_.segments(), known_);
      missing != 0 && settings_.append_only) {
    required.push_back({missing, missing, 0});
  }
  for (const Superblock::Range& range : required) {
    for (std::uint64_t number = range.first; number <= range.last; ++number) {
      const auto segment = static_cast<std::uint32_t>(number);
      if (!ledger_.segments().all().contains(segment) && !settings_.passes_over_damage) {
        fail(missing_segment(segment), events);
        return;
      }
    }
  }
  ledger_.note_name(known_.newest_log);
  if (known_.generation == 0) {
    known_.identity = settings_.identity;
  }
  holes_.start(known_, ledger_.segments(), settings_);
  if (holes_.must_wait()) {
    return;
  }
  state_ = State::surveying;
  survey_.start(std::exchange(segments_, {}), known_, settings_);
  end_survey(events);
}

void Recovery::end_survey(std::vector<StoreEvent>& events) {
  if (!survey_.is_done()) {
    return;
  }
  if (!survey_.refusal().empty()) {
    fail(survey_.refusal(), events);
    return;
  }
  // A preallocated segment may be missing as long as no later one was written.
  if (const std::uint32_t missing = missing_tail_segment(ledger_.segments(), known_);
      missing != 0 && survey_.end().number != 0 && survey_.end().place.segment > missing &&
      !settings_.passes_over_damage) {
    fail(missing_segment(missing), events);
    return;
  }
  scan_.set_identity(survey_.identity());
  if (const std::optional<Place> place = ledger_.settle_survey()) {
    fail(trouble_at(segment_file(place->segment), place->offset, head_bytes,
                    "is inconsistent with earlier records"),
         events);
    return;
  }
  for (auto& [id, log] : ledger_.logs()) {
    std::uint64_t sum = 0;
    for (const auto& [key, part] : log.parts) {
      sum += Ledger::sum_of(key, part);
    }
    if ((sum & term_mask) != log.parts_sum) {
      lose_state(id, "parts of its checkpoint are missing");
    }
  }
  begin_load(events);
}

// Other nodes have the state of a log that several share. One of this node alone is lost.
void Recovery::lose_state(std::uint64_t id, const std::string& why) {
  SharedLog* const shared = ledger_.find(id)->shared.get();
  if (shared == nullptr) {
    lost_.emplace(id, LostLog{{id}, why});
  } else if (shared->loss == nullptr) {
    shared->loss = std::make_unique<SharedLog::Loss>();
    shared->loss->is_state_gone = true;
    name_loss("the checkpoint of log " + number_text(id) + " is corrupt");
  }
}

std::vector<LostLog> Recovery::take_lost() {
  std::vector<LostLog> all;
  for (auto& [id, lost] : std::exchange(lost_, {})) {
    all.push_back(std::move(lost));
  }
  return all;
}

void Recovery::name_loss(const std::string& text) {
  losses_ +=
      (losses_.empty() ? "" : "; ") + text + ": it can only be restored from another replica";
}

// ---- checkpoints --------------------------------------------------------------------------------

void Recovery::begin_load(std::vector<StoreEvent>& events) {
  state_ = State::loading;
  std::uint64_t eager_bytes_left = settings_.eager_index_bytes;
  for (auto& [id, log] : ledger_.logs()) {
    log.pending.clear();
    if (log.shared != nullptr && log.shared->has_lost_state()) {
      continue;
    }
    const std::uint64_t index_bytes = deferrable_bytes(log);
    if (index_bytes > eager_bytes_left) {
      deferring_.insert(id);
    } else {
      eager_bytes_left -= index_bytes;
    }
    for (const auto& [key, part] : log.parts) {
      if (settings_.verifies_deferred_parts || !is_deferred(id, key)) {
        wanted_.push_back({id, key, RecordKind::part, part});
      }
    }
    for (const auto& [key, part] : log.dropped_chunks) {
      wanted_.push_back({id, key, RecordKind::dropped, part});
    }
  }
  std::sort(wanted_.begin(), wanted_.end(),
            [](const WantedPart& a, const WantedPart& b) { return a.part.place < b.part.place; });
  at_ = 0;
  ask_for_parts();
  if (wanted_.empty()) {
    begin_proving(events);
  }
}

// As many neighbours with one read as fit into it.
Recovery::PartsRead Recovery::parts_from(std::size_t at) const {
  PartsRead read{wanted_[at].part.place, 0, at};
  constexpr std::uint32_t dropped_bytes_max = 8192;  // one step decodes them
  for (std::uint32_t dropped_bytes = 0;
       read.end < wanted_.size() && dropped_bytes < dropped_bytes_max; ++read.end) {
    const PartPlace& next = wanted_[read.end].part;
    const std::uint32_t end = next.place.offset - read.place.offset + head_bytes + next.size;
    if (next.place.segment != read.place.segment ||
        (read.bytes > 0 &&
         end > std::min(load_bytes, read.bytes + skipped_bytes_max + next.size))) {
      break;
    }
    read.bytes = end;
    dropped_bytes += wanted_[read.end].kind == RecordKind::dropped ? next.size : 0;
  }
  read.bytes += hole_bytes_min;  // many parts end with a zero, which could also begin a hole
  return read;
}

void Recovery::ask_for_parts() {
  if (at_ == wanted_.size()) {
    return;
  }
  const PartsRead now = parts_from(at_);
  asked_end_ = now.end;
  disk_.read(segment_file(now.place.segment), now.place.offset, now.bytes);
  if (now.end < wanted_.size()) {
    const PartsRead next = parts_from(now.end);
    disk_.read_early(segment_file(next.place.segment), next.place.offset, next.bytes);
  }
}

void Recovery::load(const DiskDone& done, std::vector<StoreEvent>& events) {
  const Place begin = wanted_[at_].part.place;
  for (; at_ < asked_end_; ++at_) {
    const WantedPart& wanted = wanted_[at_];
    const std::size_t from = wanted.part.place.offset - begin.offset;
    const std::size_t size = head_bytes + wanted.part.size;
    const std::string_view rest = done.bytes.view().substr(std::min(from, done.bytes.size()));
    const std::string_view record = rest.substr(0, size);
    if (record.size() < size || !(take_part(wanted, record) || take_repaired(wanted, record))) {
      holes_.examine(rest, wanted.part.place, scan_.identity(), size);
      lose_state(wanted.log, trouble_at(segment_file(begin.segment), wanted.part.place.offset, size,
                                        "a part of its checkpoint is corrupt"));
    }
  }
  if (at_ < wanted_.size()) {
    ask_for_parts();
  } else {
    begin_proving(events);
  }
}

bool Recovery::take_repaired(const WantedPart& wanted, std::string_view record) {
  const std::vector<ByteRepair> repairs =
      find_flipped_bits(record, wanted.part.place, scan_.identity());
  std::string repaired(record);
  for (const ByteRepair& each : repairs) {
    repaired[each.at] = each.byte;
  }
  if (repairs.empty() || !take_part(wanted, repaired)) {
    return false;
  }
  for (const ByteRepair& each : repairs) {
    repairs_.emplace(wanted.part.place + each.at, FrameScan::Repair{each.byte, false});
  }
  return true;
}

bool Recovery::take_part(const WantedPart& wanted, std::string_view record) {
  RecordWalk walk(record, wanted.part.place, scan_.identity());
  if (!walk.next() || !walk.is_body_whole() || walk.record().kind != wanted.kind ||
      walk.record().log != wanted.log || walk.record().index != wanted.key ||
      walk.record().check != wanted.part.check) {
    return false;
  }
  if (wanted.kind == RecordKind::part) {
    if (!is_deferred(wanted.log, wanted.key)) {
      parts_[wanted.log].push_back({wanted.key, std::string(walk.body())});
    }
    return true;
  }
  Log* const log = ledger_.find(wanted.log);
  return log != nullptr && load_dropped_chunk(*log, wanted.key, wanted.part.place, walk.body());
}

// ---- entries ------------------------------------------------------------------------------------

bool Recovery::is_any_shared() const {
  return std::any_of(ledger_.logs().begin(), ledger_.logs().end(),
                     [](const auto& each) { return each.second.shared != nullptr; });
}

// What a log that several nodes share has lost must be known before anything is told of it.
void Recovery::begin_proving(std::vector<StoreEvent>& events) {
  std::vector<WantedPart>().swap(wanted_);
  if (is_any_shared()) {
    read_entries(State::proving, events);
  } else {
    begin_telling(events);
  }
}

void Recovery::read_entries(State state, std::vector<StoreEvent>& events) {
  std::uint32_t first = UINT32_MAX;
  for (const auto& [id, log] : ledger_.logs()) {
    const bool is_state_gone = log.shared != nullptr && log.shared->has_lost_state();
    told_[id] = is_state_gone ? 0 : log.checkpoint;
    if (!log.spans.empty()) {
      first = std::min(first, log.spans.front().segment);
    }
  }
  state_ = state;
  Survey::FrameEnd from = {{first, 0}, 0};
  if (first == UINT32_MAX) {
    from.place = survey_.end().place;
  } else if (!is_any_shared()) {
    from = survey_.first_to_tell(first);
  }
  last_frame_ = from.chain;
  scan_.go_to(from.place);
  tell(events);
}

void Recovery::prove_frame(const FrameView& view) {
  Slice frame;
  RecordWalk walk = walk_frame(view, frame);
  while (walk.next_readable()) {
    const Record& record = walk.record();
    const Log* const log = ledger_.find(record.log);
    if (log == nullptr || log->shared == nullptr) {
      continue;
    }
    std::uint64_t& proven = told_[record.log];
    if (record.kind == RecordKind::moved || record.kind == RecordKind::pack) {
      unproven_[record.log].remove(first_message(record), record.sequence);
    } else if (record.kind == RecordKind::entry && record.index > proven &&
               !log->shared->is_cut_off(record.index, walk.place())) {
      if (record.index == proven + 1 && walk.is_body_whole()) {
        ++proven;
      } else if (record.sequence != 0) {
        unproven_[record.log].add(record.sequence, record.sequence);
      }
    }
  }
}

void Recovery::end_proving(std::vector<StoreEvent>& events) {
  for (auto& [id, log] : ledger_.logs()) {
    if (log.shared != nullptr && log.shared->loss == nullptr && told_[id] != log.last_index) {
      log.shared->loss = std::make_unique<SharedLog::Loss>();
      log.shared->loss->proven = told_[id];
      log.shared->loss->numbers = std::move(unproven_[id]);
      name_loss("entry " + number_text(told_[id] + 1) + " of log " + number_text(id) +
                " is corrupt or missing");
    }
  }
  begin_telling(events);
}

std::uint64_t Recovery::last_proven(const Log& log) {
  return log.shared == nullptr || log.shared->loss == nullptr ? log.last_index
                                                              : log.shared->loss->proven;
}

void Recovery::begin_telling(std::vector<StoreEvent>& events) {
  for (auto& [id, log] : ledger_.logs()) {
    if (const auto lost = lost_.find(id); lost != lost_.end()) {
      for (CheckpointPart& part : parts_[id]) {
        if (part.key == 0) {
          lost->second.root = std::move(part.bytes);
        }
      }
      continue;
    }
    LogFound found{{id}, log.checkpoint, std::move(parts_[id]), {}};
    found.deferred.reserve(deferring_.contains(id) ? log.parts.size() : 0);
    for (const auto& [key, part] : log.parts) {
      if (is_deferred(id, key)) {
        found.deferred.push_back({key, part.size});
      }
    }
    if (log.shared != nullptr) {
      SaveVote& vote = log.shared->vote;
      vote.is_whole = vote.is_whole && log.shared->loss == nullptr;
      found.vote = vote;
      if (log.shared->has_lost_state()) {
        found.checkpoint = 0;
        found.parts.clear();
        found.deferred.clear();
      }
    }
    events.push_back(std::move(found));
  }
  parts_.clear();
  read_entries(State::telling, events);
}

void Recovery::tell(std::vector<StoreEvent>& events) {
  while (scan_.place() < survey_.end().place) {
    FrameView view = scan_.next();
    if (view.state == FrameState::whole) {
      last_frame_ = view.head.hash;
    } else if (view.state != FrameState::cut && view.size == 0 && has_more_frames()) {
      view = scan_.skip(ledger_.segments().at(scan_.place().segment).file_bytes);
    }
    if (view.state == FrameState::cut) {
      return;
    }
    if (view.size > 0 && state_ == State::proving) {
      prove_frame(view);
    } else if (view.size > 0) {
      tell_frame(view, events);
    }
    const auto next = ledger_.segments().all().upper_bound(scan_.place().segment);
    if (view.state != FrameState::whole && view.size > 0) {
      scan_.go_to(scan_.frame_place() + view.size);
    } else if (view.state != FrameState::whole && next != ledger_.segments().all().end()) {
      scan_.go_to({next->first, 0});
    } else if (view.state != FrameState::whole) {
      break;
    }
  }
  if (state_ == State::proving) {
    end_proving(events);
  } else {
    end_telling(events);
  }
}

// Behind a place where no frame begins.
bool Recovery::has_more_frames() {
  const std::uint32_t segment = scan_.place().segment;
  const std::uint64_t chain = ledger_.segments().at(segment).chain;
  return segment == survey_.end().place.segment || (chain != 0 && chain != last_frame_);
}

// Of a damaged frame the head may be gone, and the records be there.
RecordWalk Recovery::walk_frame(const FrameView& view, Slice& bytes) {
  bytes = scan_.frame();
  if (view.state == FrameState::whole) {
    return scan_.records(view);
  }
  Record head;
  Place place = scan_.frame_place();
  std::size_t from = 0;
  if (bytes.size() < head_bytes || !read_head(bytes.data(), head, place, scan_.identity())) {
    from = std::min<std::size_t>(head_bytes, bytes.size());
    bytes = bytes.part(from, bytes.size() - from);
    place = place + static_cast<std::uint32_t>(from);
  }
  // Zeros in the header alone cost no record, and a footer begins with them.
  holes_.examine(scan_.from_frame().substr(from), place, scan_.identity(), bytes.size());
  return {bytes.view(), place, scan_.identity()};
}

// What is damaged or missing leaves a gap, which shows here or with the next entry.
void Recovery::end_telling(std::vector<StoreEvent>& events) {
  for (const auto& [id, log] : ledger_.logs()) {
    if (told_[id] != last_proven(log) && log.shared != nullptr && !settings_.passes_over_damage) {
      return fail("two reads of the journal returned different bytes", events, StoreFault::outage);
    }
    if (told_[id] != last_proven(log)) {
      lost_.emplace(id, LostLog{{id},
                                "entry " + number_text(told_[id] + 1) +
                                    " is corrupt or missing, and no checkpoint covers it"});
    }
  }
  ledger_.end_start();
  for (auto& [id, log] : ledger_.logs()) {
    if (log.shared != nullptr && log.shared->has_lost_state() && log.last_sequence > 0) {
      log.shared->loss->numbers.add(1, log.last_sequence);
    }
  }
  repair();
}

// So that whoever reads it later finds it right.
void Recovery::repair() {
  repairs_.insert(survey_.repairs().begin(), survey_.repairs().end());
  repairs_.insert(scan_.repairs().begin(), scan_.repairs().end());
  // What a crash left of the last write was taken for a frame at first, and is gone by now.
  repairs_.erase(repairs_.lower_bound(survey_.end().place), repairs_.end());
  repairing_ = settings_.append_only ? 0 : repairs_.size();
  state_ = repairing_ == 0 ? State::done : State::repairing;
  for (const auto& [place, repair] : repairs_) {
    if (!repair.is_unwritten || place < survey_.last_frame()) {
      survey_.name_damage(place, 1, "one flipped bit, which the server repairs at startup");
    }
    if (settings_.append_only) {
      ledger_.segments().at(place.segment).must_compact = true;
    } else {
      disk_.write(segment_file(place.segment), place.offset, {{&repair.byte, 1}}, true);
    }
  }
}

// Whether the entry, if it is the next one, was not cut off later.
bool Recovery::note_shared(SharedLog& shared, const RecordWalk& walk, bool is_next) {
  const Record& record = walk.record();
  if (is_next && !shared.is_cut_off(record.index, walk.place())) {
    shared.entries.add({record, walk.place()}, window_of(walk.place()));
    return true;
  }
  if (record.kind == RecordKind::cut) {
    shared.entries.end_run();
  }
  shared.entries.skip(record.kind == RecordKind::skipped ? record.index : 0);
  if (record.kind == RecordKind::moved || record.kind == RecordKind::pack) {
    shared.entries.take_messages(first_message(record), record.sequence);
  }
  return false;
}

void Recovery::tell_frame(const FrameView& view, std::vector<StoreEvent>& events) {
  Slice frame;
  RecordWalk walk = walk_frame(view, frame);
  Log* log = nullptr;  // of the record before, mostly of this one, too
  std::uint64_t* told = nullptr;
  std::uint64_t id = 0;
  while (walk.next_readable()) {
    const Record& record = walk.record();
    if (record.log != id) {
      id = record.log;
      log = lost_.contains(id) ? nullptr : ledger_.find(id);
      told = log == nullptr ? nullptr : &told_[id];
    }
    if (log == nullptr) {
      continue;
    }
    const bool is_next = record.kind == RecordKind::entry && record.index == *told + 1 &&
                         record.index <= last_proven(*log) && walk.is_body_whole();
    if (log->shared != nullptr ? !note_shared(*log->shared, walk, is_next) : !is_next) {
      continue;
    }
    ++*told;
    auto* last = events.empty() ? nullptr : std::get_if<EntriesFound>(&events.back());
    if (last == nullptr || last->log.value != id || last->entries.size() == told_at_once) {
      last = &std::get<EntriesFound>(events.emplace_back(EntriesFound{{record.log}, {}}));
    }
    last->entries.push_back(
        {record.index, record.term, record.sequence, frame.part(walk.body_at(), record.size)});
  }
}

}  // namespace rubus
