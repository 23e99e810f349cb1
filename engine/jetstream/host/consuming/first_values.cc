#include "engine/jetstream/host/consuming/first_values.h"

#include <algorithm>
#include <string>

#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/host/stream_replica.h"
#include "engine/text/quoted.h"

namespace rubus {

namespace {

// The pins of displaced messages end with the next commits.
std::uint64_t count_long_pins(const ReplicaState& state) {
  const std::uint64_t all = state.read_pins()->withheld().count();
  return all - (state.displaced() == nullptr ? 0 : std::min(all, state.displaced()->count()));
}

}  // namespace

void FirstValues::begin() {
  if (consumer_.config().is_watcher() && consumer_.left() > 0 &&
      feature_level(context_) >= feature::kept_first_values) {
    home_.writer().record_event(consumer_, {ConsumerEvent::Kind::keep_first_values, 0, 1});
    restart_timer();
  }
}

Instant FirstValues::next_due() const {
  constexpr Duration stall_time_max = seconds(30);
  return consumer_.unread().keeps_first_values() ? active_at_ + stall_time_max : Instant::never();
}

void FirstValues::check_limits() {
  if (!consumer_.unread().keeps_first_values()) {
    return;
  }
  const Stream& stream = home_.stream();
  message_bytes_ = std::max(
      message_bytes_, stream.bytes() / std::max<std::uint64_t>(1, stream.messages().messages()));
  // Half of what get requests may keep in memory. On a disk, a part of the store's reserve.
  const std::uint64_t bytes_max =
      std::max(context_.step.memory.cap(shares::transfer),
               stream.config().storage == StorageKind::file ? stream.bytes() / 8 : 0);
  if (context_.step.now >= next_due()) {
    stop("it does not read");
  } else if (!consumer_.unread().replaced().empty() &&
             count_long_pins(home_.state()) * message_bytes_ > bytes_max) {
    stop("they take too much space");
  }
}

void FirstValues::stop(std::string_view reason) {
  if (!consumer_.unread().replaced().empty()) {
    context_.step.log(LogLevel::warning,
                      "Watcher skips initial values that were replaced, because " +
                          std::string(reason) + ": account=" + in_quotes(home_.account().name()) +
                          " stream=" + in_quotes(home_.stream().config().name) +
                          " consumer=" + in_quotes(consumer_.name()));
  }
  home_.writer().record_event(consumer_, {ConsumerEvent::Kind::keep_first_values, 0, 0});
}

}  // namespace rubus
