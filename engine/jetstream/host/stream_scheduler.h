// StreamScheduler: requests calls of StreamHost::end_round() and StreamHost::on_timer().
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "engine/jetstream/context/jetstream_context.h"

namespace rubus {

class StreamScheduler {
 public:
  StreamScheduler(JetStreamContext& context, std::uint32_t stream_number)
      : context_(context), number_(stream_number) {}

  void request_end_round() {
    if (!std::exchange(is_listed_, true)) {
      context_.touched.push_back(number_);
    }
  }
  void on_end_round() { is_listed_ = false; }

  // Waits at least a millisecond, because clients choose these times.
  void wake_at(Instant at) { arm(std::max(at, context_.step.now + milliseconds(1))); }
  void wake_next_step() { arm(context_.step.now + nanoseconds(1)); }
  void on_timer() { armed_at_ = Instant::never(); }

 private:
  Timer timer() const { return {armed_at_, {no_connection_slot, number_}, TimerKind::jetstream}; }
  void arm(Instant at) {
    if (at >= armed_at_) {
      return;
    }
    if (armed_at_ != Instant::never()) {
      context_.step.timers.disarm(timer());
    }
    armed_at_ = at;
    context_.step.timers.arm(timer());
  }

  JetStreamContext& context_;
  const std::uint32_t number_;
  bool is_listed_ = false;
  Instant armed_at_ = Instant::never();
};

}  // namespace rubus
