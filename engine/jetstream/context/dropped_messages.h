// DroppedMessages: counts the messages that JetStream discards without telling their sender, and
// logs them in summaries, so that a flood of drops does not become a flood of log lines.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/sorted.h"
#include "engine/step_context.h"

namespace rubus {

class DroppedMessages {
 public:
  explicit DroppedMessages(StepContext& step) : step_(step) {}

  // `stream` is empty for messages to the API.
  void add(std::string_view account, std::string_view stream, std::string_view reason,
           std::uint64_t count = 1);
  void flush_if_due();
  Instant wake_at() const { return unlogged_.empty() ? Instant::never() : flush_at_; }

 private:
  struct Summary {
    std::uint64_t count = 0;
    std::string last_reason;
  };

  StepContext& step_;
  SortedMap<std::string, Summary> unlogged_;  // by account and stream
  Instant flush_at_;
};

}  // namespace rubus
