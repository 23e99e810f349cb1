// Observer: inspects shard 0 after each step and keeps its event history (ADR 47).
//
// It only reads the rest of the engine. Its cost is per step and per disk operation, never per
// message. New events go to Output::events, which the shell writes to disk.
#pragma once

#include <cstdint>
#include <vector>

#include "engine/history/event_ring.h"
#include "engine/observer/disk_watch.h"
#include "engine/observer/memory_watch.h"
#include "engine/observer/stream_watch.h"
#include "engine/step_context.h"

namespace rubus {

class Observer {
 public:
  Observer(StepContext& context, const JetStream& jetstream);

  // `output` is complete, including the store's disk operations.
  void after_step(const InputBatch& batch, Output& output);

  const EventRing& history() const { return history_; }
  const DiskWatch& disk() const { return disk_; }
  const MemoryWatch& memory() const { return memory_watch_; }
  std::uint64_t elections() const { return elections_; }  // that this server has won

 private:
  using Events = std::vector<HistoryEvent>;

  void start(const InputBatch& batch, Events& events);
  void watch_clock(const InputBatch& batch, Events& events);
  void watch_input(const Input& input, Events& events);
  void watch_store(Events& events);
  void log_hung_disk(Output& output);
  void poll(Events& events);
  void commit(Events& events, bool writes_to_disk);

  StepContext& context_;
  const JetStream& jetstream_;
  EventClock clock_;
  EventRing history_;
  MemoryCharge memory_;
  MemoryWatch memory_watch_;
  DiskWatch disk_;
  StreamWatch streams_{jetstream_, disk_, clock_};
  Episode throttled_{EventKind::throttled, 5};
  Episode memory_pressure_{EventKind::memory_pressure};
  Episode back_pressure_{EventKind::back_pressure};

  Instant poll_at_;
  Instant expected_at_ = Instant::never();  // the shell was asked for a step by then
  Counters polled_;                         // as of the last poll
  bool has_written_ = false;                // since the last poll
  bool is_busy_ = false;                    // between the last two polls
  bool is_store_ready_ = false;
  bool is_store_failed_ = false;
  bool is_disk_full_ = false;
  bool is_disk_hung_ = false;
  std::uint64_t elections_ = 0;
};

}  // namespace rubus
