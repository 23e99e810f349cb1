// ConsumerEvent: a change of a consumer's state other than a delivery or an acknowledgement.
// Stored as a step of a progress entry from feature level 2 on, so kinds are never renumbered.
#pragma once

#include <cstdint>
#include <string_view>

namespace rubus {

struct ConsumerEvent {
  enum class Kind : std::uint8_t {
    nak = 0,             // `value` is the delay in nanoseconds
    in_progress = 1,     // the ack timer restarts
    dead_letter = 2,     // the message has reached max_deliver
    reset = 3,           // delivery starts again at `sequence`
    filter_changed = 4,  // an interest stream removes what no consumer needs any more
    ack_floor = 5,       // a cumulative ack moved the floor to consumer sequence `value`
    held_back = 6,       // passed over for now, because its key is blocked
    leaving = 7,         // on its way to the dead-letter stream; `value` is 1 if it was terminated
    released = 8,        // a held message no longer matches, or a leaving one cannot be read
    redriven = 9,        // `text` is a copy of the message, and `value` the stream's last sequence
    set_aside = 10,      // leaving, but no longer pending; `value` as for `leaving`
    handed_over =
        11,  // `text` is the leader's pin and pace for its successor; empty: no longer valid
    keep_first_values = 12,  // `value` is 1 to begin and 0 to stop; see UnreadMessages::replaced()
    replaced_value_sent = 13,  // a delivery of one of those, or of a displaced message
    finished = 14,       // corrupt on every replica, or acknowledged after a reset had passed it
    reselected = 15,     // last_per_subject chooses its first values again, for a new filter
    searched = 16,       // no unread message up to `sequence` matches; a new filter starts after it
    endless_pulls = 17,  // `text` lists the inboxes of the pulls that never time out
  };
  static constexpr Kind last_kind = Kind::endless_pulls;
  // The `value` of a reset that skips all but the last stored message of each subject.
  static constexpr std::int64_t selects_last_per_subject = 1;

  Kind kind = Kind::nak;
  std::uint64_t sequence = 0;
  std::int64_t value = 0;
  std::string_view text = {};  // of `leaving`: the client's reason

  bool has_text() const {
    return kind == Kind::leaving || kind == Kind::redriven || kind == Kind::handed_over ||
           kind == Kind::endless_pulls;
  }
  bool needs_consumer_settings() const { return kind >= Kind::held_back; }
  bool needs_last_values() const {
    return kind == Kind::reselected || (kind == Kind::reset && value == selects_last_per_subject);
  }
  bool may_release_messages() const { return kind == Kind::reset || kind == Kind::filter_changed; }
};

}  // namespace rubus
