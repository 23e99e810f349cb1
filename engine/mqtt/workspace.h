// Workspace: the counters and scratch buffers that all MQTT connections of a server share.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "engine/step_context.h"

namespace rubus::mqtt {

struct Statistics {
  std::uint64_t connections = 0;  // that received a successful CONNACK and are open
  std::uint64_t awaiting_connect = 0;
  std::uint64_t refused_connections = 0;
  std::uint64_t invalid_packets = 0;
  std::array<std::uint64_t, 3> received{};  // by QoS
  std::array<std::uint64_t, 3> sent{};
  std::uint64_t received_bytes = 0;  // of payloads
  std::uint64_t sent_bytes = 0;
  std::uint64_t filters = 0;
  std::uint64_t refused_publishes = 0;
  std::uint64_t skipped_too_large = 0;
  std::uint64_t skipped_expired = 0;
  std::uint64_t skipped_invalid_topic = 0;
  std::uint64_t degraded_accounts = 0;  // served without their replicated state
  std::uint64_t unstored_retained = 0;
  std::uint64_t resync_disconnects = 0;
};

// Of one account in the whole cluster.
struct StateFigures {
  std::uint64_t sessions = 0;
  std::uint64_t connected = 0;
  std::uint64_t retained = 0;
  std::uint64_t messages = 0;
  std::uint64_t bytes = 0;
};

struct Workspace {
  explicit Workspace(StepContext& step) { step.mqtt_workspace = this; }
  Workspace(const Workspace&) = delete;
  Workspace& operator=(const Workspace&) = delete;

  Statistics statistics;
  // Returns nothing if this server has no replica of the state stream.
  std::function<std::optional<StateFigures>(std::string_view account)> state_figures;
  // Of the message being published.
  std::string subject;
  std::string mapped_subject;
  std::string reply;
  std::string headers;
  std::string line_tail;
  // Of the message being delivered.
  std::string topic;
  std::string response_topic;
  std::string properties;
};

}  // namespace rubus::mqtt
