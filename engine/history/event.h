// The kinds of history events, and their text for people.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/seam/history_event.h"

namespace rubus {

// The values are stored on disk: only append. Comments name the fields that a kind uses.
enum class EventKind : std::uint8_t {
  started,   // detail: Git commit; count: shards; bytes: memory budget
  stopping,  // detail: "shutdown" or "lame duck"
  stopped,
  invariant_failed,  // detail
  reloaded,
  clock_step,    // step_us
  store_ready,   // detail: journal mode
  store_failed,  // detail: the fault
  disk_full,
  disk_available,
  // Connections: peer, peer_run, link; when closed, detail and how long the peer had been silent.
  link_up,  // a replication connection; peer_store
  link_down,
  route_up,
  route_down,
  leaf_up,
  leaf_down,
  // Raft: group, account, stream, term, index, replicas; detail is the reason.
  leader_lost,
  candidate,
  voted,
  elected,
  following,
  stepped_down,
  membership,  // detail: the members
  snapshot_started,
  snapshot_installed,
  group_removed,
  // Conditions that last duration_us. A long one is reported again, with the same start.
  peer_silent,
  slow_io,    // count: operations; latency_us: the slowest
  failed_io,  // count
  paused,     // the process did not run
  throttled,  // count: late timers; latency_us: the latest
  memory_pressure,
  back_pressure,   // count: pauses of publishers
  commit_stalled,  // of a stream
  // Progress of a stream during duration_us. index: last committed sequence; count: messages
  // committed as the leader; bytes: mean stored size; latency_us and fsync_us: means of the server.
  sample,   // each second around other events
  summary,  // each minute
};
inline constexpr std::size_t event_kinds = static_cast<std::size_t>(EventKind::summary) + 1;

// Each class has its own capacity, so that frequent events do not evict rare ones.
enum class EventClass : std::uint8_t { server, raft, condition, sample, summary };
inline constexpr std::size_t event_classes = 5;
inline constexpr std::size_t event_class_bytes = std::size_t{128} << 10U;

// Stands in for the stream name of the metadata group, which has no account.
inline constexpr std::string_view meta_group_name = "_meta_";

EventClass class_of(EventKind kind);
std::string_view event_class_name(EventClass event_class);
std::string_view event_name(EventKind kind);
std::optional<EventKind> event_kind_named(std::string_view name);

// A positive 32-bit number that stands for a longer identifier.
std::int64_t short_id(std::string_view identifier);

// "Raft leader stepped down: account=$G stream=ORDERS term=4 reason=no quorum", unescaped.
std::string event_text(const HistoryEvent& event);
// Rounded to about three digits: "740µs", "12ms", "1.25s", "3m20s".
std::string rounded_duration_text(std::int64_t us);

}  // namespace rubus
