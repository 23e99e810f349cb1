#include "engine/history/incident.h"

#include <algorithm>
#include <utility>

#include "engine/base/sorted.h"
#include "engine/base/text_number.h"
#include "engine/history/event_codec.h"

namespace rubus {

namespace {

bool read_event_list(JsonReader& reader, NodeHistory& node, std::size_t& unknown) {
  bool is_valid = reader.begin_array();
  while (is_valid && reader.next_element()) {
    std::optional<HistoryEvent> event;
    is_valid = read_event_json(reader, event);
    if (is_valid && event) {
      node.events.push_back(std::move(*event));
    } else {
      ++unknown;
    }
  }
  return is_valid;
}

bool read_node_history(JsonReader& reader, NodeHistory& node, std::size_t& unknown) {
  std::string key;
  bool is_valid = reader.begin_object();
  while (is_valid && reader.next_member(key)) {
    is_valid = key == "name"       ? reader.read_string(node.name)
               : key == "saved_us" ? reader.read_integer(node.saved_us)
               : key == "events"   ? read_event_list(reader, node, unknown)
                                   : reader.skip_value();
  }
  return is_valid && !reader.failed() && !node.name.empty();
}

// Returns the error, if any.
std::string read_incident_nodes(JsonReader& reader, Incident& incident, std::size_t& unknown) {
  reader.begin_array();
  while (reader.next_element()) {
    if (incident.nodes.size() == incident_nodes_max) {
      return "an incident has at most " + number_text(incident_nodes_max) + " nodes";
    }
    NodeHistory& node = incident.nodes.emplace_back();
    if (!read_node_history(reader, node, unknown)) {
      return "node " + number_text(incident.nodes.size()) + " is malformed or truncated after " +
             number_text(node.events.size()) + " events";
    }
  }
  return {};
}

}  // namespace

NodeHistory& Incident::node(std::string_view name) {
  for (NodeHistory& each : nodes) {
    if (each.name == name) {
      return each;
    }
  }
  nodes.push_back({std::string(name), {}});
  return nodes.back();
}

std::vector<std::string> Incident::missing_nodes() const {
  SortedSet<std::string> names;
  for (const NodeHistory& each : nodes) {
    for (const HistoryEvent& event : each.events) {
      if (event.kind == EventKind::link_up || event.kind == EventKind::link_down) {
        names.insert(event.peer);
      }
    }
  }
  names.erase(std::string());
  for (const NodeHistory& each : nodes) {
    names.erase(each.name);
  }
  return {names.begin(), names.end()};
}

std::string node_history_text(const NodeHistory& node) {
  std::string text = R"({"name":)";
  append_json_string(text, node.name);
  if (node.saved_us != 0) {
    append_number(text.append(R"(,"saved_us":)"), node.saved_us);
  }
  text += R"(,"events":[)";
  for (const HistoryEvent& event : node.events) {
    std::string line;
    JsonWriter json(line, JsonStyle::compact);
    write_event_json(json, event);
    text.append(&event == node.events.data() ? "\n" : ",\n").append(line);
  }
  return text + "]}";
}

std::optional<NodeHistory> parse_node_history(std::string_view text, std::size_t& unknown) {
  JsonReader reader(text);
  NodeHistory node;
  if (!read_node_history(reader, node, unknown) || !reader.at_end()) {
    return std::nullopt;
  }
  return node;
}

std::string incident_text(const Incident& incident) {
  std::string text = R"({"incident_format":1,"nodes":[)";
  for (const NodeHistory& node : incident.nodes) {
    text.append(&node == incident.nodes.data() ? "\n" : ",\n").append(node_history_text(node));
  }
  return text + "]}\n";
}

std::optional<Incident> parse_incident(std::string_view text, std::size_t& unknown,
                                       std::string& error) {
  JsonReader reader(text);
  Incident incident;
  std::int64_t version = 0;
  std::string key;
  error.clear();
  reader.begin_object();
  while (error.empty() && reader.next_member(key)) {
    if (key == "incident_format") {
      reader.read_integer(version);
    } else if (key == "nodes") {
      error = read_incident_nodes(reader, incident, unknown);
    } else {
      reader.skip_value();
    }
  }
  if (version > 1) {
    error = "the incident file has format " + number_text(static_cast<std::uint64_t>(version)) +
            "; this build reads format 1";
  } else if (version != 1) {
    error = "not an incident file: \"incident_format\" is missing";
  } else if (error.empty() && (reader.failed() || !reader.at_end())) {
    error = "the incident file is malformed or truncated";
  }
  return error.empty() ? std::optional(std::move(incident)) : std::nullopt;
}

}  // namespace rubus
