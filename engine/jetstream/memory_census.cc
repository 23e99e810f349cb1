#include "engine/jetstream/memory_census.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/jetstream/host/sourcing/stream_sources.h"
#include "engine/meta/config_memory.h"
#include "engine/mqtt_state/session_table.h"

namespace rubus {

namespace {

std::uint64_t replica_bytes_without_consumers(const StreamHost& host) {
  const Stream& stream = host.stream();
  std::uint64_t bytes = GrowthGate::replica_overhead + replica_config_bytes(stream.config()) +
                        stream.memory_bytes() + host.held_reply_bytes();
  if (host.log().is_in_memory()) {
    bytes += stream.bytes() + stream.messages().messages() * StreamHost::memory_message_overhead;
    bytes += host.log().may_fail_over() ? host.checkpoints().retained_log_bytes() : 0;
  }
  bytes += host.sources() == nullptr ? 0 : host.sources()->memory_bytes();
  if (const mqtt_state::SessionTable* const sessions = host.state().find_mqtt_sessions()) {
    bytes += sessions->memory_bytes();
  }
  return bytes;
}

std::uint64_t consumer_bytes_of(const StreamHost& host) {
  std::uint64_t bytes = 0;
  for (const auto& [name, consumer] : host.consumers()) {
    bytes += consumer->count_memory();
  }
  return bytes;
}

}  // namespace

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
  StepContext& step = context_.step;
  std::uint64_t total =
      context_.metadata == nullptr ? 0 : context_.metadata->latest().memory_bytes();
  std::uint64_t consumer_bytes = 0;
  ReplicaSizes replicas;
  std::uint64_t unlisted_bytes = 0;
  std::uint64_t visited = 0;
  std::uint64_t largest_bytes = 0;
  const StreamHost* largest = nullptr;
  for (const auto& [log, stream] : streams_.oversized()) {
    total += consumer_bytes_of(*stream.host) + replica_bytes_without_consumers(*stream.host);
    replicas.oversized.insert(stream.host->log().group_id());
  }
  page_count_ = 0;
  for (const auto& [number, host] : streams_.all()) {
    const Stream& stream = host->stream();
    page_count_ += stream.messages().page_count();
    std::uint64_t bytes = consumer_bytes_of(*host);
    consumer_bytes += bytes;
    bytes += replica_bytes_without_consumers(*host);
    total += bytes;
    bytes += stream.message_ids().bytes();  // charged by MessageIdQuota
    ++replicas.count;
    const GroupId group = host->log().group_id();
    if (group != GroupId() && replicas.listed.size() < ReplicaSizes::listed_divisor &&
        bytes >= step.memory.limit() / ReplicaSizes::listed_divisor) {
      replicas.listed[group] = bytes;
    } else {
      unlisted_bytes += bytes;
    }
    visited += 4 * (1 + host->consumers().size()) + stream.messages().page_count() / 16 +
               (stream.config().subjects.size() + stream.config().metadata.size()) / 64;
    if (bytes > largest_bytes) {
      largest_bytes = bytes;
      largest = host.get();
    }
  }
  replicas.unlisted_average =
      unlisted_bytes / std::max<std::uint64_t>(1, replicas.count - replicas.listed.size());
  context_.growth.set_counted(total, consumer_bytes, std::move(replicas));
  next_count_at_ = step.now + microseconds(10'000 + 20 * static_cast<std::int64_t>(visited));
  if (largest != nullptr && !step.memory.admits_stream_state(step.memory.limit() / 1024) &&
      step.now >= warn_at_) {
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
