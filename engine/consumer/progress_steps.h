// The steps of a progress entry: which consumer received or acknowledged which message.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/base/packed.h"

namespace rubus {

// A step is a number whose lowest two bits say what the rest means.
enum class StepMark : std::uint8_t { consumer, delivered, acknowledged };

// A step holds the distance from the previous sequence, with the sign in the lowest bit.
inline std::uint64_t unfolded(std::uint64_t value, std::uint64_t before) {
  return (value & 1U) == 0 ? before + (value >> 1U) : before - (value >> 1U);
}

class ProgressReader {
 public:
  explicit ProgressReader(std::string_view steps) : reader_(steps) {}

  // Advances to the next delivery or acknowledgement. False at the end or at a malformed step.
  bool next() {
    while (!reader_.failed() && !reader_.is_done()) {
      const std::uint64_t step = reader_.number();
      mark_ = static_cast<StepMark>(step & 3U);
      if (mark_ != StepMark::consumer) {
        sequence_ = unfolded(step >> 2U, sequence_);
        return mark_ <= StepMark::acknowledged;
      }
      consumer_ = static_cast<std::uint32_t>(step >> 2U);
    }
    return false;
  }
  std::uint32_t consumer() const { return consumer_; }
  std::uint64_t sequence() const { return sequence_; }
  bool is_delivery() const { return mark_ == StepMark::delivered; }

 private:
  PackReader reader_;
  StepMark mark_ = StepMark::consumer;
  std::uint32_t consumer_ = 0;
  std::uint64_t sequence_ = 0;
};

}  // namespace rubus
