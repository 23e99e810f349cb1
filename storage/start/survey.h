// Survey: reads the journal at start and notes what it holds.
//
// Of a full segment it reads the contents, of others every frame. Where frames end, the recovery
// table decides what that means. What a torn flush left behind the end is overwritten with zeros,
// durably, so that a place is written only once; and the last frame is written again, because a
// process that died may have left its last flush in the page cache only. For an append-only
// journal see append_only_tail.h.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/block.h"
#include "storage/journal/disk_requests.h"
#include "storage/journal/frame_scan.h"
#include "storage/journal/journal.h"
#include "storage/ledger/ledger.h"
#include "storage/start/holes.h"
#include "storage/start/recovery_table.h"
#include "storage/start/superblock.h"

namespace rubus {

class Survey {
 public:
  Survey(BlockPool& pool, DiskRequests& disk, Ledger& ledger, Holes& holes,
         std::uint32_t piece_bytes)
      : pool_(pool),
        disk_(disk),
        ledger_(ledger),
        holes_(holes),
        piece_bytes_(piece_bytes),
        scan_(pool, disk, piece_bytes, &ledger.segments()) {}

  // `known`: the newest superblock; without one the heads of the segments must do.
  void start(std::vector<DiskListing::File> segments, const Superblock& known,
             const StoreSettings& settings);
  void on(const DiskDone& done);

  bool is_done() const { return state_ == State::done; }
  const std::string& refusal() const { return refusal_; }  // why the store does not start
  const std::string& damage() const { return damage_; }    // what is left as it is
  // The first of them are listed, of the others only that there are more.
  void name_damage(Place place, std::uint64_t bytes, std::string_view what);
  const JournalEnd& end() const { return end_; }
  // Where the last frame begins; segment 0: there is none.
  Place last_frame() const { return last_frame_; }
  std::uint64_t identity() const { return identity_; }
  const FrameScan::Repairs& repairs() const { return scan_.repairs(); }
  struct FrameEnd {
    Place place;
    std::uint64_t chain = 0;  // hash of the frame that ends there
  };
  // `segment` is the first with an entry behind a checkpoint: a place there, as late as is known,
  // before which no such entry is. Not for logs that several nodes share.
  FrameEnd first_to_tell(std::uint32_t segment) const;

 private:
  enum class State : std::uint8_t {
    reloading,
    naming,    // looks for a segment that tells the identity
    contents,  // of a full segment
    frames,
    next_head,  // does the next segment follow?
    behind,     // what is there behind the last frame?
    salvage,    // what can be read between here and the next frame?
    zeros,
    done,
  };
  struct Dirt {
    Place place;
    std::size_t bytes;
  };
  struct Milestone {  // how far the logs reached there
    FrameEnd at;
    std::vector<std::pair<std::uint64_t, std::uint64_t>> last_indexes;  // by log
  };
  struct Hurt {  // a record whose head is well and whose body is not
    Record record;
    Place place;
  };

  std::uint32_t segment() const { return segments_[at_].file.number; }
  std::uint64_t size_of(std::uint32_t segment) const;
  // From one piece to the next: what may be the beginning of a head is read once more.
  std::uint32_t piece_step() const { return piece_bytes_ - head_bytes + 1; }
  void refuse(const std::string& text);
  void read(Place place, std::uint64_t bytes);

  void begin_reading();
  void on_name(std::string_view bytes);
  void begin_segment();
  std::uint32_t bytes_for_contents(std::size_t at);
  void on_contents(std::string_view bytes);
  bool take_contents(const Record& head, std::string_view body);
  void scan();
  void note_records(RecordWalk walk);
  void note_milestone();
  void end_frames();
  bool is_whole_before_gap() const;
  void on_next_head(std::string_view bytes);
  void look_behind(Place place);
  void read_behind();
  void on_behind(std::string_view bytes);
  bool find_frame(std::string_view bytes);
  bool has_head_of_frame() const {  // at stop_
    return stopped_.state == FrameState::broken && stopped_.size > 0;
  }
  bool is_known_frame() const;
  bool stops_at_hole() const;
  void decide(const Evidence& evidence);
  void salvage();
  void on_salvage(std::string_view bytes);
  void name_hurt();
  void go_on_behind_damage();
  void end_journal();
  void truncate();
  void write_zeros();

  BlockPool& pool_;
  DiskRequests& disk_;
  Ledger& ledger_;
  Holes& holes_;
  const std::uint32_t piece_bytes_;
  State state_ = State::naming;
  std::vector<DiskListing::File> segments_;
  // How much of a segment's end is read for its footer. The guess follows the sizes of recent
  // footers, but is fixed for a segment once it was read early.
  std::uint32_t footer_guess_ = std::uint32_t{64} << 10U;
  std::vector<std::uint32_t> footer_reads_;  // parallel to segments_; 0: not fixed yet
  std::size_t at_ = 0;                       // in segments_
  bool is_blank_ = true;  // no segment that was looked at for a name has anything in it
  std::uint64_t identity_ = 0;
  std::uint64_t known_number_ = 0;
  std::vector<Superblock::Range> known_ranges_;
  FrameScan scan_;
  Place last_frame_;
  JournalEnd end_;
  bool is_linked_ = false;         // the next frame must name end_.chain
  Place stop_;                     // where frames ended
  FrameView stopped_;              // what was there
  Place behind_;                   // what is being read
  Place next_frame_;               // behind the damage
  bool is_next_linked_ = false;    // it names the last whole frame: none is lost
  bool has_zeros_behind_ = false;  // enough for a flush
  std::vector<Dirt> dirt_;
  Slice zeros_;
  std::size_t zeroing_ = 0;    // writes under way
  std::size_t reloading_ = 0;  // requests under way
  bool has_superblock_ = false;
  bool append_only_ = false;
  bool passes_over_ = false;
  std::string refusal_;
  std::string damage_;
  std::size_t damages_ = 0;
  std::vector<Hurt> hurt_;
  std::vector<Milestone> milestones_;  // in the newest segment whose frames were read
};

}  // namespace rubus
