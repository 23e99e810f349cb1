// /healthz?js-caught-up-only: a server that the others turn away holds up a rollout, for a while.
#include <gtest/gtest.h>

#include "tests/engine/has.h"
#include "tests/engine/peer/route_lines.h"

namespace rubus::test {
namespace {

class Neighbourhood : public testing::Test {
 protected:
  static Options with_route() {
    Options options = clustered();
    options.cluster.routes = {{"node-b", 6222, "", "", false}};
    return options;
  }
  std::string ask() { return harness.ask_monitor("/healthz", "js-caught-up-only=1").body; }

  static constexpr std::string_view ok = R"({"status":"ok"})";
  ShardHarness harness{with_route()};
};

TEST_F(Neighbourhood, whoever_finds_nobody_is_ready_after_ten_seconds) {
  EXPECT_TRUE(has(ask(), "waiting for routes"));
  harness.advance(seconds(9));
  EXPECT_NE(ask(), ok);
  harness.advance(seconds(2));
  EXPECT_EQ(ask(), ok);
}

// A balancer takes every connection, whether there is a server behind it or not.
TEST_F(Neighbourhood, who_hangs_up_without_a_word_turns_nobody_away) {
  harness.hang_up(dial_out(harness));
  EXPECT_TRUE(has(ask(), "waiting for routes"));
  harness.advance(seconds(11));
  EXPECT_EQ(ask(), ok);
}

TEST_F(Neighbourhood, a_server_that_is_turned_away_is_not_ready_for_ten_minutes) {
  const int dialed = dial_out(harness);
  harness.send(dialed, "-ERR 'Authorization Violation'\r\n");
  harness.hang_up(dialed);
  harness.advance(seconds(590));
  EXPECT_TRUE(has(ask(), "compare the name, credentials and certificates"));
  harness.advance(seconds(20));
  EXPECT_EQ(ask(), ok);
}

TEST_F(Neighbourhood, a_neighbour_that_is_there_is_enough) {
  harness.send(dial_out(harness), info_line("NB", "b"));
  EXPECT_EQ(ask(), ok);
}

}  // namespace
}  // namespace rubus::test
