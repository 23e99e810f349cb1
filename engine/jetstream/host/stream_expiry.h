// StreamExpiry: on the leader, removes messages past max_age or their TTL and writes delete
// markers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/jetstream/host/publish_admission.h"
#include "engine/jetstream/host/stream_writer.h"
#include "engine/stream/expiry_clock.h"
#include "engine/stream/future_messages.h"

namespace rubus {

class StreamExpiry {
 public:
  StreamExpiry(const StepContext& step, Stream& stream, StreamWriter& writer,
               PublishAdmission& admission)
      : step_(step), stream_(stream), writer_(writer), admission_(admission) {}

  // Removes a bounded number of messages. If more have expired, next_due() is in the past.
  void expire();
  Instant next_due();
  // True if a message may have expired by `time`. Its index page tells, which expire() loads.
  bool is_due_by(WallTime time) {
    const std::optional<WallTime> expiry = stream_.next_expiry();
    return expiry.has_value() && *expiry <= time &&
           (next_due() <= step_.now || !stream_.messages().pages().wanted().empty());
  }

 private:
  std::vector<std::string> subjects_to_mark(const std::vector<std::uint64_t>& expired) const;
  void write_markers(const std::vector<std::string>& subjects);

  const StepContext& step_;
  Stream& stream_;
  StreamWriter& writer_;
  PublishAdmission& admission_;
  ExpiryClock clock_;
  FutureMessages future_messages_;
};

}  // namespace rubus
