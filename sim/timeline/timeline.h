// Timeline: the histories of all nodes on one time axis, and what follows from them: leaderships,
// faults and stalls. Times are microseconds; a node is an index into `nodes`.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "sim/world/run_history.h"

namespace rubus::sim {

inline constexpr std::int64_t second_us = 1'000'000;

struct Span {
  std::int64_t from = 0;
  std::int64_t to = 0;

  std::int64_t length() const { return to - from; }
  bool overlaps(const Span& other) const { return from <= other.to && other.from <= to; }
  bool contains(std::int64_t at) const { return from <= at && at <= to; }
};

struct TimedEvent {
  std::int64_t at = 0;
  std::size_t node = 0;
  std::string stream;  // "ORDERS", or "ACCOUNT/ORDERS" outside the default account
  HistoryEvent event;

  Span span() const { return {at - event.duration_us, at}; }
};

// A fault, as inferred from events.
struct Cause {
  enum class Kind : std::uint8_t {
    // The node takes no part in any group.
    crash,
    power_loss,
    stop,
    lost_volume,
    store_failed,
    // Its peers cannot hear it.
    paused,
    partition,
    // Others.
    link,
    slow_disk,
    disk_errors,
    disk_full,
    throttled,
    memory,
    back_pressure,
    clock_step,
  };
  Kind kind = Kind::crash;
  std::size_t node = 0;
  Span span;
  std::int64_t amount = 0;  // the worst latency, or the clock's step
  std::size_t peer = 0;     // of a link
  std::string detail = {};

  bool ends_process() const { return kind <= Kind::lost_volume; }
  bool ends_leadership() const { return kind <= Kind::store_failed; }
};

struct Leadership {
  std::string stream;
  std::size_t node = 0;
  std::int64_t term = 0;
  Span span;
  std::string reason;                   // empty if the election is not in the history
  std::optional<std::size_t> previous;  // the node that led before
};

// A stream had no leader, or its leader could not commit.
struct Stall {
  std::string stream;
  Span span;
  bool is_leaderless = false;
};

struct Timeline {
  RunHistory history;  // without its incident
  std::vector<std::string> nodes;
  std::vector<std::string> notes;  // corrected clocks, missing histories
  std::int64_t end = 0;            // of the history
  Span window;                     // the part to show
  // Each sorted by its start.
  std::vector<TimedEvent> events;
  std::vector<Cause> causes;
  std::vector<Leadership> leaderships;
  std::vector<Stall> stalls;

  std::optional<std::size_t> find_node(const std::string& name) const;
};

Timeline build_timeline(RunHistory history);

}  // namespace rubus::sim
