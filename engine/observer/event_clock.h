// EventClock: creates history events with the timestamps of this process.
#pragma once

#include <cstdint>

#include "engine/base/time.h"
#include "engine/history/event.h"

namespace rubus {

constexpr std::int64_t whole_microseconds(Duration length) { return length.nanoseconds / 1000; }

struct EventClock {
  std::int64_t run = 0;
  Instant started;
  Instant now;
  WallTime wall;

  void stamp(HistoryEvent& event, Instant at) const {
    event.run = run;
    event.uptime_us = whole_microseconds(at - started);
    event.wall_us = wall.nanoseconds / 1000 - whole_microseconds(now - at);
  }
  HistoryEvent span(EventKind kind, Instant from, Instant to) const {
    HistoryEvent event;
    event.kind = kind;
    event.duration_us = whole_microseconds(to - from);
    stamp(event, to);
    return event;
  }
  HistoryEvent event(EventKind kind) const { return span(kind, now, now); }
};

}  // namespace rubus
