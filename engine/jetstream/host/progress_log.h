// ProgressLog: deliveries and acknowledgements that the leader has applied but not yet appended.
// They become one progress entry before any other entry, so the log keeps the order of events.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "engine/consumer/progress_steps.h"
#include "engine/jetstream/host/stream_log.h"

namespace rubus {

class ProgressLog {
 public:
  bool empty() const { return steps_.empty(); }

  void add(std::uint32_t consumer, StepMark mark, std::uint64_t sequence) {
    select(consumer);
    // The inverse of unfolded().
    add_step(mark, sequence >= sequence_ ? (sequence - sequence_) << 1U
                                         : ((sequence_ - sequence) << 1U) | 1U);
    sequence_ = sequence;
  }

  void add(std::uint32_t consumer, const ConsumerEvent& event) {
    select(consumer);
    add_step(StepMark::event, static_cast<std::uint64_t>(event.kind));
    PackWriter writer(steps_);
    writer.number(event.sequence);
    writer.signed_number(event.value);
    if (event.has_text()) {
      writer.text(event.text);
    }
  }

  // Appends an entry even if there are no steps.
  void append_to(StreamLog& log, WallTime wall, bool is_urgent) {
    const std::string steps = std::exchange(steps_, {});
    consumer_ = 0;
    sequence_ = 0;
    log.append(EntryKind::progress, is_urgent, [&](PackWriter& writer) {
      writer.signed_number(wall.nanoseconds);
      writer.text(steps);
    });
  }

 private:
  void select(std::uint32_t consumer) {
    if (std::exchange(consumer_, consumer) != consumer) {
      add_step(StepMark::consumer, consumer);
    }
  }
  void add_step(StepMark mark, std::uint64_t value) {
    PackWriter(steps_).number((value << 2U) | static_cast<std::uint64_t>(mark));
  }

  std::string steps_;
  std::uint32_t consumer_ = 0;  // of the last step
  std::uint64_t sequence_ = 0;  // of the last step
};

}  // namespace rubus
