// ProgressLog: deliveries and acknowledgements that the leader has applied but not yet appended.
// They become one progress entry before any other entry, so the log keeps the order of events.
#pragma once

#include <cstddef>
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
    end_run();
    PackWriter writer(steps_);
    writer.number(event.sequence);
    writer.signed_number(event.value);
    if (event.has_text()) {
      writer.text(event.text);
    }
  }

  // Appends an entry even if there are no steps.
  [[gnu::noinline]] void append_to(StreamLog& log, WallTime wall, bool is_urgent) {
    end_run();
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
    const std::uint64_t step = (value << 2U) | static_cast<std::uint64_t>(mark);
    if (step == repeated_) {
      ++repeats_;
    } else {
      begin_run(step);
    }
  }
  [[gnu::noinline]] void begin_run(std::uint64_t step) {
    end_run();
    PackWriter(steps_).number(step);
    repeated_ = step < 0x80 ? step : no_step;
  }
  void end_run() {
    if (repeats_ > 0) {
      steps_.append(std::exchange(repeats_, 0), static_cast<char>(repeated_));
    }
    repeated_ = no_step;
  }

  static constexpr std::uint64_t no_step = 0;  // no consumer has the number 0

  std::string steps_;
  std::uint32_t consumer_ = 0;  // of the last step
  std::uint64_t sequence_ = 0;  // of the last step
  // Consecutive messages give equal steps of one byte. steps_ lacks `repeats_` of them.
  std::uint64_t repeated_ = no_step;
  std::size_t repeats_ = 0;
};

}  // namespace rubus
