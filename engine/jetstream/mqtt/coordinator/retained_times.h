// RetainedTimes: decides between a stored retained message and one that arrives late, after an
// outage or as a will. The later publish wins, and no wall clock is consulted (ADR 111).
//
// StoreTimes knows when a message was stored. This remembers, for one term, the publish times that
// differ from that, and those of wills, statuses and deletions.
#pragma once

#include "engine/jetstream/mqtt/coordinator/recent_notes.h"
#include "engine/jetstream/mqtt/coordinator/state_log.h"
#include "engine/mqtt_state/publish_time.h"

namespace rubus::mqtt_state {

class RetainedTimes {
 public:
  explicit RetainedTimes(StateLog& log) : log_(log) {}

  // After the topic's retained message was replaced or deleted.
  void note(std::string_view subject, const PublishTime& time, bool is_will);
  // A status is a retained message on the topic of its publisher's will, or of an unknown one.
  void note_status(std::string_view subject, const PublishTime& time) {
    statuses_.set(subject, time);
  }
  bool may_have_status_after(std::string_view subject, const PublishTime& time) const;
  // A message that could not be stored will come again as a backfill. It is to win then against
  // what it would have replaced now, unless that was certainly published later.
  void note_refused(std::string_view subject, const PublishTime& time);
  // Whether the topic has a later message than one published at `time`. Stream messages below
  // `seen_sequence` are earlier, and so are those whose age this server does not know.
  bool is_outdated(std::string_view subject, const PublishTime& time,
                   std::uint64_t seen_sequence) const;
  // Whether a message has waited through an outage or was abandoned in a pause, and its topic has
  // had a later one.
  bool is_overtaken(std::string_view subject, const PublishTime& time, bool is_abandoned) const;
  // Whether the topic's retained message has this sequence or a later one, or is known to have been
  // deleted after `time`. A deletion has no sequence.
  bool has_changed(std::string_view subject, std::uint64_t sequence, const PublishTime& time) const;
  // Whether the topic's last message is known to be a will.
  bool ends_with_will(std::string_view subject) const;
  // Whether that will was stored after `at`.
  bool ends_with_will_after(std::string_view subject, Instant at) const;

 private:
  struct Note {
    PublishTime time;
    bool is_will = false;
    Instant noted_at;
  };

  const StreamSubject* find_stored(std::string_view subject) const;

  StateLog& log_;
  RecentNotes<Note, 8192> notes_{log_.context.step};  // by subject
  RecentNotes<PublishTime, 1024> statuses_{log_.context.step};
};

}  // namespace rubus::mqtt_state
