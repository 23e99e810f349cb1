// Goal: what is amiss between servers is found from what they say of each other, and said with
// names.
#include "io/doctor/cluster_check.h"

#include <gtest/gtest.h>

namespace rubus::io {
namespace {

constexpr WallTime now{seconds(1'800'000'000).nanoseconds};

// Three servers in a full mesh with the same time.
std::vector<ServerReport> mesh() {
  std::vector<ServerReport> servers;
  for (const char* const name : {"one", "two", "three"}) {
    ServerReport server;
    server.id = server.name = name;
    server.cluster = "c";
    server.version = "2.12.0";
    server.ahead_least = milliseconds(-3);
    server.ahead_most = milliseconds(3);
    for (const char* const other : {"one", "two", "three"}) {
      if (server.name != other) {
        server.routes.push_back({other, other});
      }
    }
    servers.push_back(server);
  }
  return servers;
}

// The only finding that is not well, "what: text"; empty: all is well.
std::string fault_of(const std::vector<ServerReport>& servers, std::uint64_t wanted) {
  std::string found;
  for (const Finding& finding : judge_cluster(servers, wanted, now)) {
    if (finding.level != FindingLevel::well) {
      found += finding.what + ": " + finding.text;
    }
  }
  return found;
}

TEST(ClusterCheck, a_full_mesh_is_well) { EXPECT_EQ(fault_of(mesh(), 3), ""); }

TEST(ClusterCheck, a_route_is_missed_in_each_direction) {
  std::vector<ServerReport> servers = mesh();
  servers[0].routes.pop_back();
  EXPECT_EQ(fault_of(servers, 0), "routes: one has no route to three");
  servers[0].cluster = "d";
  EXPECT_EQ(fault_of({servers[0]}, 0), "routes: two is known to one but does not answer");
}

TEST(ClusterCheck, servers_that_nobody_knows_are_missed_by_their_number) {
  EXPECT_EQ(fault_of(mesh(), 4), "servers: 3 of 4 responded: one, two, three");
}

TEST(ClusterCheck, clocks_are_apart_only_if_they_certainly_are) {
  std::vector<ServerReport> servers = mesh();
  servers[1].ahead_least = milliseconds(-2000);
  servers[1].ahead_most = milliseconds(2000);  // its answer took four seconds
  EXPECT_EQ(fault_of(servers, 3), "");
  servers[1].ahead_least = milliseconds(1999);
  EXPECT_EQ(fault_of(servers, 3), "clocks: two is 1.999s ahead of this machine: check NTP");
}

TEST(ClusterCheck, a_certificate_is_named_before_it_ends) {
  std::vector<ServerReport> servers = mesh();
  servers[2].certificate_ends[""] = now + seconds(15 * 24 * 3600);
  EXPECT_EQ(fault_of(servers, 3), "");
  servers[2].certificate_ends[""] = now + seconds(3600);
  EXPECT_EQ(fault_of(servers, 3), "certificates: three: expires at 2027-01-15T09:00:00Z");
  EXPECT_TRUE(is_healthy(judge_cluster(servers, 3, now)));
  servers[2].certificate_ends[""] = now - seconds(3600);
  EXPECT_FALSE(is_healthy(judge_cluster(servers, 3, now)));
}

TEST(ClusterCheck, a_hub_and_its_leaf_need_no_route) {
  std::vector<ServerReport> servers = mesh();
  for (ServerReport& server : servers) {
    server.cluster.clear();
    server.routes.clear();
  }
  EXPECT_EQ(fault_of(servers, 3), "");
}

TEST(ClusterCheck, a_hung_disk_is_named) {
  std::vector<ServerReport> servers = mesh();
  servers[1].disk_hung_seconds = 7;
  EXPECT_EQ(fault_of(servers, 3),
            "disk: two: a disk operation has not finished for 7 s; check its storage");
  EXPECT_FALSE(is_healthy(judge_cluster(servers, 3, now)));
}

TEST(ClusterCheck, two_of_one_name_and_two_versions_are_named) {
  std::vector<ServerReport> servers = mesh();
  servers[1].version = "2.15.1";
  EXPECT_EQ(fault_of(servers, 3), "versions: one is 2.12.0, two is 2.15.1, three is 2.12.0");
  servers = mesh();
  servers[1].name = "one";
  EXPECT_EQ(fault_of(servers, 3),
            "names: several servers are named \"one\": set a unique server_name");
}

}  // namespace
}  // namespace rubus::io
