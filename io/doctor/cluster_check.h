// ClusterCheck: whether the servers of a cluster all know each other, agree on the time, and are
// what their neighbours are. Asked over one connection, as the system account.
//
// The servers' own words are the only source: one that answers nobody is noticed because others
// know it, or because fewer answer than should.
#pragma once

#include <boost/json.hpp>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "engine/base/time.h"
#include "io/client/server_connection.h"
#include "io/doctor/findings.h"

namespace rubus::io {

struct ServerReport {
  std::string id;
  std::string name;
  std::string cluster;
  std::string version;
  // How far its clock is ahead of ours: at least and at most, for the answer took some time.
  Duration ahead_least;
  Duration ahead_most;
  std::map<std::string, WallTime> certificate_ends;  // by block of /varz; "" for the client port
  struct Neighbour {
    std::string id;
    std::string name;
  };
  std::vector<Neighbour> routes;
  std::optional<std::string> error;  // why a part of this report is missing
  bool has_jetstream = false;
  bool is_jetstream_unavailable = false;  // enabled, but not serving
  std::string domain;
  bool shares_system_account = false;            // with the hub of one of its leaf remotes
  std::vector<std::string> unreachable_streams;  // "ACCOUNT > NAME"
  std::uint64_t disk_hung_seconds = 0;
  std::map<std::string, std::string> waiting_streams = {};  // the same, and what it waits for
  std::string health_error;
  std::string config_refused_time;
  std::set<std::string> offline_peers;  // only from the meta leader
};

// `wanted`: so many must answer; 0: as many as know each other. Why nobody could be asked in
// `trouble`.
std::vector<ServerReport> ask_cluster(ServerConnection& server, std::uint64_t wanted,
                                      Duration patience, std::string& trouble);

std::vector<Finding> judge_cluster(const std::vector<ServerReport>& servers, std::uint64_t wanted,
                                   WallTime now);

// `rubus doctor cluster`; `arguments` without these words.
int run_cluster_check(const std::vector<std::string>& arguments);

}  // namespace rubus::io
