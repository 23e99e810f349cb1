#include "storage/journal/frame_scan.h"

#include <algorithm>
#include <vector>

#include "storage/journal/flipped_bit.h"

namespace rubus {

namespace {

constexpr std::uint64_t skipped_bytes_max = std::uint64_t{64} << 20U;
constexpr std::size_t failures_max = 32;  // a disk full of flaws does not hold up the start

}  // namespace

void FrameScan::go_to(Place place) {
  place_ = place;
  read_ = {};
  read_at_ = place.offset;
  is_at_end_ = false;
}

std::string_view FrameScan::from_frame() const {
  const bool is_in_read = frame_place_.segment == place_.segment &&
                          frame_place_.offset >= read_at_ &&
                          frame_place_.offset - read_at_ + frame_.size() <= read_.size();
  return is_in_read ? read_.view().substr(frame_place_.offset - read_at_) : frame_.view();
}

// One more than the file has shows where it ends. The size of a frame is a word of that file.
std::uint32_t FrameScan::bytes_to_ask(Place place, std::size_t wanted) const {
  if (files_ != nullptr) {
    const auto file = files_->all().find(place.segment);
    const std::uint64_t size = file == files_->all().end() ? 0 : file->second.file_bytes;
    wanted =
        std::min<std::uint64_t>(wanted, size - std::min<std::uint64_t>(place.offset, size) + 1);
  }
  return std::max(static_cast<std::uint32_t>(wanted), piece_bytes_);
}

void FrameScan::ask(std::uint32_t bytes) {
  read_ = {};
  read_at_ = place_.offset;
  asked_ = bytes_to_ask(place_, bytes);
  ticket_ = disk_.read({DiskFileKind::segment, place_.segment}, place_.offset, asked_);
}

void FrameScan::on(const DiskDone& done) {
  read_ = done.bytes;
  is_at_end_ = read_.size() < asked_;
  if (files_ != nullptr && !is_at_end_) {
    ask_early();
  }
}

// The heads tell where the piece will end that next() looks at, and so where the next one begins.
// Where they do not, nothing is lost: then next() asks.
void FrameScan::ask_early() {
  std::size_t at = place_.offset == 0 ? head_bytes : 0;
  std::size_t wanted = head_bytes;
  Record head;
  while (at + wanted <= read_.size()) {
    if (!read_head(read_.data() + at, head,
                   {place_.segment, read_at_ + static_cast<std::uint32_t>(at)}, identity_) ||
        head.kind != RecordKind::frame) {
      return;
    }
    wanted = std::size_t{head_bytes} + head.size;
    if (at + wanted <= read_.size()) {
      at += wanted;
      wanted = head_bytes;
    }
  }
  const Place next{place_.segment, read_at_ + static_cast<std::uint32_t>(at)};
  disk_.read_early({DiskFileKind::segment, next.segment}, next.offset, bytes_to_ask(next, wanted));
}

FrameState FrameScan::read_segment_head(std::string_view bytes) {
  if (bytes.size() < head_bytes) {
    return is_at_end_ ? FrameState::empty : FrameState::cut;
  }
  Record head;
  if (!read_head(bytes.data(), head, place_, 0) || head.kind != RecordKind::segment) {
    return is_zero(bytes.substr(0, head_bytes)) ? FrameState::empty : FrameState::broken;
  }
  identity_ = head.log;
  before_ = head.check;
  newest_log_ = std::max(newest_log_, head.sequence);
  place_ = place_ + head_bytes;
  return FrameState::whole;
}

FrameView FrameScan::skip(std::uint64_t file_bytes) {
  const std::uint64_t left = file_bytes - std::min<std::uint64_t>(place_.offset, file_bytes);
  const Slice rest = this->rest();
  FrameView view;
  if (left > skipped_bytes_max) {
    return view;
  }
  if (rest.size() < left && !is_at_end_) {
    ask(static_cast<std::uint32_t>(left));
    view.state = FrameState::cut;
    return view;
  }
  view.state = FrameState::broken;
  view.size = static_cast<std::uint32_t>(rest.size());
  for (std::uint32_t at = 1; at + head_bytes <= rest.size(); ++at) {
    if (rest.data()[at + kind_at] == static_cast<char>(RecordKind::frame) &&
        read_head(rest.data() + at, view.head, place_ + at, identity_)) {
      view.size = at;
      break;
    }
  }
  frame_ = rest.part(0, view.size);
  frame_place_ = place_;
  return view;
}

// False: more than single bits are wrong.
bool FrameScan::put_right() {
  if (failures_ == failures_max) {
    return false;
  }
  const Slice found = rest();
  Record head;
  const bool tries_hard = large_tries_ > 0 && found.size() >= head_bytes &&
                          read_head(found.data(), head, place_, identity_) &&
                          head.size > flip_body_max;
  const std::vector<ByteRepair> repairs = find_flipped_bits(
      found.view(), place_, identity_, tries_hard ? flip_body_max_at_start : flip_body_max);
  if (repairs.empty()) {
    ++failures_;
    large_tries_ -= tries_hard ? 1 : 0;
    return false;
  }
  for (const ByteRepair& each : repairs) {
    const bool is_unwritten = is_zero(found.view().substr(each.at));
    repairs_.insert_or_assign(place_ + each.at, Repair{each.byte, is_unwritten});
  }
  read_ = repaired_copy(pool_, found, repairs);
  read_at_ = place_.offset;
  return true;
}

FrameView FrameScan::next() {
  FrameView view;
  if (place_.offset == 0) {
    view.state = read_segment_head(read_.view());
    if (view.state == FrameState::cut) {
      ask(head_bytes);
    }
    if (view.state != FrameState::whole) {
      return view;
    }
  }
  view = look_at_frame(rest().view(), place_, identity_);
  if (view.state == FrameState::broken && put_right()) {
    view = look_at_frame(rest().view(), place_, identity_);
  }
  const Slice rest = this->rest();
  if (view.state == FrameState::cut) {
    if (is_at_end_) {
      view.state = is_zero(rest.view()) ? FrameState::empty : FrameState::broken;
      if (view.state == FrameState::empty || rest.size() < head_bytes) {
        view.size = 0;  // no head tells one
      }
    } else {
      ask(view.size);
    }
  }
  if (view.state == FrameState::whole || (view.state == FrameState::broken && view.size > 0)) {
    frame_ = rest.part(0, std::min<std::size_t>(view.size, rest.size()));
    frame_place_ = place_;
  }
  if (view.state == FrameState::whole) {
    place_ = place_ + view.size;
  }
  return view;
}

}  // namespace rubus
