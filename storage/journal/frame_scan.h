// FrameScan: reads the frames of a segment one after the other, in large pieces. Where single bits
// are wrong it shows them as they were written, and remembers what the disk should hold.
#pragma once

#include <cstdint>

#include "engine/base/block.h"
#include "engine/base/sorted.h"
#include "storage/journal/disk_requests.h"
#include "storage/ledger/record.h"
#include "storage/ledger/segment_table.h"

namespace rubus {

class FrameScan {
 public:
  // What a byte should be.
  struct Repair {
    char byte = 0;
    // Nothing follows. In the last frame that is no damage: a crash cut the write short here, where
    // only this bit was missing.
    bool is_unwritten = false;
  };
  using Repairs = SortedMap<Place, Repair>;

  // `piece_bytes`: of one read, if no frame is larger. `files`, as they are found at a start: then
  // no frame is believed to be larger than its file, large ones are put right with more patience,
  // and the next piece is read early. Null: the process wrote or proved the frames itself.
  FrameScan(BlockPool& pool, DiskRequests& disk, std::uint32_t piece_bytes,
            const SegmentTable* files)
      : pool_(pool),
        disk_(disk),
        files_(files),
        piece_bytes_(piece_bytes),
        large_tries_(files == nullptr ? 0 : large_tries_at_start) {}

  void go_to(Place place);
  // The frame at place(), which moves on behind it if it is whole. `cut`: it comes with the next
  // answer. `empty` and `broken` stay where they are; at offset 0 that is said of the head of the
  // segment. Of a broken one with a size frame() holds the bytes.
  FrameView next();
  // Where no frame begins: what lies before the next one becomes frame(), and its size that of the
  // view; 0: there is nothing. Reads up to `file_bytes`.
  FrameView skip(std::uint64_t file_bytes);
  void on(const DiskDone& done);

  DiskTicket ticket() const { return ticket_; }  // of the last question

  Place place() const { return place_; }
  const Slice& frame() const { return frame_; }  // the last whole one
  Place frame_place() const { return frame_place_; }
  // frame() and the bytes that were read behind it.
  std::string_view from_frame() const;
  // Its records; `view` is what next() has said of it.
  RecordWalk records(const FrameView& view) const {
    return view.state == FrameState::whole && !view.has_erased
               ? RecordWalk(frame_.view(), frame_place_)
               : RecordWalk(frame_.view(), frame_place_, identity_);
  }
  // From the heads of segments.
  std::uint64_t identity() const { return identity_; }
  void set_identity(std::uint64_t identity) { identity_ = identity; }
  std::uint64_t newest_log() const { return newest_log_; }
  // The hash of the frame before the first of the segment.
  std::uint64_t before() const { return before_; }
  // Bytes that are wrong on the disk, as they should be.
  const Repairs& repairs() const { return repairs_; }

 private:
  // Frames with large bodies that may fail to be put right: of the newest nothing else tells
  // whether it was ever whole.
  static constexpr std::size_t large_tries_at_start = 3;

  FrameState read_segment_head(std::string_view bytes);
  bool put_right();
  std::uint32_t bytes_to_ask(Place place, std::size_t wanted) const;
  void ask(std::uint32_t bytes);
  void ask_early();
  Slice rest() const {  // of what was read, from place() on
    const std::size_t from = place_.offset - read_at_;
    return read_.part(from, read_.size() - from);
  }

  BlockPool& pool_;
  DiskRequests& disk_;
  const SegmentTable* const files_;
  const std::uint32_t piece_bytes_;
  Place place_;
  Slice read_;
  std::uint32_t read_at_ = 0;  // offset of `read_`
  bool is_at_end_ = false;     // the file ends with `read_`
  std::uint32_t asked_ = 0;
  DiskTicket ticket_;
  Slice frame_;
  Place frame_place_;
  std::uint64_t identity_ = 0;
  std::uint64_t newest_log_ = 0;
  std::uint64_t before_ = 0;
  Repairs repairs_;
  std::size_t failures_ = 0;  // to repair one
  std::size_t large_tries_;   // left
};

}  // namespace rubus
