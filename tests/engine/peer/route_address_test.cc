// Which servers a route's addresses may lead to. See ADR 180.
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "tests/engine/has.h"
#include "tests/engine/peer/route_lines.h"

namespace rubus::test {
namespace {

constexpr std::string_view first_store = R"(,"rubus":"0.3.0","member":"7")";
constexpr std::string_view second_store = R"(,"rubus":"0.3.0","member":"8")";

// The parameter is true if a configured name gave the address, and false if gossip did.
class FormerAddress : public testing::TestWithParam<bool> {
 protected:
  static Options options() {
    Options options = clustered();
    if (GetParam()) {
      options.cluster.routes = {{"node-c", 6222, "", "", false}};
    }
    return options;
  }

  int meet_peer(std::string_view identity) {
    if (!GetParam()) {
      harness.send(join(harness, "NB", "b"),
                   info_line("NC", "c", R"(,"ip":"nats-route://10.0.0.3:6400/")"));
    }
    const int route = dial_out(harness);
    harness.resolves().clear();
    harness.dials().clear();
    harness.send(route, info_line("NC", "c", identity));
    return route;
  }

  // Server "c" joins and stops. Its name then fails to resolve, and its address refuses dials.
  void lose_peer(std::string_view identity) {
    harness.hang_up(meet_peer(identity));
    const auto refused = std::make_shared<const DialTrouble>(DialTrouble{"connection refused"});
    for (int second = 0; second < 4; ++second) {
      harness.step({DialFailed{next_dial(), refused}});
      answer_lookups(!GetParam());
    }
  }

  void answer_lookups(bool is_found) {
    auto found = std::make_shared<HostAddresses>();
    found->addresses.resize(is_found ? 1 : 0);
    for (const ResolveHost& asked : std::exchange(harness.resolves(), {})) {
      harness.step({HostResolved{asked.ticket, found}});
    }
  }

  DialTicket next_dial() {
    harness.advance(seconds(1));
    return std::exchange(harness.dials(), {}).at(0).ticket;
  }

  // A server that is refused must receive nothing, or it could join and tell its own cluster.
  bool admits(const std::string& info) {
    const int route = harness.open_peer(ConnectionKind::route, next_dial());
    const std::string sent = harness.send(route, info);
    EXPECT_EQ(sent.starts_with("CONNECT "), !harness.is_closed(route)) << sent;
    EXPECT_EQ(sent.empty(), harness.is_closed(route)) << sent;
    return !harness.is_closed(route);
  }

  ShardHarness harness{options()};
};

TEST_P(FormerAddress, does_not_lead_to_another_store_of_the_same_name) {
  lose_peer(first_store);
  EXPECT_FALSE(admits(info_line("ND", "c", second_store)));
  EXPECT_FALSE(has(harness.ask_monitor("/healthz", "js-caught-up-only=1").body, "credentials"));
}

TEST_P(FormerAddress, leads_to_the_restarted_server_once_its_store_is_open) {
  lose_peer(first_store);
  EXPECT_FALSE(admits(info_line("ND", "c", R"(,"rubus":"0.3.0")")));
  EXPECT_TRUE(admits(info_line("ND", "c", first_store)));
}

TEST_P(FormerAddress, leads_to_the_same_name_without_a_store) {
  lose_peer("");
  EXPECT_FALSE(admits(info_line("ND", "d")));
  EXPECT_TRUE(admits(info_line("NE", "c")));
}

TEST_P(FormerAddress, leads_to_any_server_once_it_is_confirmed) {
  lose_peer(first_store);
  if (GetParam()) {
    EXPECT_FALSE(admits(info_line("ND", "c", second_store)));
    answer_lookups(true);
  } else {
    harness.send(join(harness, "NE", "e"),
                 info_line("ND", "c", R"(,"ip":"nats-route://10.0.0.3:6400/")"));
  }
  EXPECT_TRUE(admits(info_line("ND", "c", second_store)));
}

TEST_P(FormerAddress, leads_only_to_the_server_that_was_announced) {
  lose_peer(first_store);
  const std::string host = GetParam() ? "node-c:6222" : "10.0.0.3:6400";
  harness.send(join(harness, "NE", "e"),
               info_line("NF", "f", R"(,"ip":"nats-route://)" + host + R"(/")"));
  EXPECT_FALSE(admits(info_line("ND", "c", second_store)));
  EXPECT_TRUE(admits(info_line("NF", "f", second_store)));
}

TEST_P(FormerAddress, is_in_doubt_right_after_a_lasting_route_until_it_is_confirmed) {
  const int route = meet_peer(first_store);
  harness.advance(seconds(3));
  harness.hang_up(route);
  EXPECT_FALSE(admits(info_line("ND", "c", second_store)));
  answer_lookups(true);  // of a name, or of the text of a discovered address
  EXPECT_EQ(admits(info_line("ND", "c", second_store)), GetParam());
}

INSTANTIATE_TEST_SUITE_P(NameOrGossip, FormerAddress, testing::Bool());

TEST(DiscoveredAddress, is_dialed_for_a_newcomer_after_a_name_has_taken_it_and_left_it) {
  Options options = clustered();
  ShardHarness harness(options);
  const auto answer = [&harness](std::string_view address) {
    auto found = std::make_shared<HostAddresses>();
    found->addresses.emplace_back().bytes.fill(static_cast<std::uint8_t>(address.back()));
    harness.step({HostResolved{std::exchange(harness.resolves(), {}).at(0).ticket, found}});
  };
  constexpr std::string_view old_address = R"(,"ip":"nats-route://10.0.0.3:6222/")";
  const int seed = join(harness, "NB", "b");
  harness.send(seed, info_line("NC", "c", old_address));
  answer("10.0.0.3");
  options.cluster.routes = {{"node-c", 6222, "", "", false}};
  harness.reload(options);
  answer("10.0.0.3");
  harness.advance(seconds(3));
  const auto refused = std::make_shared<const DialTrouble>(DialTrouble{"connection refused"});
  harness.step({DialFailed{std::exchange(harness.dials(), {}).at(0).ticket, refused}});
  answer("10.0.0.4");
  harness.dials().clear();
  harness.send(seed, info_line("ND", "d", old_address));
  answer("10.0.0.3");
  ASSERT_EQ(harness.dials().size(), 1U);
  EXPECT_EQ(harness.dials()[0].address.bytes[0], '3');
}

}  // namespace
}  // namespace rubus::test
