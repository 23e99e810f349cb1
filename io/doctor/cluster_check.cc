#include "io/doctor/cluster_check.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "engine/text/go_text.h"
#include "io/client/client_command.h"
#include "io/client/json_view.h"
#include "io/config/config_start_checks.h"
#include "io/doctor/config_check.h"
#include "io/process/clock_source.h"

namespace rubus::io {

namespace {

namespace json = boost::json;

constexpr Duration clocks_apart_most = seconds(1);
constexpr Duration certificate_soon = seconds(14 * 24 * 3600);
constexpr std::uint64_t servers_max = 1000;

constexpr std::string_view zones[] = {"VARZ", "ROUTEZ", "JSZ", "HEALTHZ"};

void read_certificates(const json::object& data, ServerReport& report) {
  for (const std::string_view block : {"", "cluster", "leaf", "mqtt", "websocket"}) {
    const std::string_view end =
        string_of(block.empty() ? data : object_of(data, block), "tls_cert_not_after");
    if (!end.empty()) {
      go_parse_time(end, report.certificate_ends[std::string(block)]);
    }
  }
}

void read_health(const json::object& data, ServerReport& report) {
  if (const std::string_view status = string_of(data, "status");
      !status.empty() && status != "ok") {
    report.health_error = visible_text(data.contains("error") ? string_of(data, "error") : status);
  }
  if (data.contains("config_refused_time")) {
    report.config_refused_time = visible_text(string_of(data, "config_refused_time"));
  }
  const json::object& meta = object_of(data, "meta_cluster");
  each_object(meta, "replicas", [&](const json::object& peer) {
    if (truth_of(peer, "offline") && visible_text(string_of(meta, "leader")) == report.name) {
      report.offline_peers.insert(visible_text(string_of(peer, "name")));
    }
  });
}

// Servers by id, and which zones they have answered.
class Gathering {
 public:
  explicit Gathering(WallTime asked) : asked_(asked) {}

  // False: it is no answer of a server.
  bool add(const std::string& text) {
    const std::optional<json::object> answer = object_in(text);
    const json::object none;
    const json::object& server = object_of(answer ? *answer : none, "server");
    const std::string id = visible_text(string_of(server, "id"));
    if (id.empty() || (reports_.size() >= servers_max && reports_.count(id) == 0)) {
      return false;
    }
    ServerReport& report = reports_[id];
    if (report.id.empty()) {
      begin(report, id, server);
    }
    ++answers_[id];
    const json::object& data = object_of(*answer, "data");
    if (answer->contains("error")) {
      report.error = visible_text(string_of(object_of(*answer, "error"), "description"));
    }
    if (report.has_jetstream && truth_of(data, "disabled")) {
      report.is_jetstream_unavailable = true;
    }
    read_certificates(data, report);
    read_health(data, report);
    each_object(data, "routes", [&report](const json::object& route) {
      report.routes.push_back({visible_text(string_of(route, "remote_id")),
                               visible_text(string_of(route, "remote_name"))});
    });
    each_object(object_of(data, "leaf"), "remotes", [&](const json::object& remote) {
      report.shares_system_account =
          report.shares_system_account ||
          string_of(remote, "local_account") == string_of(data, "system_account");
    });
    report.disk_hung_seconds =
        std::max(report.disk_hung_seconds, number_of(data, "disk_hung_seconds"));
    each_object(data, "unreachable_streams", [&report](const json::object& stream) {
      report.unreachable_streams.push_back(visible_text(string_of(stream, "account")) + " > " +
                                           visible_text(string_of(stream, "name")));
    });
    each_object(data, "waiting_streams", [&report](const json::object& stream) {
      report.waiting_streams.emplace(visible_text(string_of(stream, "account")) + " > " +
                                         visible_text(string_of(stream, "name")),
                                     visible_text(string_of(stream, "waits_for")));
    });
    return true;
  }

  // Everybody that anybody knows has said everything.
  bool is_complete(std::uint64_t wanted) const {
    std::set<std::string> known;
    for (const auto& [id, report] : reports_) {
      known.insert(id);
      for (const ServerReport::Neighbour& neighbour : report.routes) {
        known.insert(neighbour.id);
      }
    }
    return known.size() >= std::max<std::uint64_t>(wanted, 1) &&
           std::all_of(known.begin(), known.end(), [this](const std::string& id) {
             const auto found = answers_.find(id);
             return found != answers_.end() && found->second >= std::size(zones);
           });
  }

  std::vector<ServerReport> reports() const {
    std::vector<ServerReport> all;
    for (const auto& [id, report] : reports_) {
      all.push_back(report);
      if (answers_.at(id) < std::size(zones)) {
        all.back().error = "a request timed out";
      }
    }
    std::sort(all.begin(), all.end(), [](const ServerReport& a, const ServerReport& b) {
      return std::pair(a.name, a.id) < std::pair(b.name, b.id);
    });
    return all;
  }

