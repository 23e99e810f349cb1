#include "engine/observer/observer.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/history/event_codec.h"
#include "engine/jetstream/jetstream.h"
#include "engine/observer/raft_report.h"

namespace rubus {

namespace {

constexpr Duration observer_interval = milliseconds(250);
constexpr Duration throttle_threshold = milliseconds(40);  // lateness of a timer
constexpr Duration pause_threshold = milliseconds(500);
constexpr std::int64_t clock_step_threshold_us = 500'000;
constexpr std::size_t ready_samples_max = 32;

std::string_view store_fault_name(StoreFault fault) {
  switch (fault) {
    case StoreFault::damaged:
      return "corrupt";
    case StoreFault::newer_format:
      return "newer format";
    case StoreFault::outage:
      return "outage";
    case StoreFault::mount_lost:
      break;
  }
  return "mount lost";
}

std::uint64_t messages_received(const Counters& counters) {
  return counters.traffic.in_messages + counters.route_traffic.in_messages +
         counters.leaf_traffic.in_messages;
}

}  // namespace

Observer::Observer(StepContext& context, const JetStream& jetstream)
    : context_(context),
      jetstream_(jetstream),
      memory_(context.memory, MemoryUse::clients),
      memory_watch_(context, jetstream.context().growth) {}

void Observer::after_step(const InputBatch& batch, Output& output) {
  Events& events = output.events;
  clock_.run == 0 ? start(batch, events) : watch_clock(batch, events);
  for (const Input& input : batch.inputs) {
    watch_input(input, events);
  }
  bool writes = false;
  for (const DiskOp& operation : output.disk) {
    disk_.on_requested(operation, batch.now);
    writes = writes || operation.action == DiskAction::write;
  }
  has_written_ = has_written_ || writes;
  context_.is_disk_hung = batch.now >= disk_.stuck_at() || disk_.fails_to_read(batch.now);
  watch_store(events);
  log_hung_disk(output);
  memory_watch_.after_step(output);
  report_raft_events(jetstream_, output);
  if (batch.now >= poll_at_) {
    poll(events);
  }
  if (output.finished) {
    events.push_back(clock_.event(EventKind::stopped));
  }
  commit(events, writes);
  // A disk that hangs causes no input, so only a timer can report it.
  if (disk_.has_open_episode()) {
    output.wake_at = std::min(output.wake_at, poll_at_);
  } else if (const Instant since = disk_.waiting_since(); since != Instant::never()) {
    output.wake_at =
        std::min(output.wake_at, std::max(poll_at_, since + DiskWatch::slow_threshold));
  }
  expected_at_ = std::max(output.wake_at, batch.now);
}

void Observer::start(const InputBatch& batch, Events& events) {
  const Options& options = *context_.options;
  clock_ = {short_id(options.identity.server_id), batch.now, batch.now, batch.wall};
  HistoryEvent& event = *events.insert(events.begin(), clock_.event(EventKind::started));
  event.detail = options.identity.git_commit;
  event.count = options.shard.count;
  event.bytes = static_cast<std::int64_t>(options.memory_budget);
}

void Observer::watch_clock(const InputBatch& batch, Events& events) {
  const std::int64_t step_us = batch.wall.nanoseconds / 1000 - clock_.wall.nanoseconds / 1000 -
                               whole_microseconds(batch.now - clock_.now);
  clock_.now = batch.now;
  clock_.wall = batch.wall;
  if (step_us >= clock_step_threshold_us || step_us <= -clock_step_threshold_us) {
    events.emplace_back(clock_.event(EventKind::clock_step)).step_us = step_us;
  }
  const Duration lateness = batch.now - std::min(batch.now, expected_at_);
  if (lateness >= pause_threshold) {
    events.push_back(clock_.span(EventKind::paused, expected_at_, batch.now));
  } else if (lateness >= throttle_threshold && is_busy_) {
    throttled_.extend(expected_at_, batch.now, 1);
  }
}

void Observer::watch_input(const Input& input, Events& events) {
  if (const auto* const done = std::get_if<DiskDone>(&input)) {
    disk_.on_done(*done, clock_.now);
  } else if (const auto* const loaded = std::get_if<HistoryLoaded>(&input)) {
    std::string_view records = loaded->records;
    while (const std::optional<HistoryEvent> event = take_event_record(records)) {
      history_.add(*event);
    }
  } else if (std::holds_alternative<OptionsChanged>(input)) {
    events.push_back(clock_.event(EventKind::reloaded));
  } else if (std::holds_alternative<ShutdownRequested>(input)) {
    events.emplace_back(clock_.event(EventKind::stopping)).detail = "shutdown";
  } else if (std::holds_alternative<LameDuckRequested>(input)) {
    events.emplace_back(clock_.event(EventKind::stopping)).detail = "lame duck";
  }
}

void Observer::watch_store(Events& events) {
  const JetStream::State state = jetstream_.state();
  const bool is_ready = state == JetStream::State::serving;
  const bool is_closed = state == JetStream::State::store_closed;
  const bool is_failed = is_closed || state == JetStream::State::failed;
  const bool is_full = jetstream_.context().is_disk_full;
  if (!std::exchange(is_store_ready_, is_ready) && is_ready) {
    events.emplace_back(clock_.event(EventKind::store_ready)).detail =
        context_.options->jetstream.append_only ? "append_only" : "in_place";
  }
  if (!std::exchange(is_store_failed_, is_failed) && is_failed) {
    events.emplace_back(clock_.event(EventKind::store_failed)).detail =
        is_closed ? store_fault_name(jetstream_.store_fault()) : "halted";
  }
  if (std::exchange(is_disk_full_, is_full) != is_full) {
    events.push_back(clock_.event(is_full ? EventKind::disk_full : EventKind::disk_available));
  }
}

// The hang ends only when the disk has caught up, so a disk near the threshold logs once.
void Observer::log_hung_disk(Output& output) {
  const bool is_hung = clock_.now >= disk_.hung_at();
  if (is_hung && !is_disk_hung_) {
    is_disk_hung_ = true;
    std::string text = "JetStream disk hangs: an operation has not finished for ";
    append_number(text, disk_.hung_for(clock_.now).nanoseconds / 1'000'000'000);
    output.logs.push_back({LogLevel::warning, text + " s; check the storage of store_dir"});
  } else if (is_disk_hung_ && !is_hung &&
             disk_.waiting_for(clock_.now) < DiskWatch::slow_threshold) {
    is_disk_hung_ = false;
    output.logs.push_back({LogLevel::info, "JetStream disk responds again"});
  }
  if (!is_hung) {
    output.wake_at = std::min(output.wake_at, disk_.hung_at());
  }
}

void Observer::poll(Events& events) {
  const Counters& counters = context_.counters;
  const Instant now = clock_.now;
  poll_at_ = now + observer_interval;
  const bool was_busy = is_busy_;
  is_busy_ = std::exchange(has_written_, false) ||
             messages_received(counters) != messages_received(polled_);
  const std::uint64_t shed = counters.memory_refusals + counters.memory_disconnects -
                             polled_.memory_refusals - polled_.memory_disconnects;
  if (shed > 0 || context_.memory.is_tight()) {
    memory_pressure_.extend(now, now, static_cast<std::int64_t>(shed));
  }
  if (const std::uint64_t pauses = counters.publisher_pauses - polled_.publisher_pauses) {
    back_pressure_.extend(now, now, static_cast<std::int64_t>(pauses));
  }
  polled_ = counters;
  for (Episode* const episode : {&throttled_, &memory_pressure_, &back_pressure_}) {
    if (std::optional<HistoryEvent> event = episode->poll(clock_)) {
      events.push_back(std::move(*event));
    }
  }
  disk_.poll(clock_, events);
  if (is_store_ready_) {
    streams_.poll(is_busy_ || was_busy, events);
  }
}

// Samples wait for a step that writes anyway, so that they never wake the disk of an idle server.
void Observer::commit(Events& events, bool writes_to_disk) {
  if (!events.empty()) {
    streams_.keep_samples();
  }
  if (!events.empty() || writes_to_disk || streams_.ready_count() >= ready_samples_max) {
    streams_.take_ready(events);
  }
  for (HistoryEvent& event : events) {
    if (event.run == 0) {
      clock_.stamp(event, clock_.now);
    }
    event.sequence = history_.last_sequence() + 1;
    history_.add(event);
    elections_ += event.kind == EventKind::elected && event.replicas > 1 ? 1U : 0U;
  }
  if (!events.empty()) {
    memory_.set(history_.sealed_bytes() + streams_.memory_bytes());
  }
}

}  // namespace rubus
