#include "storage/journal/journal.h"

#include <algorithm>
#include <cstring>
#include <utility>
#include <variant>

#include "engine/base/checksum.h"
#include "engine/base/ensure.h"
#include "engine/base/scratch_text.h"
#include "storage/journal/trouble.h"

namespace rubus {

namespace {

// Whoever reads what was just written does so by then; a silent server needs no cache.
constexpr Duration cache_time = seconds(10);
constexpr Duration lazy_wait = milliseconds(250);
constexpr Duration room_retry = seconds(1);
// From this size on, zeroing a flush's blocks beforehand takes longer than it saves in the sync.
constexpr std::uint32_t large_flush_bytes = std::uint32_t{64} << 10U;
constexpr std::uint32_t unused_share_max = 32;  // a full segment wastes at most 1/32 of its size
constexpr char padding_byte = '.';              // zeros mean "never written"

}  // namespace

void Journal::open(const JournalEnd& end, std::uint64_t identity) {
  ensure(end.place.segment > 0, "segments are counted from one");
  end_ = turn_ = end;  // the next record may begin a segment
  identity_ = identity;
  durable_ = end.number;
  durable_end_ = end.place;
  must_roll_ = settings_.append_only;
}

void Journal::roll() {
  if (has_open_) {
    seal_frame();
  }
  must_roll_ = true;
}

[[gnu::always_inline]] inline void Journal::write_record(char* to, Record& record,
                                                         std::string_view text,
                                                         std::string_view body, bool is_urgent) {
  put_text(put_short_text(to + head_bytes, text), body);
  record.check = hash_of({to + head_bytes, record.size});
  write_head(to, record, end_.place, identity_);
  open_.folded = fold(open_.folded, record.hash);
  open_.is_urgent = open_.is_urgent || is_urgent;
  end_.place = end_.place + head_bytes + record.size;
}

Place Journal::append(Record& record, std::string_view text, std::string_view body,
                      bool is_urgent) {
  ensure(text.size() + body.size() <= body_bytes_max, "an entry has a bounded size");
  record.size = static_cast<std::uint32_t>(text.size() + body.size());
  make_room(head_bytes + record.size);
  const Place place = end_.place;
  write_record(tape_.reserve(place, head_bytes + record.size), record, text, body, is_urgent);
  return place;
}

std::uint32_t Journal::adjacent_space() const {
  ensure(has_open_, "the last record is in the open frame");
  const std::uint64_t frame_end = std::min<std::uint64_t>(
      std::uint64_t{open_.head.offset} + settings_.frame_bytes, settings_.segment_bytes);
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(
      frame_end - std::min<std::uint64_t>(frame_end, end_.place.offset), tape_.space()));
}

void Journal::extend(EntryStretch& stretch, std::span<const StoreWish> requests,
                     std::string_view texts) {
  const std::uint64_t bytes_max = std::uint64_t{stretch.bytes} + adjacent_space();
  for (const StoreWish& request : requests) {
    const auto* const entry = std::get_if<AppendEntry>(&request);
    if (entry == nullptr || entry->log.value != stretch.log ||
        entry->index != stretch.last_index() + 1 ||
        entry->sequence != stretch.last_sequence() + 1) {
      return;
    }
    const std::uint64_t size = std::uint64_t{entry->text_size} + entry->body.size();
    if (stretch.bytes + head_bytes + size > bytes_max) {
      return;
    }
    Record record = record_of(*entry);
    record.size = static_cast<std::uint32_t>(size);
    write_record(tape_.extend(head_bytes + record.size), record,
                 texts.substr(entry->text_at, entry->text_size), entry->body.view(),
                 entry->is_urgent);
    stretch.extend(record);
  }
}

void Journal::make_room(std::uint32_t bytes) {
  if (has_open_ && !is_frame_held_ && end_.place.offset + bytes > kept_until_ &&
      (end_.place.offset - open_.head.offset + bytes > settings_.frame_bytes ||
       end_.place.offset + bytes > settings_.segment_bytes)) {
    seal_frame();
  }
  if (!has_open_) {
    open_frame(bytes);
  }
}

void Journal::keep_together(std::uint32_t bytes) {
  make_room(bytes);
  kept_until_ = end_.place.offset + bytes;
}

void Journal::note_index(const EntriesDurable& reached, std::uint64_t& frame, std::size_t& mark) {
  ensure(has_open_, "what was appended last is in the open frame");
  const std::uint64_t number = end_.number + 1;
  if (frame != number) {
    frame = number;
    mark = open_.newest.size();
    open_.newest.push_back(reached);
  }
  open_.newest[mark] = reached;
}

bool Journal::needs_new_segment(std::uint32_t bytes) const {
  if (must_roll_ || (settings_.append_only && segment_frames_ >= settings_.flushes_per_segment)) {
    return true;
  }
  const std::uint32_t needed =
      head_bytes + std::min(bytes, settings_.segment_bytes / unused_share_max);
  return end_.place.offset + needed > settings_.segment_bytes;
}

void Journal::open_frame(std::uint32_t bytes) {
  if (end_.place.offset > 0 && needs_new_segment(bytes)) {
    const std::uint32_t frames = std::exchange(segment_frames_, 0);
    has_large_flushes_ = frames > 0 && end_.place.offset / frames >= large_flush_bytes;
    turn_ = end_;
    end_.place = {end_.place.segment + 1, 0};
  }
  must_roll_ = false;
  ++segment_frames_;
  open_.from = end_.place;
  if (end_.place.offset == 0) {
    begin_segment();
  }
  open_.head = end_.place;
  open_.head_bytes = tape_.reserve(end_.place, head_bytes);
  Record unfinished;  // so that readers of the tape find their way across it
  unfinished.kind = RecordKind::frame;
  write_head(open_.head_bytes, unfinished, open_.head, identity_);
  end_.place = end_.place + head_bytes;
  has_open_ = true;
}

