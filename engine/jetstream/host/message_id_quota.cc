#include "engine/jetstream/host/message_id_quota.h"

#include <algorithm>

#include "engine/base/text_number.h"

namespace rubus {

namespace {

// A snapshot of a stream carries all its ids at once.
constexpr std::uint64_t stream_id_bytes_max = std::uint64_t{64} << 20U;
// A stream may use this much even if others have taken the shared quota: enough for ten UUIDs a
// second in the default window.
constexpr std::uint64_t stream_id_bytes_min = std::uint64_t{96} << 10U;

}  // namespace

std::uint64_t MessageIdQuota::shared_limit() const { return step_.memory.limit() / 5; }

bool MessageIdQuota::admits(const StreamLog& log, std::size_t bytes, WallTime time) {
  const DuplicateWindow& ids = stream_.message_ids();
  const std::uint64_t own = ids.bytes() + bytes;
  const bool has_quota = own <= stream_id_bytes_min ||
                         step_.memory.used(MemoryUse::message_ids) + bytes <= shared_limit();
  const bool fits =
      own <= stream_id_bytes_max && has_quota && log.admits({Demand::growth, ids.bytes(), bytes});
  if (fits || ids.would_free(time - stream_.config().duplicate_window, bytes)) {
    return true;
  }
  ++refused_;
  if (step_.now >= next_log_) {
    next_log_ = step_.now + seconds(10);
    step_.log(LogLevel::warning,
              "JetStream stream '" + account_.name() + " > " + stream_.config().name +
                  "' has no memory for more message ids (" + number_text(ids.size()) + " held, " +
                  number_text(refused_) +
                  " publishes refused): shorten duplicate_window or raise the memory limit");
  }
  return false;
}

// Monotonic time decides, so no id goes early whatever this replica's wall clock says.
void MessageIdQuota::release_if_idle(const StreamLog& log) {
  const bool is_worth_it = charge_.bytes() > stream_id_bytes_min ||
                           step_.memory.used(MemoryUse::message_ids) > shared_limit() / 2;
  const bool has_expired = step_.now >= added_at_ + stream_.config().duplicate_window;
  expired_at_ = has_expired ? std::min(expired_at_, step_.now) : Instant::never();
  // The window may have been raised while this replica was away. What it reads first after a pause
  // is old news. Yet a replica without a leader must not keep the quota from all other streams.
  const bool is_needed = step_.memory.used(MemoryUse::message_ids) > shared_limit() / 8 * 7;
  if (is_worth_it && has_expired && (is_needed || log.is_current_at(expired_at_ + seconds(1)))) {
    stream_.message_ids().clear();
    update();
  }
}

}  // namespace rubus
