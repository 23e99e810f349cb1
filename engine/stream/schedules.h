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
#include "engine/schedule/schedule_pattern.h"
#include "engine/schedule/time_zone.h"
#include "engine/stream/api_error.h"
#include "engine/stream/index/table_blocks.h"
#include "engine/stream/message_table.h"
#include "engine/stream/message_view.h"
#include "engine/stream/publish_headers.h"

namespace rubus {

class Stream;

// Empty for UTC.
std::string_view schedule_zone(const MessageView& schedule);
// None if it is invalid.
std::optional<SchedulePattern> schedule_pattern(const MessageView& message);
// None if the schedule is invalid or never due.
std::optional<WallTime> first_occurrence(const MessageView& schedule, const TimeZone& zone);

// Comes before check_schedule(). `zones` is JetstreamOptions::time_zones.
std::optional<ApiError> check_schedule_zone(const Stream& stream, const MessageView& message,
                                            const PublishHeaders& headers, std::string_view zones);
// Validates the other schedule headers of a message from a client.
std::optional<ApiError> check_schedule(const Stream& stream, const MessageView& message,
                                       const PublishHeaders& headers);
// For a message of an atomic batch whose Nats-Scheduler names the subject of an `earlier` one.
std::optional<ApiError> check_cancellation_of(const PublishHeaders& earlier,
                                              const MessageView& message,
                                              const PublishHeaders& headers);

// The header block of the message that `schedule`, due at `due`, produces from `content`.
std::string scheduled_headers(const MessageView& schedule, const MessageView& content, WallTime due,
                              WallTime now, const TimeZone& zone);

// When each schedule is due. A schedule runs only while it is the last message of its subject.
// Applying a message uses no time zone rules, which may differ between replicas: a new schedule
// with a zone is due at once, and the leader then postpones it to its first occurrence.
class ScheduleTable {
 public:
  using Queue = SortedSet<std::pair<WallTime, std::uint64_t>>;  // time and sequence

  explicit ScheduleTable(TableBlocks& blocks) : blocks_(&blocks) {}

  const Queue& queue() const { return queue_; }
  std::optional<WallTime> due(std::uint64_t sequence) const;
  void set(std::uint64_t sequence, WallTime time);
  void erase(std::uint64_t sequence);
  // After the message was added to `subject`. Returns a subject to purge, or null.
  const StreamSubject* on_stored(const MessageTable& messages, const StreamSubject& subject,
                                 const MessageView& message, const PublishHeaders& headers);

  void clear(Disposal* disposal) {
    Disposal::clear(disposal, due_, memory_bytes() / 2);
    Disposal::clear(disposal, queue_, memory_bytes() / 2);
  }
  std::uint64_t memory_bytes() const { return queue_.size() * 56; }
  // Of the sequences in [first, end).
  void write(PackWriter& writer, std::uint64_t first, std::uint64_t end) const;
  void read(PackReader& reader);

 private:
  TableBlocks* blocks_;
  Queue queue_;
  SortedMap<std::uint64_t, WallTime> due_;
};

}  // namespace rubus