 private:
  void begin(ServerReport& report, const std::string& id, const json::object& server) const {
    report.id = id;
    report.name = visible_text(string_of(server, "name"));
    report.cluster = visible_text(string_of(server, "cluster"));
    report.version = visible_text(string_of(server, "ver"));
    report.has_jetstream = truth_of(server, "jetstream");
    report.domain = visible_text(string_of(server, "domain"));
    WallTime theirs{};
    if (go_parse_time(string_of(server, "time"), theirs).empty()) {
      report.ahead_least = theirs - now_wall();
      report.ahead_most = theirs - asked_;
    }
  }

  const WallTime asked_;
  std::map<std::string, ServerReport> reports_;
  std::map<std::string, std::size_t> answers_;
};

std::string joined(const std::vector<std::string>& parts) {
  std::string text;
  for (const std::string& part : parts) {
    text += (text.empty() ? "" : ", ") + part;
  }
  return text;
}

// `well`: what is said when nothing is amiss.
Finding finding_of(const std::string& what, const std::vector<std::string>& amiss,
                   FindingLevel level, const std::string& well) {
  return amiss.empty() ? Finding{FindingLevel::well, what, well}
                       : Finding{level, what, joined(amiss)};
}

Finding judge_count(const std::vector<ServerReport>& servers, std::uint64_t wanted) {
  std::vector<std::string> names;
  for (const ServerReport& server : servers) {
    names.push_back(server.name);
  }
  const std::string text = joined(names);
  return servers.size() < wanted ? Finding{FindingLevel::wrong, "servers",
                                           std::to_string(servers.size()) + " of " +
                                               std::to_string(wanted) + " responded: " + text}
                                 : Finding{FindingLevel::well, "servers",
                                           std::to_string(servers.size()) + " responded: " + text};
}

Finding judge_names(const std::vector<ServerReport>& servers) {
  std::vector<std::string> twice;
  for (std::size_t at = 1; at < servers.size(); ++at) {  // in the order of names
    if (servers[at].name == servers[at - 1].name) {
      twice.push_back("several servers are named " + go_quoted(servers[at].name) +
                      ": set a unique server_name");
    }
  }
  return finding_of("names", twice, FindingLevel::wrong, "unique");
}

bool has_route(const ServerReport& from, const std::string& id) {
  return std::any_of(from.routes.begin(), from.routes.end(),
                     [&id](const ServerReport::Neighbour& route) { return route.id == id; });
}

Finding judge_mesh(const std::vector<ServerReport>& servers) {
  std::vector<std::string> amiss;
  std::set<std::string> silent;
  for (const ServerReport& from : servers) {
    for (const ServerReport& to : servers) {
      if (from.id != to.id && !from.cluster.empty() && from.cluster == to.cluster &&
          !has_route(from, to.id)) {
        amiss.push_back(from.name + " has no route to " + to.name);
      }
    }
    for (const ServerReport::Neighbour& route : from.routes) {
      const bool answers =
          std::any_of(servers.begin(), servers.end(),
                      [&route](const ServerReport& server) { return server.id == route.id; });
      if (!answers && silent.insert(route.id).second) {
        amiss.push_back((route.name.empty() ? route.id : route.name) + " is known to " + from.name +
                        " but does not answer");
      }
    }
  }
  const bool has_routes = !std::ranges::all_of(servers, std::ranges::empty, &ServerReport::routes);
  return finding_of("routes", amiss, FindingLevel::wrong, has_routes ? "full mesh" : "none");
}

// Of all pairs the two that are certainly furthest apart; this machine is one of them.
Finding judge_clocks(const std::vector<ServerReport>& servers) {
  ServerReport ours;
  ours.name = "this machine";
  std::vector<ServerReport> clocks = servers;
  clocks.push_back(ours);
  Duration apart;
  std::string text;
  for (const ServerReport& fast : clocks) {
    for (const ServerReport& slow : clocks) {
      const Duration least =
          nanoseconds(fast.ahead_least.nanoseconds - slow.ahead_most.nanoseconds);
      if (least > apart) {
        apart = least;
        text = fast.name + " is " + go_duration_text(milliseconds(apart.nanoseconds / 1'000'000)) +
               " ahead of " + slow.name + ": check NTP";
      }
    }
  }
  return apart > clocks_apart_most
             ? Finding{FindingLevel::wrong, "clocks", text}
             : Finding{FindingLevel::well, "clocks", "less than a second apart"};
}

Finding judge_versions(const std::vector<ServerReport>& servers) {
  std::vector<std::string> versions;
  for (const ServerReport& server : servers) {
    versions.push_back(server.name + " is " + server.version);
  }
  const bool is_one = std::all_of(
      servers.begin(), servers.end(),
      [&servers](const ServerReport& server) { return server.version == servers.front().version; });
  return finding_of("versions", is_one ? std::vector<std::string>() : versions, FindingLevel::note,
                    servers.empty() ? "" : "all " + servers.front().version);
}

Finding judge_certificates(const std::vector<ServerReport>& servers, WallTime now) {
  std::vector<std::string> amiss;
  bool has_any = false;
  bool has_ended = false;
  for (const ServerReport& server : servers) {
    for (const auto& [block, end] : server.certificate_ends) {
      has_any = true;
      if (end < now + certificate_soon) {
        has_ended = has_ended || end < now;
        amiss.push_back(server.name + (block.empty() ? "" : " (" + block + ")") +
                        (end < now ? ": expired at " : ": expires at ") + go_time_text(end));
      }
    }
  }
  return finding_of("certificates", amiss, has_ended ? FindingLevel::wrong : FindingLevel::note,
                    has_any ? "valid for at least two weeks" : "none");
}

}  // namespace

std::vector<ServerReport> ask_cluster(ServerConnection& server, std::uint64_t wanted,
                                      Duration patience, std::string& trouble) {
  Gathering gathering(now_wall());
  for (const std::string_view zone : zones) {
    server.publish("$SYS.REQ.SERVER.PING." + std::string(zone), "", server.answer_subject());
  }
  const Instant until = now_monotonic() + patience;
  while (!gathering.is_complete(wanted)) {
    const std::optional<ClientMessage> answer = server.next(until);
    if (!answer) {
      break;
    }
    if (!gathering.add(answer->body)) {
      trouble = "this check requires the system account: log in as one of its users";
      return {};
    }
  }
  std::vector<ServerReport> reports = gathering.reports();
  if (!server.is_well()) {
    trouble = server.trouble();
  } else if (reports.empty()) {
    trouble = "no server responded; check that this user is in the system account";
  }
  return reports;
}

std::vector<Finding> judge_cluster(const std::vector<ServerReport>& servers, std::uint64_t wanted,
                                   WallTime now) {
  std::vector<Finding> findings = {judge_count(servers, wanted), judge_names(servers),
                                   judge_mesh(servers),          judge_clocks(servers),
                                   judge_versions(servers),      judge_certificates(servers, now)};
  std::set<std::string> unreachable;
  std::map<std::string, std::string> waiting;
  for (const ServerReport& server : servers) {
    if (server.error.has_value()) {
      findings.push_back(
          {FindingLevel::wrong, "report", server.name + ": incomplete: " + *server.error});
    }
    if (server.is_jetstream_unavailable) {
      findings.push_back({FindingLevel::wrong, "JetStream",
                          server.name + ": still recovering, or stopped; /healthz and the log "
                                        "give the reason"});
    }
    if (!server.health_error.empty()) {
      findings.push_back({FindingLevel::wrong, "health", server.name + ": " + server.health_error});
    }
    if (!server.config_refused_time.empty()) {
      findings.push_back({FindingLevel::wrong, "configuration",
                          server.name + ": refused a reload at " + server.config_refused_time +
                              " and still uses the previous settings; its log gives the reason"});
    }
    for (const std::string& peer : server.offline_peers) {
      findings.push_back({FindingLevel::wrong, "server " + peer, "offline: start it or remove it"});
    }
    if (server.disk_hung_seconds > 0) {
      findings.push_back({FindingLevel::wrong, "disk",
                          server.name + ": a disk operation has not finished for " +
                              std::to_string(server.disk_hung_seconds) + " s; check its storage"});
    }
    unreachable.insert(server.unreachable_streams.begin(), server.unreachable_streams.end());
    waiting.insert(server.waiting_streams.begin(), server.waiting_streams.end());
    if (const auto warning = extension_warning(server.has_jetstream, server.domain);
        warning.has_value() && server.shares_system_account) {
      findings.push_back({extension_level(server.has_jetstream, server.domain), "leaf nodes",
                          server.name + ": " + *warning});
    }
  }
  if (!unreachable.empty()) {
    findings.push_back(judge_unreachable_streams({unreachable.begin(), unreachable.end()}));
  }
  for (const auto& [stream, awaited] : waiting) {
    findings.push_back({FindingLevel::wrong, "stream " + stream, "waits for " + awaited});
  }
  return findings;
}

int run_cluster_check(const std::vector<std::string>& arguments) {
  bool as_json = false;
  std::uint64_t wanted = 0;
  ServerLogin login;
  const ClientCommand command{
      "doctor cluster",
      "",
      "Checks the health, routes, clocks, names, versions, certificates, disks and streams of all\n"
      "servers. Requires a system account user. Exits with code 1 if a check fails.\n",
      {{"", "--servers", "COUNT", "Expected number of servers (default: all known servers)",
        number_into(wanted, 1, servers_max)},
       {"", "--json", "", "As JSON", truth_into(as_json)}},
      0,
      0};
  if (const CommandStart start = start_command(command, arguments, login); start.exit_code) {
    return *start.exit_code;
  }
  ServerConnection server(login);
  std::string trouble;
  const std::vector<ServerReport> servers = ask_cluster(server, wanted, login.patience, trouble);
  if (!trouble.empty()) {
    return complain(command.name, trouble, exit_failed);
  }
  const std::vector<Finding> findings = judge_cluster(servers, wanted, now_wall());
  const int printed = print(as_json ? findings_json(findings) : findings_text(findings));
  return is_healthy(findings) ? printed : exit_failed;
}

}  // namespace rubus::io
