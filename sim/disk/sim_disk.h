// SimDisk: the data directory of a shard. It outlives processes, but not all of it does.
//
// Carries out operations one after the other, or in any order that the seam allows. What was
// written and not synced survives the death of the process; of a loss of power each sector of it
// survives or does not, by seed. An operation that was under way is done in part. Beyond that it
// has the faults that it is told to have. A disk that stalls is one that nobody lets work.
//
// A write that fails leaves what Linux leaves: its bytes are read until the power is gone, also by
// the next process, and no later sync brings them to the disk unless they are written again.
//
// A chunked disk models SeaweedFS, which keeps a file as a list of timestamped chunks. Where two
// writes overlap, the next process may read the older one. Every flush sends the whole list.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/block.h"
#include "engine/base/random.h"
#include "engine/seam/disk.h"

namespace rubus {

class SimDisk {
 public:
  static constexpr std::uint64_t page_bytes = 4096;

  explicit SimDisk(std::uint64_t seed) : random_(seed, "disk") {}

  void ask(const DiskOp& op);
  bool is_idle() const { return queue_.empty(); }
  // From now on operations pass others, as on several threads (engine/seam/disk.h).
  void let_overtake() { may_overtake_ = true; }
  // The oldest operation that was asked for, or one that may pass it.
  DiskDone carry_out(BlockPool& pool);

  // A power cut during a write to a segment then destroys the whole unit in which the write began,
  // as flash without power-loss protection can. Only writes after all earlier data are affected.
  void tear_whole_units(std::uint64_t bytes) { torn_unit_ = bytes; }
  void set_chunked(bool is_chunked) { is_chunked_ = is_chunked; }
  // A file that loses an unsynced write ends there, instead of keeping zeros in its place.
  void set_exact_sizes(bool are_exact) { has_exact_sizes_ = are_exact; }
  // The length of the chunk list that the oldest waiting operation sends; 0 unless chunked.
  std::uint64_t chunks_of_next() const;
  std::uint64_t longest_chunk_list() const { return longest_chunk_list_; }  // of any flush so far
  std::uint64_t overlapping_writes() const { return overlapping_writes_; }  // while chunked

  std::uint64_t synced_writes() const { return synced_writes_; }

  void kill_process() { end_process(); }
  void lose_power();

  // The next write is acknowledged and done elsewhere, or not at all.
  enum class WriteFault : std::uint8_t { none, lost, misdirected };
  void spoil_next_write(WriteFault fault) {
    write_fault_ = fault;
    is_damaged_ = true;
  }
  // The next operation of this kind ends so, or the one that many behind it.
  void fail_next(DiskAction action, DiskStatus status, std::uint64_t behind = 0) {
    failure_ = {action, status};
    well_before_failure_ = behind;
  }
  // Every operation fails for as long as this is set.
  void set_outage(bool is_out) { is_out_ = is_out; }
  void set_mount_lost(bool is_lost) { is_out_ = is_mount_lost_ = is_lost; }
  std::uint64_t quarantines() const { return quarantines_; }
  std::uint64_t quarantined_bytes() const { return quarantined_bytes_; }
  void forget_failure() { failure_.reset(); }
  void set_room(std::uint64_t bytes) { room_ = bytes; }  // for all files together
  // A limit that free space does not show, and that an append meets only at its sync.
  void set_quota(std::uint64_t more_bytes) { quota_ = used_bytes() + more_bytes; }
  // From the first call on, removed files count against the quota until the next, as on SeaweedFS.
  void vacuum() { garbage_bytes_ = 0; }
  std::uint64_t written_bytes() const { return written_bytes_; }
  std::uint64_t wrong_reads() const { return wrong_reads_; }  // short, or with zeros
  // Reads that would bring this text end so, while all else works. `done` ends the fault.
  void fail_reads(DiskStatus status, std::string_view text = {}) {
    read_status_ = status;
    unreadable_text_ = text;
    are_reads_short_ = false;
    hole_bytes_ = 0;
    zeros_from_.reset();
    is_damaged_ = true;
  }
  // Reads of segments succeed with only a part of their bytes, or none. fail_reads() ends that.
  void shorten_reads() { are_reads_short_ = is_damaged_ = true; }
  // Reads succeed, but with zeros: in all segments, in every other stretch of them, or in some
  // whole files, superblocks included. fail_reads() ends that.
  void zero_reads();
  // The same, for all bytes of the journal from this one on.
  void zero_reads_from(DiskFile file, std::uint64_t offset) {
    zeros_from_ = {file, offset};
    is_damaged_ = true;
  }
  void fill() { room_ = used_bytes(); }
  void empty() { room_ = usual_room; }
  void flip_bit(DiskFile file, std::uint64_t bit);
  void overwrite(DiskFile file, std::uint64_t offset, std::string_view bytes) {
    write(files_.at(file), offset, bytes);
    is_damaged_ = true;
  }
  void truncate(DiskFile file, std::uint64_t size) {
    shorten(file, size);
    is_damaged_ = true;
  }
  void lose_file(DiskFile file) {
    files_.erase(file);
    is_damaged_ = true;
  }
  // The page is again what it was before it was last written.
  void roll_back(DiskFile file, std::uint64_t page);

