// Links for logs between servers of a cluster: who gets one, who does not, and what ends it.
#include <gtest/gtest.h>

#include <algorithm>

#include "tests/engine/peer/member_stage.h"
#include "tests/engine/streams_stage.h"

namespace rubus::test {
namespace {

constexpr std::string_view member_line =
    "MEMBER {\"name\":\"N9\",\"cluster\":\"CL\",\"server_name\":\"s9\",\"member\":\"99\"}\r\n";

bool has(const std::vector<std::string>& lines, std::string_view text) {
  return std::any_of(lines.begin(), lines.end(), [text](const std::string& line) {
    return line.find(text) != std::string::npos;
  });
}

// Two servers with a route, both introduced.
struct Pair : MemberStage {
  Pair() : MemberStage({{}, {0}}) {
    introduce(0, 100);
    introduce(1, 101);
  }
  std::string who(std::size_t server) { return (*this)[server].linked(101 - server); }
  bool is_linked() { return who(0) == "s1" && who(1) == "s0"; }
};

TEST(MemberLinks, join_servers_that_keep_logs_once_both_say_so) {
  MemberStage stage({{}, {0}});
  ASSERT_EQ(stage.wires(false).size(), 1U);
  stage.introduce(1, 101);
  EXPECT_EQ(stage.wires(true).size(), 0U);
  stage.introduce(0, 100);
  ASSERT_EQ(stage.wires(true).size(), 1U);
  EXPECT_EQ(stage.wires(false).size(), 1U);
  EXPECT_EQ(stage[0].linked(101), "s1");
  EXPECT_EQ(stage[1].linked(100), "s0");
  EXPECT_EQ(stage[0].events, std::vector<std::string>{"+s1"});
  EXPECT_EQ(stage.wires(true)[0]->ends[0].server, 1U) << "who dialed the route dials the link";
}

TEST(MemberLinks, are_one_to_each_other_server) {
  MemberStage stage({{1, 2}, {0, 2}, {0, 1}});
  for (std::size_t server = 0; server < 3; ++server) {
    stage.introduce(server, 100 + server);
  }
  stage.advance(seconds(5));
  EXPECT_EQ(stage.wires(true).size(), 3U);
  for (std::size_t server = 0; server < 3; ++server) {
    EXPECT_EQ(stage[server].members.all().size(), 2U) << server;
  }
}

TEST(MemberLinks, are_one_if_both_servers_dial_each_other) {
  MemberStage stage({{1}, {0}});
  stage.introduce(0, 100);
  stage.introduce(1, 101);
  stage.advance(seconds(20));
  EXPECT_EQ(stage.wires(true).size(), 1U);
  EXPECT_EQ(stage[0].events, std::vector<std::string>{"+s1"});
  EXPECT_EQ(stage[1].events, std::vector<std::string>{"+s0"});
}

TEST(MemberLinks, are_made_behind_a_password_that_takes_its_time_to_check) {
  MemberStage stage({{}, {}});
  std::vector<Options> options = {MemberStage::options_of(0, {}), MemberStage::options_of(1, {0})};
  options[0].cluster.username = "u";
  options[0].cluster.password = "$2a$10$a-hash";
  options[1].cluster.routes[0].username = "u";
  options[1].cluster.routes[0].password = "secret";
  stage.restart(0, options[0]);
  stage.restart(1, options[1]);
  stage.introduce(0, 100);
  stage.introduce(1, 101);
  EXPECT_EQ(stage[0].linked(101), "s1");
  MemberStage::Wire& stranger = stage.knock(0);
  EXPECT_EQ(stage.say(stranger,
                      "MEMBER {\"user\":\"u\",\"pass\":\"guess\",\"name\":\"N1\","
                      "\"cluster\":\"CL\",\"member\":\"101\"}\r\n"),
            "-ERR 'Authorization Violation'\r\n");
  EXPECT_FALSE(stranger.ends[1].is_open);
  EXPECT_EQ(stage[0].events, std::vector<std::string>{"+s1"});
}

TEST(MemberLinks, carry_frames_from_the_first_moment) {
  MemberStage stage({{}, {0}});
  for (std::size_t server = 0; server < 2; ++server) {
    stage[server].members.on_joined = [&one = stage[server]](const MemberNode& node) {
      one.events.push_back("+");
      EXPECT_TRUE(one.say(node.id.value, "hello"));
    };
    stage.introduce(server, 100 + server);
  }
  EXPECT_EQ(stage[0].events, (std::vector<std::string>{"+", "s1: hello"}));
  EXPECT_EQ(stage[1].events, (std::vector<std::string>{"+", "s0: hello"}));
}

TEST(MemberLinks, carry_frames_however_they_are_cut) {
  for (const std::size_t read_bytes : {1U, 2U, 7U, 100'000U}) {
    Pair stage;
    stage.read_bytes_max = read_bytes;
    const std::string large(3000, 'x');
    stage.act(1, [&](MemberServer& server) {
      EXPECT_TRUE(server.say(100, "first"));
      EXPECT_TRUE(server.say(100, large));
      EXPECT_TRUE(server.say(100, "last"));
    });
    EXPECT_EQ(stage[0].events,
              (std::vector<std::string>{"+s1", "s1: first", "s1: " + large, "s1: last"}));
  }
}

TEST(MemberLinks, are_made_again_soon_after_a_loss) {
  Pair stage;
  stage.cut(*stage.wires(true)[0]);
  EXPECT_EQ(stage[0].events, (std::vector<std::string>{"+s1", "-s1"}));
  stage.advance(milliseconds(200));
  EXPECT_TRUE(stage.is_linked());
  EXPECT_EQ(stage.wires(true).size(), 1U);
}

TEST(MemberLinks, that_fell_silent_end_within_two_seconds) {
  Pair stage;
  stage.advance(seconds(20));
  EXPECT_EQ(stage[0].events.size(), 1U) << "signs of life are no frames";
  stage.wires(true)[0]->is_silent = true;
  stage.advance(seconds(2));
  EXPECT_TRUE(has(stage[0].events, "-s1"));
  EXPECT_TRUE(has(stage[1].events, "-s0"));
  stage.advance(milliseconds(200));
  EXPECT_TRUE(stage.is_linked());
}

TEST(MemberLinks, return_only_beside_a_route_that_works) {
  Pair stage;
  stage.advance(seconds(20));
  MemberStage::Wire* const old_route = stage.wires(false)[0];
  old_route->is_silent = stage.wires(true)[0]->is_silent = true;
  stage.advance(milliseconds(3400));  // TCP may still deliver what the route holds
  EXPECT_FALSE(stage.is_linked());
  EXPECT_TRUE(old_route->ends[0].is_open && old_route->ends[1].is_open);
  for (int turn = 0; turn < 200 && !stage.is_linked(); ++turn) {
    stage.advance(milliseconds(10));
  }
  EXPECT_TRUE(stage.is_linked());
  EXPECT_FALSE(old_route->ends[0].is_open || old_route->ends[1].is_open);
  EXPECT_EQ(stage.wires(false).size(), 1U);
}

TEST(MemberLinks, that_fell_silent_alone_leave_the_route_open) {
  Pair stage;
  MemberStage::Wire* const route = stage.wires(false)[0];
  stage.wires(true)[0]->is_silent = true;
  stage.advance(seconds(20));
  EXPECT_TRUE(stage.is_linked());
  EXPECT_TRUE(route->ends[0].is_open && route->ends[1].is_open);
}

TEST(SilentRoute, is_replaced_also_without_jetstream) {
  MemberStage stage({{}, {0}});
  stage.advance(seconds(20));
  MemberStage::Wire* const old_route = stage.wires(false)[0];
  old_route->is_silent = true;
  stage.advance(milliseconds(3900));
  EXPECT_TRUE(old_route->ends[0].is_open && old_route->ends[1].is_open);
  stage.advance(milliseconds(2500));
  EXPECT_FALSE(old_route->ends[0].is_open || old_route->ends[1].is_open);
  EXPECT_EQ(stage[0].routes.members().size(), 1U);
}

TEST(SilentRoute, stays_for_30_s_while_the_other_host_acknowledges) {
  MemberStage stage({{}, {0}});
  stage.advance(seconds(20));
  MemberStage::Wire* const route = stage.wires(false)[0];
  route->is_silent = route->is_acknowledged = true;
  stage.advance(milliseconds(29'900));
  EXPECT_TRUE(route->ends[0].is_open && route->ends[1].is_open);
  stage.advance(milliseconds(3'200));
  EXPECT_FALSE(route->ends[0].is_open || route->ends[1].is_open);
}

TEST(SilentRoute, is_replaced_soon_after_a_paused_host_dies) {
  MemberStage stage({{}, {0}});
  stage.advance(seconds(20));
  MemberStage::Wire* const route = stage.wires(false)[0];
  route->is_silent = route->is_acknowledged = true;
  stage.advance(seconds(10));
  route->is_acknowledged = false;
  stage.advance(seconds(1));
  EXPECT_FALSE(route->ends[0].is_open || route->ends[1].is_open);
}

// A proxy acknowledges bytes that it cannot pass on.
TEST(SilentRoute, is_replaced_behind_a_proxy_once_the_peer_answers_elsewhere) {
  Pair stage;
  stage.advance(seconds(20));
  MemberStage::Wire* const route = stage.wires(false)[0];
  route->is_silent = route->is_acknowledged = stage.wires(true)[0]->is_silent = true;
  stage.advance(milliseconds(3400));
  EXPECT_TRUE(route->ends[0].is_open && route->ends[1].is_open);
  stage.advance(seconds(2));
  EXPECT_FALSE(route->ends[0].is_open || route->ends[1].is_open);
  EXPECT_TRUE(stage.is_linked());
}

TEST(MemberLinks, outlive_a_route_that_comes_back_and_no_other) {
  Pair stage;
  stage.cut(*stage.wires(false)[0]);
  stage.advance(seconds(10));
  EXPECT_EQ(stage.wires(false).size(), 1U);
  EXPECT_EQ(stage[0].events.size(), 1U);
  stage[0].does_refuse = true;
  stage.cut(*stage.wires(false)[0]);
  stage.advance(seconds(4));
  EXPECT_EQ(stage[0].events.size(), 1U);
  stage.advance(seconds(2));
  EXPECT_EQ(stage[0].events, (std::vector<std::string>{"+s1", "-s1"}));
}

TEST(MemberLinks, hold_back_what_is_not_read) {
  Pair stage;
  MemberStage::Wire& wire = *stage.wires(true)[0];
  wire.ends[0].is_read = false;
  const std::string frame(1U << 20U, 'x');
  int taken = 0;
  stage.act(0, [&](MemberServer& server) {
    while (taken < 100 && server.say(101, frame)) {
      ++taken;
    }
  });
  EXPECT_GE(taken, 4);
  EXPECT_LT(taken, 20);
}

TEST(MemberLinks, end_with_a_frame_that_makes_no_sense) {
  Pair stage;
  stage.act(1, [](MemberServer& server) { server.say(100, "nonsense"); });
  EXPECT_TRUE(has(stage[0].events, "-s1"));
  EXPECT_TRUE(has(stage[0].logs, "invalid frame"));
}

TEST(MemberLinks, go_to_a_server_that_was_started_again) {
  Pair stage;
  Options options = MemberStage::options_of(1, {0});
  options.identity.server_id = "NX";
  stage.restart(1, options);
  stage.advance(seconds(1));
  stage.introduce(1, 101);
  EXPECT_TRUE(stage.is_linked());
  EXPECT_EQ(stage[0].members.find({101})->server_id, "NX");
  options.identity.server_id = "NY";
  stage.restart(1, options);
  stage.advance(seconds(1));
  stage.introduce(1, 202);  // its directory is a new one
  EXPECT_EQ(stage[0].linked(202), "s1");
  EXPECT_EQ(stage[0].linked(101), "");
}

TEST(MemberLinks, end_when_a_server_keeps_no_logs_any_more) {
  Pair stage;
  stage.introduce(0, 0);
  stage.advance(seconds(3));
  EXPECT_EQ(stage.wires(true).size(), 0U);
  EXPECT_EQ(stage.wires(false).size(), 1U);
}

TEST(MemberLinks, are_refused_to_the_copy_of_a_directory_and_both_are_named) {
  MemberStage stage({{}, {0}, {0, 1}});
  stage.introduce(0, 100);
  stage.introduce(1, 101);
  stage.introduce(2, 101);
  stage.advance(seconds(5));
  EXPECT_EQ(stage[0].linked(101), "s1");
  EXPECT_EQ(stage[0].members.all().size(), 1U);
  EXPECT_TRUE(has(stage[0].logs, "\"s2\" is a copy of the store of server \"s1\""));
  EXPECT_TRUE(has(stage[2].logs, "is a copy of the store of this server"));
  EXPECT_TRUE(stage[1].members.find({101}) == nullptr);
}

// The whole engine; the test plays the other server.
TEST(MemberLinks, are_no_routes_in_documents_and_end_behind_them) {
  Options options = StreamsStage::default_options();
  options.cluster = MemberStage::options_of(0, {}).cluster;
  ShardHarness shard(options);
  shard.advance(seconds(1));
  const int route = shard.open_peer(ConnectionKind::route, {});
  EXPECT_NE(shard.take(route).find("\"member\":\""), std::string::npos);
  shard.send(route,
             "CONNECT {\"name\":\"NB\",\"cluster\":\"CL\"}\r\n"
             "INFO {\"server_id\":\"NB\",\"server_name\":\"b\",\"cluster\":\"CL\",\"proto\":2,"
             "\"headers\":true,\"rubus\":\"1\",\"member\":\"77\"} \r\n"
             "PING\r\n");
  const int link = shard.open_peer(ConnectionKind::route, {});
  shard.take(link);
  const std::string answer = shard.send(
      link,
      "MEMBER {\"name\":\"NB\",\"server_name\":\"b\",\"cluster\":\"CL\",\"member\":\"77\"}\r\n");
  EXPECT_TRUE(answer.starts_with("MEMBER {")) << answer;
  EXPECT_NE(shard.ask_monitor("/routez", "").body.find("\"num_routes\": 1,"), std::string::npos);
  EXPECT_NE(shard.ask_monitor("/varz", "").body.find("\"routes\": 1,"), std::string::npos);

  shard.step({ShutdownRequested{}});
  shard.advance(seconds(2));
  EXPECT_TRUE(shard.is_finished());
  std::vector<std::string> ends;
  for (const LogLine& line : shard.logs()) {
    if (const std::size_t at = line.text.find(" closed: "); at != std::string::npos) {
      ends.push_back(line.text.substr(line.text.rfind(" - ") + 3));
    }
  }
  EXPECT_EQ(ends, (std::vector<std::string>{"Router connection closed: Server Shutdown",
                                            "Replication connection closed: Server Shutdown"}));
}

// ---- strangers ----------------------------------------------------------------------------------

TEST(MemberLinks, are_refused_to_who_has_no_route) {
  Pair stage;
  MemberStage::Wire& stranger = stage.knock(0);
  EXPECT_EQ(stage.say(stranger, member_line),
            "-ERR 'only the server that dialed the route may open it'\r\n");
  EXPECT_FALSE(stranger.ends[1].is_open);
}

TEST(MemberLinks, are_refused_to_another_cluster) {
  Pair stage;
  MemberStage::Wire& stranger = stage.knock(0);
  const std::string said =
      stage.say(stranger, "MEMBER {\"name\":\"N1\",\"cluster\":\"other\",\"member\":\"99\"}\r\n");
  EXPECT_EQ(said, "-ERR 'Rejecting connection, cluster name \"other\" does not match \"CL\"'\r\n");
  EXPECT_FALSE(stranger.ends[1].is_open);
}

TEST(MemberLinks, are_refused_to_who_does_not_know_the_password) {
  Options options = MemberStage::options_of(0, {});
  options.cluster.username = "u";
  options.cluster.password = "secret";
  MemberStage stage({{}, {}});
  stage.restart(0, options);
  stage.introduce(0, 100);
  MemberStage::Wire& stranger = stage.knock(0);
  EXPECT_EQ(stage.say(stranger, member_line), "-ERR 'Authorization Violation'\r\n");
  EXPECT_FALSE(stranger.ends[1].is_open);
}

TEST(MemberLinks, begin_with_a_whole_line_of_bounded_length) {
  const std::vector<std::string> nonsense = {
      "MEMBER {}\r\n",
      "MEMBER {\"member\":\"0\"}\r\n",
      "MEMBER {\"member\":\"-1\"}\r\n",
      "MEMBER {\"member\":7}\r\n",
      "MEMBER\r\n",
      "MEMBER {" + std::string(100'000, ' '),
      std::string("\x05\0\0\0\1\1", 6),
  };
  for (const std::string& each : nonsense) {
    Pair stage;
    MemberStage::Wire& stranger = stage.knock(0);
    stage.say(stranger, each);
    EXPECT_FALSE(stranger.ends[1].is_open) << each.substr(0, 40);
    EXPECT_TRUE(stage.is_linked());
  }
}

}  // namespace
}  // namespace rubus::test
