#include "storage/space/space_manager.h"

#include <algorithm>
#include <utility>

namespace rubus {

namespace {

constexpr std::uint64_t mebibyte = std::uint64_t{1} << 20U;
constexpr std::uint64_t reserve_files_max = 8;
constexpr std::uint64_t initial_reserve = 16 * mebibyte;
constexpr std::uint64_t segments_per_reserve_file = 8;
// The margin holds what was admitted before the disk became full, and the copies of compaction.
constexpr std::uint64_t margin_segments = 8;
constexpr std::uint64_t usual_margin = 32 * mebibyte;
constexpr std::uint64_t margins_per_disk = 32;  // at least

constexpr Duration measure_interval = seconds(1);
// SeaweedFS caches its answer for 20 s, and its master learns sizes every 5 s.
constexpr Duration network_staleness = seconds(30);
// The reserve would fit again at once, and the next flush would fail like the last.
constexpr Duration hidden_limit_wait = seconds(10);
constexpr Duration checkpoint_wait = seconds(5);
constexpr Duration urgent_checkpoint_wait = milliseconds(500);
constexpr std::uint64_t delay_max_ms = 750;

constexpr std::uint64_t minus_or_zero(std::uint64_t from, std::uint64_t bytes) {
  return from - std::min(from, bytes);
}

}  // namespace

SpaceManager::SpaceManager(const StoreSettings& settings, Journal& journal, const Ledger& ledger,
                           DiskRequests& disk)
    : settings_(settings),
      journal_(journal),
      ledger_(ledger),
      disk_(disk),
      reserve_(disk),
      capacity_(settings.append_only ? network_staleness : Duration()) {}

// ---- sizes --------------------------------------------------------------------------------------

// With the segments that are still to be created for what was appended.
std::uint64_t SpaceManager::journal_bytes() const {
  const JournalEnd& end = journal_.end();
  const std::uint64_t missing =
      settings_.append_only ? 0 : minus_or_zero(std::uint64_t{end.place.segment} + 1, end.segments);
  return ledger_.segments().file_bytes() + missing * settings_.segment_bytes;
}

std::uint64_t SpaceManager::free_bytes() const {
  return minus_or_zero(capacity_.bytes(), journal_bytes() + reserve_.bytes());
}

std::uint64_t SpaceManager::available(std::uint64_t capacity) const {
  const std::uint64_t journal = journal_bytes();
  return minus_or_zero(capacity, journal + reserve_for(journal));
}

std::uint64_t SpaceManager::margin(std::uint64_t capacity) const {
  const std::uint64_t usual = std::max(usual_margin, margin_segments * settings_.segment_bytes);
  return std::clamp<std::uint64_t>(capacity / margins_per_disk, 4, usual);
}

// A segment with its index and the file system's own blocks.
std::uint64_t SpaceManager::reserve_file_bytes() const {
  return settings_.segment_bytes + settings_.segment_bytes / 16;
}

std::uint64_t SpaceManager::reserve_for(std::uint64_t journal_size) const {
  const std::uint64_t bytes = std::max(initial_reserve, journal_size / segments_per_reserve_file);
  return std::clamp<std::uint64_t>(bytes / settings_.segment_bytes, 1, reserve_files_max) *
         reserve_file_bytes();
}

// ---- the disk -----------------------------------------------------------------------------------

bool SpaceManager::on(const DiskDone& done, Instant now) {
  if (!settings_.keeps_reserve) {
    return false;
  }
  const bool has_report = done.status == DiskStatus::done && done.report != nullptr;
  if (!has_listing_) {
    has_listing_ = has_report;
    if (has_report) {
      reserve_.adopt(done.report->listing);
      // Recovery writes, too.
      const bool looks_full = done.report->listing.free_bytes < settings_.segment_bytes / 2;
      must_release_ = settings_.starts_full || looks_full;
      has_run_out_ = settings_.starts_full;
      refill_at_ = has_run_out_ && !looks_full ? now + hidden_limit_wait : refill_at_;
    }
    return false;
  }
  capacity_.note_size(size());
  if (done.ticket == measuring_) {
    measuring_ = {};
    has_measured_ = true;
    if (has_report) {
      capacity_.end_measurement(done.report->listing.free_bytes);
    }
    return true;
  }
  const bool was_releasing = reserve_.is_releasing();
  const bool is_own = reserve_.on(done);
  if (done.status == DiskStatus::no_space) {
    has_run_out_ = true;
    must_release_ = must_release_ || (!is_own && !was_releasing);
  }
  if (done.status != DiskStatus::done) {
    refill_at_ = now + measure_interval;
  }
  if (is_own && was_releasing) {
    journal_.retry_now();
  }
  return is_own;
}

void SpaceManager::finish_step(Instant now, bool is_ready) {
  check_deadline(now);
  if (!has_listing_) {
    return;
  }
  // Appends have no preallocated space, and a network file system reports the lack at fsync.
  const bool is_about_to_fail = settings_.append_only && free_bytes() < settings_.segment_bytes / 2;
  if (!reserve_.is_busy() && (std::exchange(must_release_, false) || is_about_to_fail) &&
      !reserve_.empty()) {
    reserve_.release();
  }
  if (journal_.has_failed()) {
    return;
  }
  if (is_ready && has_measured_ && !reserve_.is_busy()) {
    adjust_reserve(now);
  }
  if (measuring_.value == 0 && now >= measure_at_ &&
      (!has_measured_ || is_full() || measured_end_ != journal_.end().place)) {
    capacity_.begin_measurement(now, size());
    measuring_ = disk_.measure();
    measured_end_ = journal_.end().place;
    measure_at_ = now + measure_interval;
  }
}

void SpaceManager::adjust_reserve(Instant now) {
  const std::uint64_t journal = journal_bytes();
  const std::uint64_t slack = segments_per_reserve_file / 2 * settings_.segment_bytes;
  if (reserve_.bytes() - reserve_.next_release() >= reserve_for(journal + slack)) {
    reserve_.release();
  } else if (reserve_.bytes() < reserve_for(journal) && now >= refill_at_ && !journal_.is_full() &&
             free_bytes() >= reserve_file_bytes() + settings_.segment_bytes) {
    reserve_.create(reserve_file_bytes());
  }
}

Instant SpaceManager::wake_at() const {
  const bool polls = has_listing_ && is_full() && measuring_.value == 0 && !journal_.has_failed();
  return std::min(checkpoint_at_, polls ? measure_at_ : Instant::never());
}

// ---- the engine ---------------------------------------------------------------------------------

// The wait gathers small drops, which a purge does not need.
void SpaceManager::note_drop(Instant now, std::uint64_t sequences) {
  constexpr std::uint64_t purge_sequences_min = 8192;
  const bool is_urgent = is_full() || sequences >= purge_sequences_min;
  checkpoint_at_ =
      std::min(checkpoint_at_, now + (is_urgent ? urgent_checkpoint_wait : checkpoint_wait));
}

bool SpaceManager::is_checkpoint_worthwhile() const {
  std::uint64_t dropped = 0;
  for (const auto& [id, log] : ledger_.logs()) {
    dropped += log.messages.bytes_of(log.unsaved);
    if (dropped >= settings_.segment_bytes) {
      return true;
    }
  }
  return false;
}

// What the journal can still take, less a quarter of the reserve for elections and purges. Free
// space does not count beyond the reserve, because its measurement may be out of date.
std::uint64_t SpaceManager::spare_bytes() const {
  const std::uint64_t segment = settings_.segment_bytes;
  const std::uint64_t whole = reserve_for(journal_bytes());
  std::uint64_t left = 0;
  if (settings_.append_only) {
    const std::uint64_t with_released = std::min(whole, reserve_.bytes() + reserve_file_bytes());
    left = std::min(minus_or_zero(with_released, journal_.unwritten_bytes()),
                    minus_or_zero(capacity_.bytes(), journal_bytes()));
  } else {
    const JournalEnd& end = journal_.end();
    const std::uint64_t created = (std::uint64_t{end.segments} + 1) * segment;
    const std::uint64_t used =
        end.place.segment * segment + std::min<std::uint64_t>(end.place.offset, segment);
    // A frame that is larger than a segment extends its file only when it is written.
    left = minus_or_zero(created + reserve_.bytes() * segment / reserve_file_bytes(),
                         used + journal_.unwritten_bytes());
  }
  const std::uint64_t spare = minus_or_zero(left, whole / 4);
  return spare - spare % (segment / 16);  // so that not every write is reported
}

SpaceChanged SpaceManager::next_state() const {
  if (journal_.is_blocked() && reserve_.empty()) {
    return {true, SpaceLeft::none};
  }
  const std::uint64_t left = available(capacity_.bytes());
  const std::uint64_t least = margin(capacity_.bytes());
  if (has_run_out_ || journal_.is_full() || left < least / 4) {
    return {true, SpaceLeft::for_control, spare_bytes()};
  }
  if (left < (is_full() ? least + least / 4 : least)) {
    return {true, SpaceLeft::for_replication};
  }
  return {};
}

void SpaceManager::report(Instant now, std::vector<StoreEvent>& events) {
  has_run_out_ = has_run_out_ && (must_release_ || reserve_.is_busy() ||
                                  reserve_.bytes() < reserve_for(journal_bytes()));
  const SpaceChanged next = next_state();
  if (next.is_full != state_.is_full || next.left != state_.left ||
      next.spare_bytes != state_.spare_bytes) {
    state_ = next;
    events.emplace_back(next);
  }
  // Entries keep their segment until a checkpoint covers them.
  if (is_full() && checkpoint_segment_ != journal_.end().place.segment) {
    checkpoint_segment_ = journal_.end().place.segment;
    note_drop(now);
  }
  check_deadline(now);
  if (std::exchange(is_checkpoint_due_, false) && (is_full() || is_checkpoint_worthwhile())) {
    events.emplace_back(CheckpointWanted{});
  }
}

void SpaceManager::check_deadline(Instant now) {
  if (checkpoint_at_ <= now) {
    checkpoint_at_ = Instant::never();
    is_checkpoint_due_ = true;
  }
}

// ---- compaction ---------------------------------------------------------------------------------

SpacePressure SpaceManager::pressure() const {
  // Also on a larger disk the store aims at the volume that max_file_store is three quarters of.
  const std::uint64_t stored = std::max(settings_.max_file_bytes, ledger_.segments().live_bytes());
  const std::uint64_t capacity = settings_.max_file_bytes == 0
                                     ? capacity_.bytes()
                                     : std::min(capacity_.bytes(), stored + stored / 3);
  const std::uint64_t margins = is_full() ? 0 : available(capacity) / margin(capacity);
  SpacePressure pressure;
  if (margins < 2) {
    pressure.divisor = SpacePressure::highest;
  } else if (margins < 8) {
    pressure.divisor = margins < 4 ? 8 : 4;
  }
  pressure.is_full = is_full();
  pressure.is_ledger_large = ledger_.memory_bytes() > settings_.ledger_bytes;
  if (is_full()) {
    const bool has_next_segment = !settings_.append_only && !journal_.is_full();
    const std::uint64_t free = free_bytes() + reserve_.bytes();
    // A copy that exceeds that segment competes with the preallocation of the one after it.
    const std::uint64_t segment = settings_.segment_bytes;
    pressure.writable =
        std::max(free, has_next_segment ? segment + std::min(free, segment / 4) : 0);
  }
  return pressure;
}

// Replacing a superblock costs a network volume more than removing a segment does. But the copies
// of compaction must not reach the margin while their sources wait, and on a full disk compaction
// itself waits for each removal.
std::uint64_t SpaceManager::removal_batch_bytes() const {
  const std::uint64_t capacity = capacity_.bytes();
  const std::uint64_t spare = is_full() ? 0 : minus_or_zero(available(capacity), margin(capacity));
  return std::max<std::uint64_t>(settings_.segment_bytes / 2,
                                 std::min(spare, ledger_.segments().file_bytes() / 16));
}

// Grows with the square of the way from two margins to one. Control entries on a full disk pass.
Duration SpaceManager::delay() const {
  const std::uint64_t least = margin(capacity_.bytes());
  const std::uint64_t way = std::min(least, minus_or_zero(2 * least, available(capacity_.bytes())));
  const std::uint64_t wait_ms = is_full() ? 0 : delay_max_ms * way / least * way / least;
  return milliseconds(static_cast<std::int64_t>(wait_ms));
}

}  // namespace rubus