  // Whether a fault may ever have changed or hidden synced data.
  bool is_damaged() const { return is_damaged_; }

  std::vector<DiskFile> files() const;
  std::vector<std::uint64_t> pages_of(DiskFile file) const;  // that were ever written
  bool is_of_last_flush(DiskFile file, std::uint64_t page) const;
  // As a process would read it now.
  std::string read(DiskFile file, std::uint64_t offset, std::uint64_t size) const;
  std::uint64_t size_of(DiskFile file) const;

 private:
  static constexpr std::uint64_t sector_bytes = 512;
  static constexpr std::uint64_t usual_room = std::uint64_t{1} << 40U;

  struct Asked {
    DiskOp op;
    std::string bytes;  // of a write, copied: the writer may die before it is carried out
  };
  struct File {
    std::uint64_t size = 0;
    std::map<std::uint64_t, std::string> pages;       // without those never written
    std::map<std::uint64_t, std::string> unsynced;    // what they held at the last sync
    std::set<std::uint64_t> forgotten;                // of them: a sync leaves them out
    std::map<std::uint64_t, std::string> older;       // and before the last write
    std::map<std::uint64_t, std::string> last_flush;  // `unsynced` before the last sync
    std::optional<std::uint64_t> synced_size;         // if it has grown since the last sync
    std::uint64_t chunks = 0;
    std::map<std::uint64_t, std::string> stale;  // by offset: older bytes that win after a restart
  };

  DiskStatus act(const Asked& asked, DiskDone& done, BlockPool& pool);
  std::optional<DiskStatus> act_on_directory(DiskAction action);
  DiskStatus fail(const Asked& asked, DiskStatus status);
  DiskStatus write(const Asked& asked);
  std::string read_with_faults(const DiskOp& op);
  void add_chunk(File& file, const Asked& asked);
  void reload(DiskFile name);
  void end_at_first_loss(DiskFile name, const std::map<std::uint64_t, std::string>& written);
  Asked take_next();
  std::uint64_t used_bytes() const;
  std::uint64_t quota_bytes() const { return used_bytes() + garbage_bytes_.value_or(0); }
  void shorten(DiskFile name, std::uint64_t size);
  void tear_unit();
  void end_process();
  void do_in_part(const Asked& asked);
  static void write(File& file, std::uint64_t offset, std::string_view bytes);
  static void sync(File& file);

  RandomStream random_;
  std::map<DiskFile, File> files_;
  std::deque<Asked> queue_;
  bool may_overtake_ = false;
  bool is_out_ = false;
  bool is_mount_lost_ = false;
  bool is_damaged_ = false;
  std::uint64_t quarantines_ = 0;
  std::uint64_t quarantined_bytes_ = 0;
  std::uint64_t torn_unit_ = 0;
  bool is_chunked_ = false;
  bool has_exact_sizes_ = false;
  std::uint64_t longest_chunk_list_ = 0;
  std::uint64_t overlapping_writes_ = 0;
  std::uint64_t synced_writes_ = 0;
  WriteFault write_fault_ = WriteFault::none;
  std::optional<std::pair<DiskAction, DiskStatus>> failure_;
  std::uint64_t well_before_failure_ = 0;  // operations
  std::uint64_t room_ = usual_room;
  std::uint64_t quota_ = usual_room;
  std::optional<std::uint64_t> garbage_bytes_;
  std::uint64_t written_bytes_ = 0;
  DiskStatus read_status_ = DiskStatus::done;
  std::string unreadable_text_;
  bool are_reads_short_ = false;
  std::uint64_t wrong_reads_ = 0;
  std::uint64_t hole_bytes_ = 0;
  std::uint64_t hole_shift_ = 0;
  std::uint64_t zeroed_files_ = 0;  // a bit for each superblock, and for segments by their number
  std::optional<std::pair<DiskFile, std::uint64_t>> zeros_from_;
};

}  // namespace rubus
