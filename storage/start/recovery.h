// Recovery: what a store does between its start and its first wish.
//
// Lists the directory and reads the superblocks; has the journal surveyed; reads the parts of the
// checkpoints; tells them and the entries behind them. It refuses with a sentence where it cannot
// prove that it tells all that was ever promised.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "engine/seam/store.h"
#include "storage/journal/disk_requests.h"
#include "storage/journal/frame_scan.h"
#include "storage/journal/journal.h"
#include "storage/journal/store_settings.h"
#include "storage/ledger/ledger.h"
#include "storage/start/superblock.h"
#include "storage/start/survey.h"

namespace rubus {

class Recovery {
 public:
  Recovery(BlockPool& pool, const StoreSettings& settings, DiskRequests& disk, Ledger& ledger)
      : settings_(settings),
        disk_(disk),
        ledger_(ledger),
        survey_(pool, disk, ledger, holes_, piece_bytes_of(settings)),
        scan_(pool, disk, piece_bytes_of(settings), &ledger.segments()) {}

  void start() { disk_.list(); }
  void on(const DiskDone& done, std::vector<StoreEvent>& events);

  bool is_done() const { return state_ == State::done; }
  const Survey& survey() const { return survey_; }
  // What is left as it is, or to other nodes.
  std::string damage() const {
    const std::string& damage = survey_.damage();
    return damage + (damage.empty() || losses_.empty() ? "" : "; ") + losses_;
  }
  const Holes& holes() const { return holes_; }
  std::vector<LostLog> take_lost();
  const FrameScan::Repairs& repairs() const { return repairs_; }
  bool is_repairing() const { return state_ == State::repairing; }
  std::uint64_t generation() const { return known_.generation; }  // of the newest superblock
  bool has_superblock(std::size_t number) const { return has_superblock_[number]; }

 private:
  enum class State : std::uint8_t {
    listing,
    superblocks,
    surveying,
    loading,
    proving,  // reads what it is going to tell
    telling,
    repairing,  // single bits, where they are wrong
    done,
    failed
  };
  // Small enough for the processor's cache: a start reads as fast as it looks at what it has read.
  static std::uint32_t piece_bytes_of(const StoreSettings& settings) {
    constexpr std::uint32_t most = std::uint32_t{256} << 10U;
    return std::clamp(settings.segment_bytes / 64, settings.recovery_read_bytes_min, most);
  }

  struct WantedPart {
    std::uint64_t log;
    std::uint64_t key;
    RecordKind kind;
    PartPlace part;
  };

  bool is_deferred(std::uint64_t log, std::uint64_t key) const {
    return is_deferrable_part(key) && deferring_.contains(log);
  }
  void take(const DiskDone& done, std::vector<StoreEvent>& events);
  void on_listing(const DiskDone& done, std::vector<StoreEvent>& events);
  void on_superblock(const DiskDone& done, std::vector<StoreEvent>& events);
  void begin_survey(std::vector<StoreEvent>& events);
  void end_survey(std::vector<StoreEvent>& events);
  void begin_load(std::vector<StoreEvent>& events);
  struct PartsRead {  // one question for parts that are neighbours
    Place place;
    std::uint32_t bytes = 0;
    std::size_t end = 0;  // in wanted_
  };
  PartsRead parts_from(std::size_t at) const;
  void ask_for_parts();
  bool take_part(const WantedPart& wanted, std::string_view record);
  bool take_repaired(const WantedPart& wanted, std::string_view record);
  void load(const DiskDone& done, std::vector<StoreEvent>& events);
  void lose_state(std::uint64_t id, const std::string& why);
  void name_loss(const std::string& text);
  bool is_any_shared() const;
  void begin_proving(std::vector<StoreEvent>& events);
  void read_entries(State state, std::vector<StoreEvent>& events);
  bool has_more_frames();
  RecordWalk walk_frame(const FrameView& view, Slice& bytes);
  void prove_frame(const FrameView& view);
  void end_proving(std::vector<StoreEvent>& events);
  static std::uint64_t last_proven(const Log& log);
  void begin_telling(std::vector<StoreEvent>& events);
  void tell(std::vector<StoreEvent>& events);
  void tell_frame(const FrameView& view, std::vector<StoreEvent>& events);
  static bool note_shared(SharedLog& shared, const RecordWalk& walk, bool is_next);
  void end_telling(std::vector<StoreEvent>& events);
  void repair();
  void fail(const std::string& text, std::vector<StoreEvent>& events,
            StoreFault fault = StoreFault::damaged);

  const StoreSettings& settings_;
  DiskRequests& disk_;
  Ledger& ledger_;
  State state_ = State::listing;
  std::vector<DiskListing::File> segments_;
  std::array<bool, 2> has_superblock_{};
  std::size_t superblocks_asked_ = 0;
  Superblock known_;
  Holes holes_;
  Survey survey_;
  std::vector<WantedPart> wanted_;  // by place
  std::size_t at_ = 0;              // in wanted_
  std::size_t asked_end_ = 0;       // those from at_ to here are being read
  SortedMap<std::uint64_t, std::vector<CheckpointPart>> parts_;
  SortedSet<std::uint64_t> deferring_;  // logs whose deferrable parts are only listed
  FrameScan scan_;
  std::uint64_t last_frame_ = 0;                    // its hash
  SortedMap<std::uint64_t, std::uint64_t> told_;    // up to this index, by log
  SortedMap<std::uint64_t, SequenceSet> unproven_;  // numbers that entries behind a gap brought
  std::string losses_;
  SortedMap<std::uint64_t, LostLog> lost_;  // logs of this node alone
  FrameScan::Repairs repairs_;
  std::size_t repairing_ = 0;  // writes under way
};

}  // namespace rubus
