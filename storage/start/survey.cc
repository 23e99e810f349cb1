#include "storage/start/survey.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "engine/base/checksum.h"
#include "storage/journal/trouble.h"
#include "storage/journal/zero_reads.h"
#include "storage/start/append_only_tail.h"

namespace rubus {

namespace {

constexpr std::uint32_t zero_bytes = std::uint32_t{64} << 10U;
constexpr std::uint32_t footer_guess_min = 4096;
constexpr std::uint32_t footer_guess_max = std::uint32_t{1} << 20U;
constexpr std::uint64_t salvage_bytes_max = std::uint64_t{64} << 20U;
constexpr std::size_t damages_named_max = 8;
// So many answers may lie here before they are looked at.
constexpr std::size_t early_contents = 4;
constexpr std::size_t early_pieces = 4;
constexpr std::uint32_t milestone_pieces = 4;     // from one to the next
constexpr std::size_t milestone_logs_max = 4096;  // with more they would cost more than they save

constexpr DiskFile segment_file(std::uint32_t number) { return {DiskFileKind::segment, number}; }

}  // namespace

void Survey::start(std::vector<DiskListing::File> segments, const Superblock& known,
                   const StoreSettings& settings) {
  passes_over_ = settings.passes_over_damage;
  append_only_ = settings.append_only;
  has_superblock_ = known.generation != 0;
  segments_ = std::move(segments);
  footer_reads_.resize(segments_.size());
  identity_ = known.identity;
  known_number_ = known.number;
  known_ranges_ = known.segments;
  scan_.set_identity(identity_);
  end_.segments = segments_.empty() ? 0 : segments_.back().file.number;
  end_.place = {segments_.empty() ? 1 : segments_.front().file.number, 0};
  state_ = State::reloading;
  reloading_ = append_only_ ? reload_tail(ledger_.segments(), known, disk_) : 0;
  if (reloading_ == 0) {
    begin_reading();
  }
}

void Survey::begin_reading() {
  if (segments_.empty()) {
    state_ = State::done;
  } else if (!has_superblock_) {
    state_ = State::naming;
    read({segment(), 0}, zero_bytes);
  } else {
    begin_segment();
  }
}

// 0: there is no such segment.
std::uint64_t Survey::size_of(std::uint32_t segment) const {
  const auto found = ledger_.segments().all().find(segment);
  return found == ledger_.segments().all().end() ? 0 : found->second.file_bytes;
}

void Survey::read(Place place, std::uint64_t bytes) {
  disk_.read(segment_file(place.segment), place.offset, bytes);
}

void Survey::refuse(const std::string& text) {
  name_hurt();
  refusal_ = text;
  state_ = State::done;
}

void Survey::name_damage(Place place, std::uint64_t bytes, std::string_view what) {
  if (++damages_ <= damages_named_max) {
    damage_ += damage_.empty() ? "" : "; ";
    damage_ += trouble_at(segment_file(place.segment), place.offset, bytes, what);
  } else if (damages_ == damages_named_max + 1) {
    damage_ += "; and more";
  }
}

void Survey::on(const DiskDone& done) {
  if (done.status != DiskStatus::done) {
    refuse(trouble_at(segment_file(segments_[std::min(at_, segments_.size() - 1)].file.number), 0,
                      0, "cannot be read or written" + reason_of(done)));
    return;
  }
  const std::string_view bytes = done.bytes.view();
  switch (state_) {
    case State::reloading:
      if (--reloading_ == 0) {
        begin_reading();
      }
      break;
    case State::naming:
      on_name(bytes);
      break;
    case State::contents:
      on_contents(bytes);
      break;
    case State::frames:
      scan_.on(done);
      scan();
      break;
    case State::next_head:
      on_next_head(bytes);
      break;
    case State::behind:
      on_behind(bytes);
      break;
    case State::salvage:
      on_salvage(bytes);
      break;
    case State::zeros:
      state_ = --zeroing_ == 0 ? State::done : State::zeros;
      break;
    case State::done:
      break;
  }
}

void Survey::on_name(std::string_view bytes) {
  constexpr std::size_t made_ahead = 2;
  Record head;
  is_blank_ = is_blank_ && (append_only_ ? bytes.empty() : is_zero(bytes));
  if (bytes.size() >= head_bytes && read_head(bytes.data(), head, {segment(), 0}, 0) &&
      head.kind == RecordKind::segment) {
    identity_ = head.log;
    scan_.set_identity(identity_);
    at_ = 0;
    begin_segment();
  } else if (++at_ < segments_.size()) {
    read({segment(), 0}, head_bytes);
  } else if (is_blank_ && segments_.size() <= made_ahead && segments_.front().file.number == 1) {
    // The first start ended before anything was written: nothing is until a superblock is there.
    at_ = 0;
    begin_segment();
  } else {
    refuse(
        "no valid superblock or segment found. If the directory holds other data, choose another "
        "'store_dir'; if it is corrupt, restore it from a backup");
  }
}

// ---- full segments ------------------------------------------------------------------------------

// 0: there cannot be any.
std::uint32_t Survey::bytes_for_contents(std::size_t at) {
  const std::uint64_t size = segments_[at].size;
  if (footer_reads_[at] == 0 && size >= 2 * head_bytes && size <= UINT32_MAX) {
    footer_reads_[at] = std::min(static_cast<std::uint32_t>(size), footer_guess_);
  }
  return footer_reads_[at];
}

void Survey::begin_segment() {
  is_linked_ = end_.number != 0 && at_ > 0 && segments_[at_ - 1].file.number + 1 == segment();
  const std::uint32_t bytes = bytes_for_contents(at_);
  if (bytes == 0) {
    scan_.go_to({segment(), 0});
    state_ = State::frames;
    scan();
    return;
  }
  state_ = State::contents;
  read({segment(), static_cast<std::uint32_t>(segments_[at_].size) - bytes}, bytes);
  const std::size_t end = std::min(segments_.size(), at_ + 1 + early_contents);
  for (std::size_t next = at_ + 1; next < end; ++next) {
    if (const std::uint32_t size = bytes_for_contents(next); size > 0) {
      disk_.read_early(segments_[next].file, segments_[next].size - size, size);
    }
  }
}

void Survey::on_contents(std::string_view bytes) {
  const std::uint64_t size = segments_[at_].size;
  const Place place = {segment(), static_cast<std::uint32_t>(size - head_bytes)};
  Record head;
  const bool is_there =
      bytes.size() >= head_bytes &&
      read_head(bytes.data() + bytes.size() - head_bytes, head, place, identity_) &&
      head.kind == RecordKind::contents && head.size <= size - 2 * head_bytes;
  if (is_there && bytes.size() - head_bytes < head.size) {
    read({segment(), place.offset - head.size}, std::uint64_t{head.size} + head_bytes);
    return;
  }
  if (is_there &&
      take_contents(head, bytes.substr(bytes.size() - head_bytes - head.size, head.size))) {
    const std::uint32_t seen = std::min(head.size, footer_guess_max);
    footer_guess_ = std::clamp(std::max(seen + seen / 2, footer_guess_ / 8 * 7), footer_guess_min,
                               footer_guess_max);
    end_.place = {segment() + 1, 0};
    end_.number = head.log;
    end_.chain = head.index;
    ledger_.segments().at(segment()).chain = end_.chain;
    if (++at_ < segments_.size()) {
      begin_segment();
    } else {
      stopped_ = {};
      look_behind(end_.place);
    }
    return;
  }
  if (state_ == State::contents) {
    scan_.go_to({segment(), 0});
    state_ = State::frames;
    scan();
  }
}

bool Survey::take_contents(const Record& head, std::string_view body) {
  Contents contents;
  contents.segment = segment();
  const std::uint64_t end = segments_[at_].size - head_bytes - body.size();
  if (hash_of(body) != head.check || !contents.read_body(body, end)) {
    return false;
  }
  if (is_linked_ && contents.before != end_.chain) {
    name_damage({segment(), 0}, 0, "does not continue the previous segment");
  }
  if (!ledger_.note(contents)) {
    refuse(trouble_at(segment_file(segment()), 0, 0, "is inconsistent with earlier segments"));
  }
  return state_ != State::done;
}

// ---- others -------------------------------------------------------------------------------------

void Survey::scan() {
  while (state_ == State::frames) {
    const FrameView view = scan_.next();
    if (view.state == FrameState::cut) {
      return;
    }
    if (view.state != FrameState::whole) {
      stop_ = scan_.place();
      stopped_ = view;
      end_frames();
      return;
    }
    const Place place = scan_.frame_place();
    if (is_linked_ && view.head.index != end_.chain) {
      name_damage(place, view.size, "does not continue the previous batch");
    }
    if (ledger_.contents().segment != place.segment) {
      ledger_.begin_segment(place.segment, scan_.before());
      ledger_.note_name(scan_.newest_log());
    }
    note_records(scan_.records(view));
    last_frame_ = place;
    end_.place = scan_.place();
    end_.number = view.head.log;
    end_.chain = view.head.hash;
    is_linked_ = true;
    note_milestone();
  }
}

// Which entries are behind a checkpoint is known only once the last checkpoint was found.
void Survey::note_milestone() {
  if (!milestones_.empty() && milestones_.back().at.place.segment != end_.place.segment) {
    milestones_.clear();
  }
  const std::uint32_t before = milestones_.empty() ? 0 : milestones_.back().at.place.offset;
  if (end_.place.offset - before < milestone_pieces * piece_bytes_ ||
      ledger_.logs().size() > milestone_logs_max) {
    return;
  }
  Milestone& milestone = milestones_.emplace_back(Milestone{{end_.place, end_.chain}, {}});
  for (const auto& [id, log] : ledger_.logs()) {
    milestone.last_indexes.emplace_back(id, log.last_index);
  }
}

Survey::FrameEnd Survey::first_to_tell(std::uint32_t segment) const {
  const auto is_covered = [this](const std::pair<std::uint64_t, std::uint64_t>& each) {
    const Log* const log = ledger_.find(each.first);
    return log == nullptr || each.second <= log->checkpoint;
  };
  for (auto at = milestones_.rbegin(); at != milestones_.rend(); ++at) {
    if (at->at.place.segment == segment &&
        std::all_of(at->last_indexes.begin(), at->last_indexes.end(), is_covered)) {
      return at->at;
    }
  }
  return {{segment, 0}, 0};
}

void Survey::note_records(RecordWalk walk) {
  while (walk.next_readable()) {
    const Place at = walk.place();
    if (!ledger_.note(walk.record(), at, window_of(at))) {
      refuse(trouble_at(segment_file(at.segment), at.offset, head_bytes,
                        "is inconsistent with earlier records"));
      return;
    }
  }
}

void Survey::end_frames() {
  if (at_ + 1 < segments_.size()) {
    state_ = State::next_head;
    read({segments_[at_ + 1].file.number, 0}, head_bytes);
  } else {
    look_behind(stop_);
  }
}

// Behind a segment whose successor was cleaned away only a superblock can tell that nothing is
// lost.
bool Survey::is_whole_before_gap() const {
  const auto range =
      std::find_if(known_ranges_.begin(), known_ranges_.end(),
                   [this](const Superblock::Range& each) { return each.last == segment(); });
  return range == known_ranges_.end() || range->chain == 0 || range->chain == end_.chain;
}

void Survey::on_next_head(std::string_view bytes) {
  const std::uint32_t next = segments_[at_ + 1].file.number;
  Record head;
  const bool has_head = bytes.size() >= head_bytes && read_head(bytes.data(), head, {next, 0}, 0) &&
                        head.kind == RecordKind::segment && head.log == identity_;
  // After a gap the header only shows that the segment was written. So does the superblock.
  const bool was_written =
      has_head || (!known_ranges_.empty() && next <= known_ranges_.back().last);
  if (next == segment() + 1 ? has_head && head.check == end_.chain
                            : was_written && is_whole_before_gap()) {
    decide({true, true, false, false});
  } else {
    look_behind(stop_);
  }
}

// ---- behind the last frame ----------------------------------------------------------------------

void Survey::look_behind(Place place) {
  stop_ = place;
  behind_ = place;
  dirt_.clear();
  has_zeros_behind_ = false;
  state_ = State::behind;
  if (at_ < segments_.size()) {
    read_behind();
  } else {
    decide({false, false, known_number_ > end_.number, false});
  }
}

void Survey::read_behind() {
  read(behind_, piece_bytes_);
  Place next = behind_;
  for (std::size_t pieces = 0, at = at_; pieces < early_pieces; ++pieces) {
    if (std::uint64_t{next.offset} + piece_bytes_ <= segments_[at].size) {
      next = next + piece_step();
    } else if (++at < segments_.size()) {
      next = {segments_[at].file.number, 0};
    } else {
      return;
    }
    disk_.read_early(segment_file(next.segment), next.offset, piece_bytes_);
  }
}

void Survey::on_behind(std::string_view bytes) {
  const bool has_frame = !is_zero(bytes) && find_frame(bytes);
  const std::string_view gap =
      has_frame ? bytes.substr(0, next_frame_.offset - behind_.offset) : bytes;
  // A footer begins with a header of zeros.
  has_zeros_behind_ |= has_zero_header(
      gap.substr(behind_ == stop_ ? std::min<std::size_t>(head_bytes, gap.size()) : 0));
  if (has_frame) {
    decide({false, true, false, true});
    return;
  }
  if (!is_zero(bytes)) {
    const auto is_set = [](char byte) { return byte != 0; };
    const auto first = std::find_if(bytes.begin(), bytes.end(), is_set) - bytes.begin();
    const auto end = std::find_if(bytes.rbegin(), bytes.rend(), is_set).base() - bytes.begin();
    dirt_.push_back(
        {behind_ + static_cast<std::uint32_t>(first), static_cast<std::size_t>(end - first)});
  }
  if (bytes.size() == piece_bytes_) {
    behind_ = behind_ + piece_step();
  } else if (++at_ < segments_.size()) {
    behind_ = {segment(), 0};
  } else {
    decide({false, is_known_frame(), known_number_ > end_.number, !dirt_.empty()});
    return;
  }
  read_behind();
}

// Of the newest frame the head may be well, and a superblock know it.
bool Survey::is_known_frame() const {
  return has_head_of_frame() && stopped_.head.log == end_.number + 1 &&
         stopped_.head.log <= known_number_;
}

// A flush that its file is too short for was never completed, whatever zeros its messages hold.
bool Survey::stops_at_hole() const {
  return has_head_of_frame() ? scan_.frame().size() == stopped_.size &&
                                   has_hole(scan_.from_frame(), stop_, identity_, stopped_.size)
                             : has_zeros_behind_;
}

// Looks for the head of a frame or a segment that is younger than the last frame.
bool Survey::find_frame(std::string_view bytes) {
  for (std::size_t at = 0; at + head_bytes <= bytes.size(); ++at) {
    const Place place = behind_ + static_cast<std::uint32_t>(at);
    const auto kind = static_cast<RecordKind>(bytes[at + kind_at]);
    const bool is_segment = kind == RecordKind::segment && place.offset == 0;
    Record head;
    if ((is_segment || kind == RecordKind::frame) && place != stop_ &&
        read_head(bytes.data() + at, head, place, is_segment ? 0 : identity_) &&
        (is_segment ? head.log == identity_ && head.index > end_.number : head.log > end_.number)) {
      next_frame_ = place;
      is_next_linked_ = (is_segment ? head.check : head.index) == end_.chain;
      return true;
    }
  }
  return false;
}

void Survey::decide(const Evidence& evidence) {
  const RecoveryRow& row = judge(evidence);
  if ((row.verdict == Verdict::damage || row.verdict == Verdict::refuse) && stops_at_hole()) {
    holes_.note(stop_);
  }
  if (passes_over_ && row.verdict != Verdict::next_segment && has_head_of_frame()) {
    next_frame_ = stop_ + stopped_.size;  // promised or not: who only reads takes what there is
    salvage();
    return;
  }
  switch (row.verdict) {
    case Verdict::next_segment:
      ledger_.segments().at(segment()).chain = end_.chain;
      ++at_;
      end_.place = {segment(), 0};
      begin_segment();
      break;
    case Verdict::damage:
      if (has_head_of_frame()) {  // then it tells where the next one begins
        next_frame_ = stop_ + stopped_.size;
        is_next_linked_ = false;
      }
      if (is_next_linked_) {
        name_damage(stop_, 0, "corrupt segment header; no data is lost");
        go_on_behind_damage();
      } else {
        salvage();
      }
      break;
    case Verdict::refuse:
      if (passes_over_) {
        name_damage(stop_, 0, row.reason);
        end_journal();
        break;
      }
      refuse(trouble_at(segment_file(stop_.segment), stop_.offset, 0, row.reason) +
             std::string(". ").append(restore_advice));
      break;
    case Verdict::cut:
    case Verdict::end:
      end_journal();
      break;
  }
}

void Survey::salvage() {
  const bool is_here = next_frame_.segment == stop_.segment;
  state_ = State::salvage;
  // What a damaged head says of its size is no reason to read beyond the end of the file.
  const std::uint64_t size = size_of(stop_.segment);
  const std::uint64_t left = size - std::min<std::uint64_t>(stop_.offset, size);
  const std::uint64_t wanted = is_here ? next_frame_.offset - stop_.offset : left;
  read(stop_, std::min({wanted, left, salvage_bytes_max}));
}

// Of a damaged frame every record must at least be known: then what is lost is named when it is
// asked for, and what the state depends on is missed before the store is ready.
void Survey::on_salvage(std::string_view bytes) {
  Record head;
  const bool has_head =
      bytes.size() >= head_bytes && read_head(bytes.data(), head, stop_, identity_);
  const std::size_t from = has_head ? 0 : std::min<std::size_t>(head_bytes, bytes.size());
  RecordWalk walk(bytes.substr(from), stop_ + static_cast<std::uint32_t>(from), identity_);
  const std::size_t hurt_before = hurt_.size();
  while (walk.next_readable()) {
    if (!walk.is_body_whole() && !walk.is_body_erased()) {
      hurt_.push_back({walk.record(), walk.place()});
    }
  }
  const bool is_known =
      !walk.has_passed_damage() && stop_ + static_cast<std::uint32_t>(bytes.size()) == next_frame_;
  if (!is_known && !passes_over_) {
    refuse(trouble_at(segment_file(stop_.segment), stop_.offset, bytes.size(),
                      "corrupt, and the affected streams cannot be identified. ") +
           std::string(restore_advice));
    return;
  }
  if (ledger_.contents().segment != stop_.segment) {
    ledger_.begin_segment(stop_.segment, scan_.before());
  }
  if (!has_head || !is_known || hurt_.size() == hurt_before) {
    name_damage(stop_, bytes.size(), "corrupt; the readable records were recovered");
  }
  note_records({bytes.substr(from), stop_ + static_cast<std::uint32_t>(from), identity_});
  if (has_head) {
    end_.place = next_frame_;
    end_.number = head.log;
    end_.chain = head.hash;
  }
  if (state_ != State::done) {
    go_on_behind_damage();
  }
}

// Only the end of the journal tells which of them a crash found half overwritten, as they should
// be.
void Survey::name_hurt() {
  for (const Hurt& each : std::exchange(hurt_, {})) {
    if (!ledger_.is_being_erased(each.record, each.place)) {
      name_damage(each.place, std::size_t{head_bytes} + each.record.size,
                  "corrupt; the readable records were recovered");
    }
  }
}

void Survey::go_on_behind_damage() {
  at_ = 0;
  while (segment() != next_frame_.segment) {
    ++at_;
  }
  is_linked_ = false;
  scan_.go_to(next_frame_);
  state_ = State::frames;
  scan();
}

void Survey::end_journal() {
  holes_.note_end(stop_, end_.number, stops_at_hole());
  if (holes_.must_wait()) {
    return;  // recovery fails, and must not have changed a file
  }
  name_hurt();
  disk_.forget_early();
  // Of those that were made ahead one may be missing: the others are made anew.
  end_.segments = end_.place.segment - 1;
  while (ledger_.segments().all().contains(end_.segments + 1)) {
    ++end_.segments;
  }
  append_only_ ? truncate() : write_zeros();
  state_ = zeroing_ == 0 ? State::done : State::zeros;
}

// Zeros go too: the next start would wait for them again, or find old frames in their place.
void Survey::truncate() {
  const Place end = stop_.segment == end_.place.segment ? stop_ : Place{end_.place.segment + 1, 0};
  zeroing_ = truncate_tail(ledger_.segments(), end_.place.offset == 0 ? end_.place : end, disk_);
}

// Why the last frame is written again, unless a superblock knows it: the process before may have
// left it in the page cache only; and where its sync had failed, no other one would ever bring it
// to the disk. With the same bytes nothing can be torn that was whole.
void Survey::write_zeros() {
  Block* const block = pool_.take(zero_bytes);
  std::memset(block->bytes(), 0, zero_bytes);
  zeros_ = Slice::adopt(block, 0, zero_bytes);
  const Slice& last = scan_.frame();
  if (end_.number > known_number_ && !last.empty() &&
      scan_.frame_place() + static_cast<std::uint32_t>(last.size()) == end_.place) {
    disk_.write(segment_file(end_.place.segment), scan_.frame_place().offset, {last.view()}, true);
    ++zeroing_;
  } else if (end_.place.segment <= end_.segments) {
    dirt_.push_back({end_.place, 0});
  }
  for (const Dirt& dirt : dirt_) {
    std::vector<std::string_view> pieces;
    for (std::size_t left = dirt.bytes; left > 0;) {
      const std::size_t bytes = std::min<std::size_t>(left, zero_bytes);
      pieces.push_back(zeros_.view().substr(0, bytes));
      left -= bytes;
    }
    disk_.write(segment_file(dirt.place.segment), dirt.place.offset, std::move(pieces), true);
    ++zeroing_;
  }
}

}  // namespace rubus
