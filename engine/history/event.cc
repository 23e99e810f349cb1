#include "engine/history/event.h"

#include <array>

#include "engine/base/digest.h"
#include "engine/base/text_number.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

struct EventKindInfo {
  std::string_view name;
  std::string_view title;
  std::string_view peer_key = "peer";
  std::string_view detail_key = "reason";
};

constexpr std::array<EventKindInfo, event_kinds> event_kind_info = {{
    {"started", "Server started", "peer", "commit"},
    {"stopping", "Server is stopping"},
    {"stopped", "Server stopped"},
    {"invariant_failed", "Invariant failed"},
    {"reloaded", "Configuration reloaded"},
    {"clock_step", "Clock stepped"},
    {"store_ready", "Store is ready", "peer", "journal"},
    {"store_failed", "Store failed"},
    {"disk_full", "Disk is full"},
    {"disk_available", "Disk has space again"},
    {"link_up", "Replication connection established"},
    {"link_down", "Replication connection closed"},
    {"route_up", "Route established"},
    {"route_down", "Route closed"},
    {"leaf_up", "Leaf connection established"},
    {"leaf_down", "Leaf connection closed"},
    {"leader_lost", "Raft leader lost", "leader"},
    {"candidate", "Raft election started"},
    {"voted", "Raft vote granted", "candidate"},
    {"elected", "Raft election won"},
    {"following", "Raft leader found", "leader"},
    {"stepped_down", "Raft leader stepped down", "transferee"},
    {"membership", "Raft membership committed", "peer", "members"},
    {"snapshot_started", "Raft snapshot transfer started", "follower"},
    {"snapshot_installed", "Raft snapshot installed", "leader"},
    {"group_removed", "Raft group removed"},
    {"peer_silent", "Peer was silent"},
    {"slow_io", "Slow disk"},
    {"failed_io", "Disk errors"},
    {"paused", "Process did not run"},
    {"throttled", "CPU throttled"},
    {"memory_pressure", "Memory pressure"},
    {"back_pressure", "Publishers paused"},
    {"commit_stalled", "Commits stalled"},
    {"sample", "Progress", "peer", "role"},
    {"summary", "Progress", "peer", "role"},
}};
static_assert(event_kind_info.back().name == "summary", "every kind has a row");

}  // namespace

EventClass class_of(EventKind kind) {
  if (kind == EventKind::sample || kind == EventKind::summary) {
    return kind == EventKind::sample ? EventClass::sample : EventClass::summary;
  }
  // Leaf nodes on unreliable links reconnect often.
  if (kind >= EventKind::peer_silent || kind == EventKind::leaf_up ||
      kind == EventKind::leaf_down) {
    return EventClass::condition;
  }
  return kind >= EventKind::leader_lost ? EventClass::raft : EventClass::server;
}

std::string_view event_class_name(EventClass event_class) {
  static constexpr std::array<std::string_view, event_classes> names = {
      "server", "raft", "conditions", "samples", "summaries"};
  return names[static_cast<std::size_t>(event_class)];
}

std::string_view event_name(EventKind kind) {
  return event_kind_info[static_cast<std::size_t>(kind)].name;
}

std::optional<EventKind> event_kind_named(std::string_view name) {
  for (std::size_t kind = 0; kind < event_kinds; ++kind) {
    if (event_kind_info[kind].name == name) {
      return static_cast<EventKind>(kind);
    }
  }
  return std::nullopt;
}

std::int64_t short_id(std::string_view identifier) {
  Digest digest;
  digest.add(identifier);
  return static_cast<std::int64_t>(digest.value() % 0xFFFF'FFFFU) + 1;
}

std::string rounded_duration_text(std::int64_t us) {
  const std::int64_t size = us < 0 ? -us : us;
  if (size >= 2 * 86'400'000'000) {
    return (us < 0 ? "-" : "") + number_text(static_cast<std::uint64_t>(size / 86'400'000'000)) +
           "d";
  }
  std::int64_t unit = 1;
  while (size / unit >= 1000 && unit < 1'000'000) {
    unit *= 10;
  }
  const std::int64_t rounded = (size + unit / 2) / unit * unit;
  return go_duration_text(microseconds(us < 0 ? -rounded : rounded));
}

std::string event_text(const HistoryEvent& event) {
  const EventKindInfo& info = event_kind_info[static_cast<std::size_t>(event.kind)];
  std::string pairs;
  const auto add = [&pairs](std::string_view key, std::string_view value) {
    if (!value.empty()) {
      pairs.append(" ").append(key).append("=").append(value);
    }
  };
  const auto add_number = [&add](std::string_view key, std::int64_t value) {
    add(key, value > 0 ? number_text(static_cast<std::uint64_t>(value)) : "");
  };
  const auto add_time = [&add](std::string_view key, std::int64_t us) {
    add(key, us != 0 ? rounded_duration_text(us) : "");
  };
  add("account", event.account);
  add("stream", event.stream);
  add_number("group", event.stream.empty() ? event.group : 0);
  add_number("term", event.term);
  add_number("index", event.index);
  add(info.peer_key, event.peer);
  add_time(event.peer.empty() ? "duration" : "silence", event.duration_us);
  add_number(event.kind == EventKind::started ? "shards" : "count", event.count);
  add_time("latency", event.latency_us);
  add_time("step", event.step_us);
  add(info.detail_key, event.detail);
  return std::string(info.title) + (pairs.empty() ? "" : ":") + pairs;
}

}  // namespace rubus
