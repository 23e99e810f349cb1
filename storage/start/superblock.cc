#include "storage/start/superblock.h"

#include <algorithm>
#include <utility>

#include "engine/base/checksum.h"
#include "engine/base/packed.h"

namespace rubus {

namespace {

constexpr Duration quiet_time = seconds(1);
constexpr Duration busy_time = seconds(10);  // where it is never quiet
constexpr std::uint64_t file_bytes = 4096;   // at first

DiskFile file_of(std::uint64_t generation) {
  return {DiskFileKind::superblock, static_cast<std::uint32_t>(generation % 2)};
}

bool is_gone(const SegmentUse& use, const Journal& journal) {
  return use.unused_since.segment != 0 && journal.durable_end() >= use.unused_since;
}

std::string write_extension(const Superblock& superblock) {
  Record head;
  head.kind = RecordKind::superblock;
  head.term = superblock.is_append_only.value_or(false) ? 1 : 0;
  head.index = superblock.generation;
  head.sequence = superblock.hole_segment;
  std::string bytes(head_bytes, '\0');
  write_head(bytes.data(), head, {}, superblock.identity);
  return bytes;
}

// A superblock that was overwritten in place can be followed by the extension of an older one.
void read_extension(std::string_view bytes, Superblock& superblock) {
  Record head;
  if (bytes.size() >= head_bytes && read_head(bytes.data(), head, {}, superblock.identity) &&
      head.kind == RecordKind::superblock && head.index == superblock.generation) {
    superblock.is_append_only = head.term == 1;
    superblock.hole_segment = static_cast<std::uint32_t>(head.sequence);
  }
}

}  // namespace

std::string Superblock::write() const {
  std::string body;
  PackWriter writer(body);
  writer.number(newest_log);
  std::uint32_t before = 0;
  for (const Range& range : segments) {
    writer.number(range.first - before);
    writer.number(range.last - range.first);
    writer.number(range.chain);
    before = range.last;
  }
  Record head;
  head.kind = RecordKind::superblock;
  head.size = static_cast<std::uint32_t>(body.size());
  head.term = version;
  head.log = identity;
  head.index = generation;
  head.sequence = number;
  head.check = hash_of(body);
  std::string bytes(head_bytes, '\0');
  write_head(bytes.data(), head, {}, 0);
  return bytes + body + write_extension(*this);
}

bool Superblock::read(std::string_view bytes) {
  Record head;
  if (bytes.size() < head_bytes || !read_head(bytes.data(), head, {}, 0) ||
      head.kind != RecordKind::superblock || bytes.size() - head_bytes < head.size) {
    return false;
  }
  const std::string_view body = bytes.substr(head_bytes, head.size);
  if (hash_of(body) != head.check || head.index == 0) {
    return false;
  }
  generation = head.index;
  version = head.term;
  identity = head.log;
  number = head.sequence;
  if (bytes.size() == file_bytes) {
    is_append_only = false;  // unless the extension tells otherwise
  }
  read_extension(bytes.substr(head_bytes + body.size()), *this);
  PackReader reader(body);
  newest_log = reader.number();
  for (std::uint64_t before = 0; !reader.failed() && !reader.is_done();) {
    const std::uint64_t gap = reader.number();
    const std::uint64_t more = reader.number();
    if (gap > UINT32_MAX || more > UINT32_MAX || before + gap + more > UINT32_MAX) {
      return false;
    }
    segments.push_back({static_cast<std::uint32_t>(before + gap),
                        static_cast<std::uint32_t>(before + gap + more), reader.number()});
    before += gap + more;
  }
  return !reader.failed();
}

void SuperblockPair::open(std::uint64_t generation, bool has_first, bool has_second,
                          std::uint32_t hole_segment) {
  hole_segment_ = hole_segment;
  opened_ = generation;
  generation_ = generation;
  exists_[0] = has_first;
  exists_[1] = has_second;
}

void SuperblockPair::finish_step(Instant now, const Journal& journal, Ledger& ledger,
                                 std::uint64_t batch_bytes) {
  now_ = now;
  if (journal.has_failed()) {
    due_at_ = Instant::never();
    stop_ = Stop::none;
    return;
  }
  if (seen_number_ != journal.durable_number()) {
    seen_number_ = journal.durable_number();
    due_at_ = std::min(now + quiet_time, std::max(now, written_at_ + busy_time));
    // The journal has found space. It must not use all of it, because removals wait for this write.
    retry_at_ = {};
  }
  if (writing_.value != 0) {
    return;
  }
  if (stop_ != Stop::none) {
    if (!journal.has_unwritten() && std::exchange(stop_, Stop::begun) == Stop::due &&
        number_ != journal.durable_number()) {
      write(journal, ledger);
    }
    due_at_ = Instant::never();
    return;
  }
  look_at_unused(journal, ledger);
  const StoreSettings& settings = journal.settings();
  const bool can_wait = settings.append_only && waiting_bytes_ < batch_bytes && !journal.is_full();
  if (!is_written() || (!can_wait && (has_waiting_ || journal.durable_end().segment != segment_))) {
    due_at_ = now;
  } else if (has_waiting_) {
    due_at_ = std::min(due_at_, written_at_ + quiet_time);
  }
  if (wake_at() <= now) {
    write(journal, ledger);
  }
}

// Removes the segments that neither superblock names. They count until the disk has done it: files
// go in any order, and what a younger one says may be about an older one.
void SuperblockPair::look_at_unused(const Journal& journal, Ledger& ledger) {
  has_waiting_ = false;
  waiting_bytes_ = 0;
  SegmentTable& segments = ledger.segments();
  for (const std::uint32_t segment : segments.unused()) {
    if (Place{segment + 1, 0} >= journal.durable_end()) {
      break;  // the segment with the newest frame stays
    }
    SegmentUse& use = segments.all().find(segment)->second;
    if (use.is_leaving) {
      continue;
    }
    if (use.unused_since.segment == 0) {
      use.unused_since = journal.end().place;
    }
    if (use.unlisted_in != 0 && use.unlisted_in < generation_) {
      use.is_leaving = true;
      removing_[disk_.remove({DiskFileKind::segment, segment}).value] = segment;
    } else if (is_gone(use, journal)) {
      has_waiting_ = true;
      waiting_bytes_ += use.file_bytes;
    }
  }
}

void SuperblockPair::write(const Journal& journal, Ledger& ledger) {
  Superblock next;
  next.generation = generation_ + 1;
  next.version = format_version;
  next.identity = journal.identity();
  next.number = journal.durable_number();
  next.newest_log = ledger.newest_log();
  const bool append_only = journal.settings().append_only;
  next.is_append_only = append_only;
  next.hole_segment = hole_segment_;
  for (auto& [segment, use] : ledger.segments().all()) {
    if (Place{segment, 0} >= journal.durable_end() || next.number == 0) {
      break;
    }
    if (is_gone(use, journal)) {
      use.unlisted_in = use.unlisted_in == 0 ? next.generation : use.unlisted_in;
    } else if (!next.segments.empty() && next.segments.back().last + 1 == segment) {
      next.segments.back().last = segment;
      next.segments.back().chain = use.chain;
    } else {
      next.segments.push_back({segment, segment, use.chain});
    }
  }
  const DiskFile file = file_of(next.generation);
  bytes_ = next.write();
  if (append_only && std::exchange(exists_[file.number], false)) {
    disk_.remove(file);
  }
  is_creating_ = !exists_[file.number];
  if (is_creating_) {
    writing_ = disk_.create(file, append_only ? 0 : file_bytes);
  } else {
    write_bytes();
  }
  number_ = next.number;
  segment_ = journal.durable_end().segment;
  due_at_ = Instant::never();
  written_at_ = now_;
}

void SuperblockPair::write_bytes() {
  const DiskFile file = file_of(generation_ + 1);
  writing_ = disk_.write(file, 0, {bytes_}, true);
}

bool SuperblockPair::on(const DiskDone& done, Journal& journal, Ledger& ledger,
                        std::vector<StoreEvent>& events) {
  const auto removed = removing_.find(done.ticket.value);
  if (removed != removing_.end()) {
    // Its tombstones and erasures must outlive the file. Recovery finds it again.
    if (done.status == DiskStatus::failed) {
      journal.fail({DiskFileKind::segment, removed->second}, "cannot be deleted", done, events);
    } else {
      ledger.remove_segment(removed->second);
      journal.on_removed(removed->second);
    }
    removing_.erase(removed);
    return true;
  }
  if (done.ticket != writing_) {
    return false;
  }
  const DiskFile file = file_of(generation_ + 1);
  writing_ = {};
  if (std::exchange(is_creating_, false) && done.status == DiskStatus::done) {
    exists_[file.number] = true;
    write_bytes();
  } else if (done.status == DiskStatus::done) {
    ++generation_;
  } else if (is_final_error(done.status)) {
    journal.fail(file, "cannot be written", done, events);
  } else {  // no room, also for the file itself
    exists_[file.number] = done.status == DiskStatus::no_space && exists_[file.number];
    retry_at_ = now_ + quiet_time;
    due_at_ = now_;
  }
  return true;
}

}  // namespace rubus
