// HistoryEvent: one entry of a server's event history. It holds names and numbers, never a subject,
// payload or credential. engine/history/event.h says which fields each kind uses.
#pragma once

#include <cstdint>
#include <string>

namespace rubus {

enum class EventKind : std::uint8_t;

struct HistoryEvent {
  EventKind kind{};
  std::int64_t sequence = 0;     // increases across restarts, for as long as the history is kept
  std::int64_t run = 0;          // identifies the process
  std::int64_t uptime_us = 0;    // monotonic time since the process started
  std::int64_t wall_us = 0;      // this server's clock, which may be wrong
  std::int64_t duration_us = 0;  // the event covers this much time before its timestamp

  std::int64_t group = 0;  // Raft group
  std::int64_t term = 0;
  std::int64_t index = 0;
  std::int64_t replicas = 0;
  std::int64_t count = 0;
  std::int64_t bytes = 0;
  std::int64_t latency_us = 0;
  std::int64_t fsync_us = 0;
  std::int64_t step_us = 0;     // of the clock; negative is backwards
  std::int64_t link = 0;        // the same at both ends of a connection
  std::int64_t peer_run = 0;    // identifies the peer's process
  std::int64_t peer_store = 0;  // identifies the peer's data directory

  std::string account;
  std::string stream;
  std::string peer;  // server name
  std::string detail;

  friend bool operator==(const HistoryEvent&, const HistoryEvent&) = default;
};

}  // namespace rubus
