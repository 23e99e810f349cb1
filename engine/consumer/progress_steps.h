// The steps of a progress entry: which consumer received or acknowledged which message.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/base/packed.h"
#include "engine/consumer/consumer_event.h"

namespace rubus {

// A step is a number whose lowest two bits say what the rest means.
// For an event the rest is its kind, and its sequence, value and any text follow.
enum class StepMark : std::uint8_t { consumer, delivered, acknowledged, event };

// A step holds the distance from the previous sequence, with the sign in the lowest bit.
inline std::uint64_t unfolded(std::uint64_t value, std::uint64_t before) {
  return (value & 1U) == 0 ? before + (value >> 1U) : before - (value >> 1U);
}

class ProgressReader {
 public:
  explicit ProgressReader(std::string_view steps) : reader_(steps) {}

  // Advances to the next delivery, acknowledgement or event. False at the end or at a malformed
  // step.
  bool next() {
    while (!reader_.failed() && !reader_.is_done()) {
      const std::uint64_t step = reader_.number();
      mark_ = static_cast<StepMark>(step & 3U);
      if (mark_ == StepMark::event) {
        if ((step >> 2U) > static_cast<std::uint64_t>(ConsumerEvent::last_kind)) {
          reader_.fail();
        }
        event_.kind = static_cast<ConsumerEvent::Kind>(step >> 2U);
        event_.sequence = reader_.number();
        event_.value = reader_.signed_number();
        event_.text = event_.has_text() ? reader_.text() : std::string_view();
        return !reader_.failed();
      }
      if (mark_ != StepMark::consumer) {
        sequence_ = unfolded(step >> 2U, sequence_);
        return true;
      }
      consumer_ = static_cast<std::uint32_t>(step >> 2U);
    }
    return false;
  }
  std::uint32_t consumer() const { return consumer_; }
  std::uint64_t sequence() const { return sequence_; }
  bool is_delivery() const { return mark_ == StepMark::delivered; }
  // Null for other steps. An event does not change sequence().
  const ConsumerEvent* event() const { return mark_ == StepMark::event ? &event_ : nullptr; }
  bool failed() const { return reader_.failed(); }

 private:
  PackReader reader_;
  StepMark mark_ = StepMark::consumer;
  std::uint32_t consumer_ = 0;
  std::uint64_t sequence_ = 0;
  ConsumerEvent event_;
};

}  // namespace rubus
