// Script: the part of a `scenario 2` file that is resolved while it runs: steady publishers, faults
// aimed at roles, and expectations. Times are microseconds since the streams became ready.
// docs/scenarios.md defines the language.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sim/scenario/scenario.h"
#include "sim/scenario/source_text.h"

namespace rubus::sim {

inline constexpr std::size_t script_nodes_max = 9;
inline constexpr std::size_t script_streams_max = 16;
inline constexpr std::int64_t script_length_max = 7'200'000'000;
inline constexpr std::int64_t script_messages_max = 2'000'000;
inline constexpr std::int64_t script_bytes_max = std::int64_t{256} << 20U;
inline constexpr std::int64_t script_rate_max = 50'000;  // per second and stream
inline constexpr std::int64_t script_payload_min = 8;    // holds the message's number
inline constexpr std::int64_t script_payload_max = 524'288;
// The sum of all clock changes; keeps simulated clocks after 1970.
inline constexpr std::int64_t script_clock_max = 19'000 * 86'400'000'000;
inline constexpr std::string_view script_name_letters =
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_-";

struct ScriptLoad {
  std::string stream;
  std::int64_t per_minute = 0;
  std::int64_t bytes = 128;
  std::int64_t replicas = 1;
  std::optional<std::uint32_t> via;
};

struct ScriptTarget {
  enum class Kind : std::uint8_t { node, leader, follower, all };
  Kind kind = Kind::node;
  std::uint32_t node = 0;
  std::string stream;
};

struct ScriptAction {
  enum class Effect : std::uint8_t { on_nodes, on_pair, clock, slow_disk };
  std::string_view name;
  Effect effect = Effect::on_nodes;
  FaultKind kind = FaultKind::crash;  // of the first two effects
  bool has_amount = false;            // "by DURATION"
};

struct ScriptFault {
  std::int64_t at_us = 0;
  ScriptAction action;
  std::vector<ScriptTarget> targets;
  std::int64_t by_us = 0;
  std::int64_t for_us = 0;
};

struct Expectation {
  enum class Kind : std::uint8_t {
    no_loss,
    no_leader_change,
    leader_change,
    resumes,
    resumes_after_recovery,
    latency,
  };
  Kind kind = Kind::no_loss;
  std::int64_t limit_us = 0;
  std::string text;
};

struct Script {
  std::string source;
  std::vector<ScriptLoad> loads;
  std::vector<ScriptFault> faults;
  std::vector<Expectation> expectations;
  std::int64_t length_us = 0;
};

// `lines` are those of `source`, starting with "scenario 2".
std::optional<Scenario> parse_script(std::string_view source, std::span<const SourceLine> lines,
                                     std::string& error);
bool is_script_node_name(std::string_view name);

}  // namespace rubus::sim
