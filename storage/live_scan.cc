#include "storage/live_scan.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "engine/base/checksum.h"
#include "engine/base/ensure.h"

namespace rubus {

namespace {

constexpr std::uint32_t contents_guess_bytes = std::uint32_t{16} << 10U;
// Ranges with less between them are read together, up to the size of one of the Cleaner's pieces.
constexpr std::uint32_t joined_gap_divisor = 512;  // of the file
constexpr std::uint32_t joined_bytes_max = std::uint32_t{1} << 20U;

bool are_records_whole(std::string_view bytes, Place place, std::uint64_t identity) {
  RecordWalk walk(bytes, place, identity);
  while (walk.next()) {
    if (!walk.is_body_whole() && !walk.is_body_erased()) {
      return false;
    }
  }
  return !walk.is_broken();
}

}  // namespace

void LiveScan::begin(std::uint32_t segment, std::uint64_t identity) {
  ensure(!is_reading() && !is_planning() && unread_.empty(), "one segment is scanned at a time");
  segment_ = segment;
  identity_ = identity;
  file_bytes_ = static_cast<std::uint32_t>(ledger_.segments().at(segment).file_bytes);
  Contents copied;
  copied.messages = scattered_.messages_in(segment, identity);
  plan_ = {std::move(copied), segment_uses().value_or(0)};
  is_plan_from_copies_ = true;
  needs_contents_ = false;
}

void LiveScan::request_contents() {
  needs_contents_ = true;
  unread_.push_back({file_bytes_ - std::min(file_bytes_, contents_guess_bytes), file_bytes_});
}

LiveScan::Piece LiveScan::next(WorkBudget& work) {
  if (plan_.has_value() && find_ranges(*plan_, work)) {
    if (!adopt(*plan_) && is_plan_from_copies_) {
      request_contents();
    }
    is_plan_from_copies_ = false;
    plan_.reset();
  }
  if (piece_.bytes.empty() && !is_reading() && !unread_.empty()) {
    read(unread_.front());
    unread_.pop_front();
  }
  return std::exchange(piece_, {});
}

void LiveScan::read(Range range) {
  const Place place{segment_, range.begin};
  if (const std::string_view copy = copy_of(range);
      !needs_contents_ && !copy.empty() && are_records_whole(copy, place, identity_)) {
    piece_ = {place, Slice::copy_of(pool_, copy)};
    return;
  }
  asked_ = range;
  ticket_ = disk_.read({DiskFileKind::segment, segment_}, range.begin, range.end - range.begin);
}

bool LiveScan::on(const DiskDone& done) {
  if (!is_reading() || done.ticket != ticket_) {
    return false;
  }
  ticket_ = {};
  const Place place{segment_, asked_.begin};
  const bool is_complete =
      done.status == DiskStatus::done && done.bytes.size() == asked_.end - asked_.begin;
  if (is_complete && needs_contents_) {
    on_contents(done.bytes.view());
  } else if (is_complete && are_records_whole(done.bytes.view(), place, identity_)) {
    piece_ = {place, done.bytes};
  } else {
    unread_.clear();
  }
  return true;
}

void LiveScan::on_contents(std::string_view bytes) {
  if (bytes.size() < head_bytes) {
    return;
  }
  const std::size_t head_at = bytes.size() - head_bytes;
  const Place place{segment_, asked_.end - head_bytes};
  Record head;
  if (!read_head(bytes.data() + head_at, head, place, identity_) ||
      head.kind != RecordKind::contents || head.size > place.offset) {
    return;
  }
  if (head.size > head_at) {
    unread_.push_back({place.offset - head.size, asked_.end});
    return;
  }
  needs_contents_ = false;
  const std::string_view body = bytes.substr(head_at - head.size, head.size);
  Contents contents;
  contents.segment = segment_;
  if (hash_of(body) == head.check && contents.read_body(body, place.offset - head.size)) {
    plan_ = {std::move(contents), segment_uses().value_or(0)};
  }
}

std::optional<std::uint64_t> LiveScan::segment_uses() const {
  const auto segment = ledger_.segments().all().find(segment_);
  return segment == ledger_.segments().all().end()
             ? std::nullopt
             : std::optional<std::uint64_t>(segment->second.uses);
}

bool LiveScan::find_ranges(Plan& plan, WorkBudget& work) {
  constexpr std::uint64_t work_per_run = 20;
  const Contents& contents = plan.contents;
  while (plan.next_messages < contents.messages.size() && !work.is_spent()) {
    const auto& [id, noted] = contents.messages[plan.next_messages++];
    work.charge(work_per_run);
    const Log* const log = ledger_.find(id);
    if (log == nullptr) {
      continue;
    }
    for (auto run = log->messages.find(noted.first);
         run != log->messages.runs().end() && run->first <= noted.last; ++run) {
      const Place place = run->second.place;
      if (place.segment == segment_ && plan.seen.emplace(id, run->first).second) {
        plan.ranges.push_back({place.offset, place.offset + run->second.bytes});
        plan.uses += run->second.live;
      }
    }
  }
  while (plan.next_other < contents.others.size() && !work.is_spent()) {
    const auto& [record, offset] = contents.others[plan.next_other++];
    work.charge(work_per_part_lookup);
    if (is_live(record, {segment_, offset})) {
      plan.ranges.push_back({offset, offset + head_bytes + record.size});
      ++plan.uses;
    }
  }
  return !work.is_spent();
}

// The ranges have to account for every use of the segment: the copy of a message declares the
// earlier ones of its run unwanted, so no run may be read in part. A count that has changed between
// the slices proves nothing.
bool LiveScan::adopt(Plan& plan) {
  if (segment_uses() != plan.segment_uses || plan.uses != plan.segment_uses) {
    return false;
  }
  std::vector<Range>& ranges = plan.ranges;
  std::ranges::sort(ranges, {}, [](Range range) { return std::pair(range.begin, range.end); });
  const std::uint32_t gap_max = file_bytes_ / joined_gap_divisor;
  for (const Range range : ranges) {
    Range* const last = unread_.empty() ? nullptr : &unread_.back();
    if (last != nullptr &&
        (range.begin < last->end ||
         (range.begin - last->end <= gap_max && range.end - last->begin <= joined_bytes_max &&
          copy_of(range).empty()))) {
      last->end = std::max(last->end, range.end);
    } else {
      unread_.push_back(range);
    }
  }
  return true;
}

// Of a record that brings no message.
bool LiveScan::is_live(const Record& record, Place place) {
  if (ledger_.tombstones().contains(place) || ledger_.erasures().contains(place)) {
    return true;
  }
  const Log* const log = ledger_.find(record.log);
  if (log == nullptr) {
    return false;
  }
  if (record.kind == RecordKind::part || record.kind == RecordKind::dropped) {
    const Log::Parts& parts = record.kind == RecordKind::part ? log->parts : log->dropped_chunks;
    const auto part = parts.find(record.index);
    return part != parts.end() && part->second.place == place;
  }
  return log->commit == place || (log->shared != nullptr && log->shared->vote_place == place);
}

}  // namespace rubus