void Journal::begin_segment() {
  Record record;
  record.kind = RecordKind::segment;
  record.log = identity_;
  record.index = end_.number + 1;
  record.term = format_version;
  record.sequence = newest_log_;
  record.check = end_.chain;
  write_head(tape_.reserve(end_.place, head_bytes), record, end_.place, 0);
  end_.place = end_.place + head_bytes;
}

// The next flush then touches no page that holds acknowledged data.
void Journal::pad_frame() {
  const std::uint32_t page = settings_.flush_alignment;
  if (page == 0 || end_.place.offset % page == 0) {
    return;
  }
  const std::uint32_t end = (end_.place.offset + head_bytes + page - 1) / page * page;
  if (end > settings_.segment_bytes) {
    return;  // the segment is full: see needs_new_segment()
  }
  Record padding;
  padding.kind = RecordKind::padding;
  padding.size = end - end_.place.offset - head_bytes;
  char* const to = tape_.reserve(end_.place, head_bytes + padding.size);
  write_head(to, padding, end_.place, identity_);
  std::memset(to + head_bytes, padding_byte, padding.size);
  end_.place.offset = end;
}

void Journal::seal_frame() {
  pad_frame();
  Record record;
  record.kind = RecordKind::frame;
  record.size = end_.place.offset - open_.head.offset - head_bytes;
  record.log = end_.number + 1;
  record.index = end_.chain;
  record.sequence = durable_;
  record.check = open_.folded;
  ensure(record.size > 0, "a frame holds a record");
  write_head(open_.head_bytes, record, open_.head, identity_);
  end_.number = record.log;
  end_.chain = record.hash;
  open_.end = end_.place;
  sealed_.push_back(std::exchange(open_, {}));
  has_open_ = false;
  kept_until_ = 0;
}

void Journal::finish_step(Instant now) {
  now_ = now;
  if (has_failed_) {
    return;
  }
  if (has_open_ && !open_.is_urgent && open_.leaves_at == Instant::never()) {
    open_.leaves_at = now + lazy_wait;
  }
  if (has_open_ && sealed_.empty() && (open_.is_urgent || open_.leaves_at <= now)) {
    seal_frame();
  }
  if (!has_unwritten() && now >= flushed_at_ + cache_time) {
    tape_.trim(durable_end_, 0);
  }
  for (Instant* const retry_at : {&create_retry_at_, &flush_retry_at_}) {
    *retry_at = *retry_at <= now ? Instant::never() : *retry_at;
  }
  if (create_retry_at_ == Instant::never() && creating_.value == 0 &&
      end_.segments <= end_.place.segment) {
    creating_ = disk_.create({DiskFileKind::segment, end_.segments + 1}, new_segment_bytes(),
                             has_large_flushes_);
  }
  if (flush_retry_at_ == Instant::never() && flushing_.value == 0 && !sealed_.empty() &&
      sealed_.front().end.segment <= end_.segments) {
    flush();
  }
}

void Journal::flush() {
  const Frame& frame = sealed_.front();
  std::vector<std::string_view> pieces;
  tape_.list(frame.from, frame.end.offset - frame.from.offset, pieces);
  flushing_ = disk_.write({DiskFileKind::segment, frame.end.segment}, frame.from.offset,
                          std::move(pieces), true);
}

Instant Journal::wake_at() const {
  if (has_failed_) {
    return Instant::never();
  }
  // While frames wait, an answer of the disk or a retry comes first.
  return std::min({create_retry_at_, flush_retry_at_,
                   has_open_ && sealed_.empty() ? open_.leaves_at : Instant::never()});
}

bool Journal::on(const DiskDone& done, std::vector<StoreEvent>& events) {
  if (done.ticket == creating_) {
    creating_ = {};
    if (done.status == DiskStatus::done) {
      ++end_.segments;
      create_lacks_space_ = false;
    } else if (done.status == DiskStatus::no_space) {
      create_retry_at_ = now_ + room_retry;
      create_lacks_space_ = true;
    } else {
      fail({DiskFileKind::segment, end_.segments + 1}, "cannot be created", done, events);
    }
    return true;
  }
  if (done.ticket != flushing_) {
    return false;
  }
  flushing_ = {};
  if (done.status == DiskStatus::done) {
    ++durable_;
    flushed_at_ = now_;
    durable_end_ = sealed_.front().end;
    events.insert(events.end(), sealed_.front().newest.begin(), sealed_.front().newest.end());
    events.insert(events.end(), sealed_.front().votes.begin(), sealed_.front().votes.end());
    if (settings_.append_only) {
      scattered_.add_frame(tape_, sealed_.front().from, durable_end_, settings_.cache_bytes);
    }
    tape_.trim(sealed_.front().end, settings_.cache_bytes);
    sealed_.pop_front();
    flush_lacks_space_ = false;
  } else if (done.status == DiskStatus::no_space) {
    flush_retry_at_ = now_ + room_retry;
    flush_lacks_space_ = true;
  } else {
    fail({DiskFileKind::segment, sealed_.front().end.segment}, "cannot be written", done, events);
  }
  return true;
}

void Journal::fail(DiskFile file, const char* what, const DiskDone& done,
                   std::vector<StoreEvent>& events) {
  if (!has_failed_) {
    events.push_back(StoreFailed{trouble_at(file, 0, 0, what) + reason_of(done)});
  }
  has_failed_ = true;
}

}  // namespace rubus
