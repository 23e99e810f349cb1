#include "engine/jetstream/memory_census.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "engine/jetstream/host/sourcing/stream_sources.h"
#include "engine/mqtt_state/session_table.h"

namespace rubus {

void MemoryCensus::end_round() {
  const Instant now = context_.step.now;
  if (!context_.step.store->list.empty()) {
    final_count_at_ = std::max(now + seconds(1), next_count_at_);
  }
  if (final_count_at_ == Instant::never() || now < std::min(next_count_at_, final_count_at_)) {
    return;
  }
  count();
  if (now >= final_count_at_) {
    final_count_at_ = Instant::never();
  }
}

void MemoryCensus::count() {
  // The Raft group, the store's index, the metadata entry and the subscriptions of an idle stream.
  constexpr std::uint64_t stream_overhead = 10'240;
  StepContext& step = context_.step;
  std::uint64_t total = 0;
  std::uint64_t visited = 0;
  std::uint64_t largest_bytes = 0;
  const StreamHost* largest = nullptr;
  for (const auto& [number, host] : streams_.all()) {
    const Stream& stream = host->stream();
    std::uint64_t bytes = stream_overhead + stream.memory_bytes() + host->held_reply_bytes();
    if (host->keeps_payloads_in_memory()) {
      bytes += stream.bytes() + stream.messages().messages() * StreamHost::memory_message_overhead;
      bytes += host->group() == nullptr ? 0 : host->checkpoints().retained_log_bytes();
    }
    for (const auto& [name, consumer] : host->consumers()) {
      bytes += consumer->memory_bytes();
    }
    bytes += host->sources() == nullptr ? 0 : host->sources()->memory_bytes();
    if (const mqtt_state::SessionTable* const sessions = host->state().find_mqtt_sessions()) {
      bytes += sessions->memory_bytes();
    }
    total += bytes;
    visited += 4 * (1 + host->consumers().size()) + stream.messages().page_count();
    if (bytes > largest_bytes) {
      largest_bytes = bytes;
      largest = host.get();
    }
  }
  context_.state_memory.set(total);
  next_count_at_ = step.now + microseconds(10'000 + 20 * static_cast<std::int64_t>(visited));
  if (largest != nullptr && !step.memory.admits_stream_state(0) && step.now >= warn_at_) {
    warn_at_ = step.now + seconds(60);
    step.log(LogLevel::warning,
             "JetStream reached its share of the memory budget and refuses to grow streams; the "
             "largest is '" +
                 largest->account().name() + " > " + largest->stream().config().name + "' with " +
                 number_text(largest_bytes) +
                 " bytes. Purge streams, delete consumers or raise the memory limit");
  }
}

}  // namespace rubus
