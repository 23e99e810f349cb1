// Incident: the event histories of several servers, and the JSON file that holds them.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/history/event.h"

namespace rubus {

inline constexpr std::size_t incident_nodes_max = 64;

struct NodeHistory {
  std::string name;
  std::vector<HistoryEvent> events;  // by sequence
  std::int64_t saved_us = 0;         // the running server's clock when it was asked; 0 if unknown
};

struct Incident {
  std::vector<NodeHistory> nodes;

  // Finds the node or adds it.
  NodeHistory& node(std::string_view name);
  // Servers that the others had replication connections to, and whose history is absent.
  std::vector<std::string> missing_nodes() const;
};

// {"name":…,"events":[…]} with one event per line: a page of /raftz?history=1, or part of a file.
std::string node_history_text(const NodeHistory& node);
// Counts the events of kinds that this build does not know in `unknown`.
std::optional<NodeHistory> parse_node_history(std::string_view text, std::size_t& unknown);

std::string incident_text(const Incident& incident);
std::optional<Incident> parse_incident(std::string_view text, std::size_t& unknown,
                                       std::string& error);

}  // namespace rubus
