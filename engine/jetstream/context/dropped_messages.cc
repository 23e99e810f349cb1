#include "engine/jetstream/context/dropped_messages.h"

#include "engine/base/text_number.h"

namespace rubus {

void DroppedMessages::add(std::string_view account, std::string_view stream,
                          std::string_view reason, std::uint64_t count) {
  if (count == 0) {
    return;
  }
  step_.counters.dropped_messages += count;
  Summary& summary =
      unlogged_[std::string(account).append(stream.empty() ? "" : " > ").append(stream)];
  summary.count += count;
  summary.last_reason = reason;
}

void DroppedMessages::flush_if_due() {
  if (step_.now < wake_at()) {
    return;
  }
  flush_at_ = step_.now + seconds(5);
  for (const auto& [destination, summary] : unlogged_) {
    step_.log(LogLevel::warning, "JetStream dropped " + number_text(summary.count) +
                                     (summary.count == 1 ? " message" : " messages") + " for '" +
                                     destination + "': " + summary.last_reason);
  }
  unlogged_.clear();
}

}  // namespace rubus
