#include "io/commands/incident_command.h"

#include <algorithm>
#include <cerrno>
#include <fstream>
#include <map>
#include <system_error>
#include <utility>

#include "engine/routing/subject.h"
#include "engine/text/go_text.h"
#include "io/client/client_command.h"
#include "io/client/json_view.h"
#include "io/history/history_files.h"
#include "io/process/clock_source.h"

namespace rubus::io {

namespace {

constexpr std::string_view incident_save = "incident save";
constexpr std::size_t history_events_max = 100'000;  // far more than a server keeps

// Server IDs by name. Each reply lists the server's routes, which tells when all have answered.
std::map<std::string, std::string> discover_servers(ServerConnection& server, Duration timeout) {
  std::map<std::string, std::string> ids;
  std::size_t expected = 1;
  const Instant deadline = now_monotonic() + timeout;
  server.publish("$SYS.REQ.SERVER.PING.ROUTEZ", "", server.answer_subject());
  while (ids.size() < incident_nodes_max) {
    const Instant soon = std::min(deadline, now_monotonic() + milliseconds(200));
    const std::optional<ClientMessage> reply = server.next(ids.size() < expected ? deadline : soon);
    const auto body = reply ? object_in(reply->body) : std::nullopt;
    if (!body) {
      break;
    }
    const boost::json::object& identity = object_of(*body, "server");
    if (const std::string_view id = string_of(identity, "id"); is_valid_literal(id)) {
      ids.emplace(string_of(identity, "name"), id);
    }
    const auto routes = static_cast<std::size_t>(number_of(object_of(*body, "data"), "num_routes"));
    expected = std::max(expected, routes + 1);
  }
  return ids;
}

// Returns why the history is incomplete, or nothing.
std::string fetch_history(ServerConnection& server, const std::string& id, NodeHistory& history) {
  std::size_t unknown = 0;
  for (std::int64_t after = 0; history.events.size() < history_events_max;) {
    const std::optional<ClientMessage> reply =
        server.ask("$SYS.REQ.SERVER." + id + ".RAFTZ",
                   R"({"history":true,"offset":)" + std::to_string(after) + "}");
    const auto body = reply ? object_in(reply->body) : std::nullopt;
    if (!body) {
      return server.is_well() ? "stopped answering" : "cannot be asked: " + server.trouble();
    }
    if (WallTime now; go_parse_time(string_of(object_of(*body, "server"), "time"), now).empty()) {
      history.saved_us = now.nanoseconds / 1000;
    }
    const std::optional<NodeHistory> page =
        parse_node_history(boost::json::serialize(object_of(*body, "data")), unknown);
    if (!page) {
      return "runs a version that keeps no event history";
    }
    if (page->events.empty() || page->events.back().sequence <= after) {
      break;
    }
    after = page->events.back().sequence;
    history.events.insert(history.events.end(), page->events.begin(), page->events.end());
  }
  return unknown == 0 ? "" : "has events that only a newer rubus can save";
}

int collect_from_servers(const ServerLogin& login, Incident& incident) {
  ServerConnection server(login);
  const std::map<std::string, std::string> ids = discover_servers(server, login.patience);
  if (!server.is_well()) {
    return complain(incident_save, server.trouble(), exit_failed);
  }
  if (ids.empty()) {
    return complain(incident_save,
                    "no server answered: log in as a user of the system account, or read data "
                    "directories with --store",
                    exit_nothing);
  }
  for (const auto& [name, id] : ids) {
    NodeHistory history{name, {}};
    if (const std::string problem = fetch_history(server, id, history); !problem.empty()) {
      remark(incident_save, "server " + go_quoted(name) + " " + problem);
    }
    if (!history.events.empty()) {
      incident.nodes.push_back(std::move(history));
    }
  }
  return incident.nodes.empty() ? exit_nothing : exit_done;
}

int collect_from_store(const std::string& path, Incident& incident) {
  for (const std::string& folder :
       {history_folder(path + "/jetstream"), history_folder(path), path}) {
    const StoredHistory stored = read_history(folder);
    if (!stored.error.empty()) {
      remark(incident_save, stored.error);
    }
    if (NodeHistory history = stored.decode(); !history.events.empty()) {
      std::vector<HistoryEvent>& events =
          incident.node(history.name.empty() ? path : history.name).events;
      events.insert(events.end(), history.events.begin(), history.events.end());
      return exit_done;
    }
  }
  return complain(incident_save, "no event history in " + go_quoted(path), exit_nothing);
}

int save_incident(const Incident& incident, const std::string& path) {
  for (const NodeHistory& node : incident.nodes) {
    remark(incident_save,
           visible_text(node.name) + ": " + std::to_string(node.events.size()) + " events");
  }
  for (const std::string& name : incident.missing_nodes()) {
    remark(incident_save, "the history of " + go_quoted(name) +
                              " is missing; save it with --store and pass both files to rubus-sim");
  }
  if (path == "-") {
    return print(incident_text(incident));
  }
  std::ofstream file(path, std::ios::binary);
  file << incident_text(incident);
  file.close();
  if (!file) {
    const std::string reason = std::generic_category().message(errno);
    return complain(incident_save, "cannot write " + go_quoted(path) + ": " + reason, exit_failed);
  }
  return print("Saved " + path + ". To view it: rubus-sim timeline " + path + "\n");
}

}  // namespace

int run_incident(const std::vector<std::string>& arguments) {
  std::vector<std::string> stores;
  const ClientCommand command{
      "incident",
      "save FILE",
      "Saves the event history of every server to FILE ('-' is standard output), for\n"
      "'rubus-sim timeline'. Needs a user of the system account, or --store.\n",
      {{"", "--store", "DIR", "Read this data directory instead of connecting; may be repeated",
        [&stores](const std::string& path) -> std::optional<std::string> {
          stores.push_back(path);
          return std::nullopt;
        }}},
      2,
      2};
  ServerLogin login;
  const CommandStart start = start_command(command, arguments, login);
  if (start.exit_code) {
    return *start.exit_code;
  }
  if (start.words[0] != "save") {
    return refuse_arguments(command, "unknown command " + go_quoted(start.words[0]));
  }
  const auto names_server = [](const std::string& word) {
    return word == "-s" || word.starts_with("--server");
  };
  if (!stores.empty() && std::any_of(arguments.begin(), arguments.end(), names_server)) {
    return refuse_arguments(command, "--store cannot be combined with --server");
  }
  Incident incident;
  int status = stores.empty() ? collect_from_servers(login, incident) : exit_done;
  for (const std::string& store : stores) {
    status = std::max(status, collect_from_store(store, incident));
  }
  return status != exit_done ? status : save_incident(incident, start.words[1]);
}

}  // namespace rubus::io
