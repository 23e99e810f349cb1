// StreamExpiry: on the leader, removes messages past max_age or their TTL and writes delete
// markers.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "engine/jetstream/host/consuming/recent_commits.h"
#include "engine/jetstream/host/publish_admission.h"
#include "engine/jetstream/host/stream_replica.h"
#include "engine/stream/expiry_clock.h"
#include "engine/stream/future_messages.h"

namespace rubus {

class StreamExpiry {
 public:
  StreamExpiry(JetStreamContext& context, Stream& stream, StreamReplica& replica,
               const PublishAdmission& admission)
      : context_(context), stream_(stream), replica_(replica), admission_(admission) {}

  void on_leading();
  void on_commit() { last_expirable(); }
  // Lets all present messages expire, however recent their commit is.
  void end_grace();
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
  void log_lag();
  std::uint64_t last_expirable();
  // A lag can outlast max_age for the sake of a long TTL.
  Duration age_lead(WallTime lagging) const {
    return clock_.right_for(step_.now) >= stream_.config().max_age ? step_.wall - lagging
                                                                   : Duration();
  }
  std::vector<std::string> subjects_to_mark(const std::vector<std::uint64_t>& expired) const;
  // Returns the subjects whose markers do not fit.
  std::vector<std::string> write_markers(const std::vector<std::string>& subjects, bool may_evict);
  bool writes_markers() const { return stream_.config().delete_marker_ttl > Duration(); }
  // A sealed stream takes no markers, so it keeps the values, as in nats-server.
  bool is_frozen() const { return writes_markers() && stream_.config().is_sealed; }
  // For capacity in the log, or for the end of a leadership transfer.
  bool waits_for_commits() const;
  bool admit_marker(const MessageView& marker, const PublishHeaders& headers);

  JetStreamContext& context_;
  const StepContext& step_ = context_.step;
  Stream& stream_;
  StreamReplica& replica_;
  const PublishAdmission& admission_;
  ExpiryClock clock_;
  FutureMessages future_messages_;
  RecentCommits recent_commits_;
  Instant retry_at_;  // while the due messages are in their grace period, or about to run
};

}  // namespace rubus
