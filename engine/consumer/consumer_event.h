// ConsumerEvent: a change of a consumer's state other than a delivery or an acknowledgement.
// Stored as a step of a progress entry from feature level 2 on, so kinds are never renumbered.
#pragma once

#include <cstdint>

namespace rubus {

struct ConsumerEvent {
  enum class Kind : std::uint8_t {
    nak = 0,             // `value` is the delay in nanoseconds
    in_progress = 1,     // the ack timer restarts
    dead_letter = 2,     // the message has reached max_deliver
    reset = 3,           // delivery starts again at `sequence`
    filter_changed = 4,  // an interest stream removes what no consumer needs any more
    ack_floor = 5,       // a cumulative ack named the redelivery with consumer sequence `value`
  };
  static constexpr Kind last_kind = Kind::ack_floor;
  // The `value` of a reset that skips all but the last stored message of each subject.
  static constexpr std::int64_t selects_last_per_subject = 1;

  Kind kind = Kind::nak;
  std::uint64_t sequence = 0;
  std::int64_t value = 0;

  bool may_release_messages() const { return kind == Kind::reset || kind == Kind::filter_changed; }
};

}  // namespace rubus
