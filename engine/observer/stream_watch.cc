#include "engine/observer/stream_watch.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/jetstream/jetstream.h"

namespace rubus {

namespace {

constexpr std::size_t sample_period = 0;
constexpr std::size_t summary_period = 1;
constexpr std::size_t sampled_streams_max = 8;  // the busiest
constexpr Duration stall_threshold = milliseconds(500);
constexpr Duration sample_margin = seconds(15);  // before and after an event

void identify_stream(const StreamHost& host, HistoryEvent& event) {
  event.account = host.account().name();
  event.stream = host.stream().config().name;
  event.index = static_cast<std::int64_t>(host.committed());
  event.group = static_cast<std::int64_t>(host.log().group_id().value);
  event.term = static_cast<std::int64_t>(host.log().term());
  event.replicas = static_cast<std::int64_t>(host.log().voters());
}

std::int64_t mean_microseconds(Duration total, Duration before, std::uint64_t count) {
  return count == 0 ? 0
                    : (whole_microseconds(total) - whole_microseconds(before)) /
                          static_cast<std::int64_t>(count);
}

void move_events(std::vector<HistoryEvent>& from, std::vector<HistoryEvent>& to) {
  std::move(from.begin(), from.end(), std::back_inserter(to));
  from.clear();
}

}  // namespace

void StreamWatch::poll(bool had_traffic, std::vector<HistoryEvent>& events) {
  if (std::exchange(has_unfinished_, false) || had_traffic) {
    const StreamTable& table = jetstream_.streams();
    for (const auto& [number, host] : table.all()) {
      const auto [entry, is_new] = streams_.try_emplace(number);
      if (is_new) {
        entry->second.committed = host->committed();
      }
      update(*host, entry->second, events);
    }
    for (auto entry = streams_.begin(); streams_.size() > table.all().size();) {
      entry = table.find(entry->first) == nullptr ? streams_.erase(entry) : std::next(entry);
    }
  }
  if (clock_.now >= periods_[sample_period].end) {
    const std::int64_t oldest = whole_microseconds(clock_.now - sample_margin - clock_.started);
    std::erase_if(buffered_,
                  [oldest](const HistoryEvent& each) { return each.uptime_us < oldest; });
    close_period(sample_period, clock_.now <= keep_until_ ? ready_ : buffered_);
    periods_[sample_period].end = clock_.now + seconds(1);
  }
  if (clock_.now >= periods_[summary_period].end) {
    // One summary a minute on average, so that they cover a day however many streams there are.
    const auto count = static_cast<std::int64_t>(close_period(summary_period, ready_));
    periods_[summary_period].end = clock_.now + seconds(60) * std::max<std::int64_t>(count, 1);
  }
}

void StreamWatch::update(const StreamHost& host, Progress& progress,
                         std::vector<HistoryEvent>& events) {
  const bool leads = host.log().may_append();
  const std::uint64_t committed = host.committed();
  if (committed > progress.committed) {
    for (std::size_t which = 0; which < periods_.size(); ++which) {
      periods_[which].has_activity = progress.activity[which].has_advanced = true;
      progress.activity[which].led_messages +=
          leads && progress.leads ? committed - progress.committed : 0;
    }
    progress.waiting_since = Instant::never();
  }
  progress.committed = committed;
  progress.leads = leads;
  const bool is_waiting =
      leads && !host.stream().config().is_async && host.stream().last_sequence() > committed;
  progress.waiting_since =
      is_waiting ? std::min(progress.waiting_since, clock_.now) : Instant::never();
  if (is_waiting && clock_.now - progress.waiting_since >= stall_threshold) {
    progress.stall.extend(progress.waiting_since, clock_.now, 0);
  }
  if (std::optional<HistoryEvent> event = progress.stall.poll(clock_)) {
    identify_stream(host, *event);
    events.push_back(std::move(*event));
  }
  has_unfinished_ = has_unfinished_ || is_waiting || progress.stall.is_open();
}

std::size_t StreamWatch::close_period(std::size_t which, std::vector<HistoryEvent>& events) {
  const JetStreamContext& context = jetstream_.context();
  const FsyncStats& fsyncs = disk_.fsyncs();
  const Period period = std::exchange(
      periods_[which], {clock_.now, {}, false, context.flushes, context.flushes_took, fsyncs});
  if (!period.has_activity) {
    return 0;
  }
  std::vector<std::pair<std::uint64_t, std::uint32_t>> active;  // messages and stream number
  for (auto& [number, progress] : streams_) {
    const StreamActivity activity = std::exchange(progress.activity[which], {});
    if (activity.has_advanced && jetstream_.streams().find(number) != nullptr) {
      active.emplace_back(activity.led_messages, number);
    }
  }
  std::sort(active.rbegin(), active.rend());
  active.resize(std::min(active.size(), sampled_streams_max));
  for (const auto& [messages, number] : active) {
    const StreamHost& host = *jetstream_.streams().find(number);
    HistoryEvent event = clock_.span(
        which == sample_period ? EventKind::sample : EventKind::summary, period.start, clock_.now);
    identify_stream(host, event);
    event.count = static_cast<std::int64_t>(messages);
    event.bytes = static_cast<std::int64_t>(
        host.stream().bytes() / std::max<std::uint64_t>(host.stream().messages().messages(), 1));
    event.fsync_us =
        mean_microseconds(fsyncs.total, period.fsyncs.total, fsyncs.count - period.fsyncs.count);
    if (streams_[number].leads) {
      event.detail = "leader";
      event.latency_us = mean_microseconds(context.flushes_took, period.commit_time,
                                           context.flushes - period.commits);
    }
    events.push_back(std::move(event));
  }
  return active.size();
}

void StreamWatch::keep_samples() {
  keep_until_ = clock_.now + sample_margin;
  move_events(buffered_, ready_);
}

void StreamWatch::take_ready(std::vector<HistoryEvent>& events) { move_events(ready_, events); }

}  // namespace rubus
