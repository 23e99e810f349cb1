#include "engine/jetstream/memory_census.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/jetstream/host/sourcing/stream_sources.h"
#include "engine/jetstream/mqtt/state_memory.h"
#include "engine/meta/config_memory.h"

namespace rubus {

namespace {

constexpr std::uint64_t work_per_stream = 24;
constexpr std::uint64_t work_per_consumer = 8;

// What the replica holds besides its configuration, consumers, message IDs and MQTT sessions.
std::uint64_t message_bytes_of(const StreamHost& host, std::uint64_t page_bytes) {
  const Stream& stream = host.stream();
  std::uint64_t bytes = stream.memory_without_pages() + page_bytes + host.held_reply_bytes() +
                        host.state().source_positions().memory_bytes();
  if (host.log().is_in_memory()) {
    bytes += stream.bytes() + stream.messages().messages() * StreamHost::memory_message_overhead;
    bytes += host.log().may_fail_over() ? host.checkpoints().retained_log_bytes() : 0;
  }
  return bytes + (host.sources() == nullptr ? 0 : host.sources()->memory_bytes());
}

// Adds the replica to the total and ranks its users. Returns all that it holds.
std::uint64_t add_replica(MemoryCount& count, const StreamHost& host, const StreamMemory& held) {
  const StreamConfig& config = host.stream().config();
  const auto rank = [&](std::string_view kind, std::uint64_t bytes) {
    count.rank(kind, bytes, host.account().name(), config.name);
    return bytes;
  };
  std::uint64_t bytes = GrowthGate::replica_overhead + replica_config_bytes(config);
  bytes += rank("stream", held.messages);
  bytes += rank("consumers", held.consumers);
  if (const mqtt_state::SessionTable* const sessions = host.state().find_mqtt_sessions()) {
    bytes += rank("mqtt_sessions", mqtt_state::memory_of_sessions(*sessions));
    bytes += rank("mqtt_queues", mqtt_state::memory_of_queues(*sessions));
  }
  count.total += bytes;
  // MessageIdQuota charges these.
  return bytes + rank("message_ids", host.stream().message_ids().bytes());
}

}  // namespace

void MemoryCensus::end_round() {
  const Instant now = context_.step.now;
  if (!context_.step.store->list.empty()) {
    final_count_at_ = std::max(now + seconds(1), next_count_at_);
  }
  if (is_counting_ || final_count_at_ == Instant::never() ||
      now < std::min(next_count_at_, final_count_at_)) {
    return;
  }
  if (now >= final_count_at_) {
    final_count_at_ = Instant::never();
  }
  is_counting_ = true;
  pass_ = {};
  job_.schedule();
}

void MemoryCensus::run_slice() {
  if (pass_.work == 0) {
    context_.growth.begin_count();
  } else {
    context_.step.note_activity("memory census");
  }
  if (advance(context_.step.work)) {
    finish();
  } else {
    job_.schedule();
  }
}

void MemoryCensus::count() {
  job_.cancel();
  context_.disposal.finish();
  pass_ = {};
  context_.growth.begin_count();
  WorkBudget unlimited;
  advance(unlimited);
  finish();
}

bool MemoryCensus::advance(WorkBudget& work) {
  const StreamTable::ByNumber& all = streams_.all();
  for (auto at = all.lower_bound(pass_.stream); at != all.end();) {
    const StreamHost& host = *at->second;
    if (std::exchange(pass_.stream, at->first) != at->first) {
      pass_.partial = {};
    }
    const PageSet& pages = host.stream().messages().pages();
    if (!count_consumers(host, work) ||
        !pages.count_memory(pass_.partial.page, pass_.partial.page_bytes, work)) {
      ++pass_.work;
      return false;
    }
    count_stream(host);
    const StreamConfig& config = host.stream().config();
    const std::uint64_t units =
        work_per_stream + (config.subjects.size() + config.metadata.size()) / 8;
    work.charge(units);
    pass_.work += units + pages.all().size() / 2;
    ++pass_.stream;
    pass_.partial = {};
    if (++at != all.end() && work.is_spent()) {
      return false;
    }
  }
  return true;
}

bool MemoryCensus::count_consumers(const StreamHost& host, WorkBudget& work) {
  const ConsumerHosts& consumers = host.consumers();
  for (auto at = consumers.upper_bound(pass_.partial.consumer); at != consumers.end(); ++at) {
    pass_.partial.consumer_bytes += at->second->count_memory();
    work.charge(work_per_consumer);
    pass_.work += work_per_consumer;
    if (work.is_spent() || std::next(at) == consumers.end()) {
      pass_.partial.consumer = at->first;
    }
    if (work.is_spent()) {
      return false;
    }
  }
  return true;
}

void MemoryCensus::count_stream(const StreamHost& host) {
  const std::uint64_t limit = context_.step.memory.limit();
  MemoryCount& count = pass_.count;
  const StreamMemory held{message_bytes_of(host, pass_.partial.page_bytes),
                          pass_.partial.consumer_bytes, host.stream().messages().messages()};
  const std::uint64_t bytes = add_replica(count, host, held);
  count.consumers += held.consumers;
  if (held.messages + held.consumers >= limit / MemoryCount::negligible_divisor) {
    count.streams[host.log_id()] = held;
  }
  pass_.pages += host.stream().messages().page_count();
  ++count.replicas.count;
  const GroupId group = host.log().group_id();
  if (group != GroupId() && count.replicas.listed.size() < ReplicaSizes::listed_divisor &&
      bytes >= limit / ReplicaSizes::listed_divisor) {
    count.replicas.listed[group] = bytes;
  } else {
    pass_.unlisted_bytes += bytes;
  }
}

void MemoryCensus::finish() {
  MemoryCount& count = pass_.count;
  for (const auto& [log, stream] : streams_.oversized()) {
    const PageSet& pages = stream.host->stream().messages().pages();
    StreamMemory held{message_bytes_of(*stream.host, pages.memory_bytes()), 0};
    for (const auto& [name, consumer] : stream.host->consumers()) {
      held.consumers += consumer->count_memory();
    }
    add_replica(count, *stream.host, held);
    count.replicas.oversized.insert(stream.host->log().group_id());
  }
  const std::uint64_t metadata_bytes =
      context_.metadata == nullptr ? 0 : context_.metadata->latest().memory_bytes();
  count.total += metadata_bytes + context_.disposal.bytes();
  count.rank("configurations", GrowthGate::configuration_bytes(metadata_bytes, count.replicas));
  count.replicas.unlisted_average =
      pass_.unlisted_bytes /
      std::max<std::uint64_t>(1, count.replicas.count - count.replicas.listed.size());
  context_.growth.set_counted(std::move(count));
  page_count_ = pass_.pages;
  is_counting_ = false;
  if (context_.disposal.bytes() > 0) {
    final_count_at_ = context_.step.now + milliseconds(10);  // again when that is freed
  }
  // A unit is 25 ns, so the census takes under 1% of the time.
  next_count_at_ =
      context_.step.now + microseconds(10'000 + 4 * static_cast<std::int64_t>(pass_.work));
}

}  // namespace rubus
