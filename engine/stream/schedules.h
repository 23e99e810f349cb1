// Message schedules: a stored message with Nats-Schedule produces messages on a target subject.
//
// A produced message names its schedule and the next time, so storing it advances or ends the
// schedule in the same log entry. See engine/decisions/0036-counters-and-schedules.md.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "engine/base/packed.h"
#include "engine/base/sorted.h"
#include "engine/stream/api_error.h"
#include "engine/stream/message_table.h"
#include "engine/stream/message_view.h"
#include "engine/stream/publish_headers.h"

namespace rubus {

class Stream;

// Validates the schedule headers of a message from a client.
std::optional<ApiError> check_schedule(const Stream& stream, const MessageView& message,
                                       const PublishHeaders& headers);
// For a message of an atomic batch whose Nats-Scheduler names the subject of an `earlier` one.
std::optional<ApiError> check_cancellation_of(const PublishHeaders& earlier,
                                              const MessageView& message,
                                              const PublishHeaders& headers);

// The header block of the message that `schedule`, due at `due`, produces from `content`.
std::string scheduled_headers(const MessageView& schedule, const MessageView& content, WallTime due,
                              WallTime now);

// When each schedule is due. A schedule rolls up its subject, so it is the first message there.
class ScheduleTable {
 public:
  using Queue = SortedSet<std::pair<WallTime, std::uint64_t>>;  // time and sequence

  const Queue& queue() const { return queue_; }
  std::optional<WallTime> due(std::uint64_t sequence) const;
  void set(std::uint64_t sequence, WallTime time);
  void erase(std::uint64_t sequence);
  // After the message was added to `subject`. Returns a subject to purge, or null.
  const StreamSubject* on_stored(const MessageTable& messages, const StreamSubject& subject,
                                 const MessageView& message, const PublishHeaders& headers);

  std::uint64_t memory_bytes() const { return queue_.size() * 56; }
  void write(PackWriter& writer) const;
  void read(PackReader& reader);

 private:
  Queue queue_;
  SortedMap<std::uint64_t, WallTime> due_;
};

}  // namespace rubus
