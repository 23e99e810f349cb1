// LatencySample: the measurement of one request to an exported service, and its JSON forms.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/time.h"
#include "engine/trace/trace_headers.h"

namespace rubus {

enum class LatencyStatus : std::uint16_t {
  ok = 200,
  no_reply_subject = 400,
  requester_gone = 408,
  no_responders = 503,
  timed_out = 504,
};

// What only the responder's server knows.
struct ResponderTiming {
  std::string client;  // JSON
  Duration round_trip;
  Duration service;
};

struct LatencySample {
  std::string exporter;
  std::string results_subject;
  std::string importer;
  std::string importer_reply;
  std::string requester;  // JSON
  Duration requester_round_trip;
  HeaderMap trace_context;
  WallTime wall_start;
  Instant start;
  Instant deadline;
  std::optional<Duration> elapsed;  // until the response reached this shard
  std::optional<ResponderTiming> responder;

  std::uint64_t memory_bytes() const;
  // The members of io.nats.server.metric.v1.service_latency that follow the timestamp.
  void write(JsonWriter& json, LatencyStatus status) const;
};

// The message on $SYS.LATENCY.M2.<server>, in the format of nats-server.
struct ResponderReport {
  std::string account;
  std::string reply;
  ResponderTiming timing;

  std::string json() const;
  static std::optional<ResponderReport> parse(std::string_view text);
};

}  // namespace rubus
