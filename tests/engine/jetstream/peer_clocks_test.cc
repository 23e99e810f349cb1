// Goal: a clock that a jump has replaced counts for what it can have written, for ten minutes, and
// also on a server that only a peer has told about it (ADR 167).
#include "engine/jetstream/context/peer_clocks.h"

#include <gtest/gtest.h>

#include <vector>

namespace rubus::test {
namespace {

constexpr WallTime stale = WallTime() + seconds(1'000'000);
constexpr WallTime right = stale + seconds(3600);

Instant at(std::int64_t second) { return Instant() + seconds(second); }
ClockReading right_at(std::int64_t second) { return {at(second), right + seconds(second)}; }
ClockReading stale_at(std::int64_t second) { return {at(second), stale + seconds(second)}; }
std::vector<WallTime> only_stale(std::int64_t second) { return {stale_at(second).wall}; }

TEST(PeerClocks, a_replaced_clock_counts_only_for_what_it_can_have_written) {
  PeerClocks clocks;
  clocks.on_jump(stale_at(100));
  EXPECT_EQ(clocks.read_differing(right_at(200), stale_at(90).wall), only_stale(200));
  EXPECT_TRUE(clocks.read_differing(right_at(200), stale_at(110).wall).empty());
  EXPECT_TRUE(clocks.read_differing(right_at(700), stale_at(90).wall).empty());
}

TEST(PeerClocks, of_two_equal_clocks_the_later_jump_counts) {
  for (const bool is_in_order : {true, false}) {
    PeerClocks clocks;
    clocks.on_jump(stale_at(is_in_order ? 100 : 130));
    clocks.on_jump(stale_at(is_in_order ? 130 : 100));
    EXPECT_EQ(clocks.read_differing(right_at(200), stale_at(120).wall), only_stale(200));
  }
}

TEST(PeerClocks, a_rebooted_server_learns_a_replaced_clock_and_its_age) {
  PeerClocks witness;
  witness.on_jump(stale_at(100));
  PeerClocks rebooted;  // its monotonic clock reads 395 s less
  rebooted.on_report(MemberId{1}, right_at(400), witness.replaced_clocks(right_at(400)), at(5));
  EXPECT_EQ(rebooted.read_differing({at(15), right_at(410).wall}, stale), only_stale(410));
  EXPECT_TRUE(rebooted.read_differing({at(305), right_at(700).wall}, stale).empty());
}

TEST(PeerClocks, a_rebooted_server_learns_the_stale_clock_of_a_dead_one) {
  PeerClocks witness;
  witness.on_report(MemberId{3}, stale_at(100), {}, at(100));
  EXPECT_TRUE(witness.replaced_clocks(right_at(101)).empty());
  witness.on_left(MemberId{3});
  PeerClocks rebooted;
  rebooted.on_report(MemberId{1}, right_at(130), witness.replaced_clocks(right_at(130)), at(130));
  EXPECT_EQ(rebooted.read_differing(right_at(131), stale_at(105).wall), only_stale(131));
}

TEST(PeerClocks, many_small_steps_hide_no_later_jump) {
  PeerClocks clocks;
  for (std::int64_t step = 0; step < 20; ++step) {
    clocks.on_jump({at(step), stale_at(step).wall - seconds(3 * (20 - step))});
  }
  clocks.on_jump(stale_at(100));
  EXPECT_EQ(clocks.read_differing(right_at(200), stale_at(90).wall), only_stale(200));
}

TEST(PeerClocks, late_reports_neither_multiply_nor_renew_a_replaced_clock) {
  PeerClocks first;
  PeerClocks second;
  first.on_jump(stale_at(100));
  for (std::int64_t now = 100; now < 700; now += 10) {
    second.on_report(MemberId{1}, right_at(now), first.replaced_clocks(right_at(now)), at(now + 3));
    first.on_report(MemberId{2}, right_at(now + 3), second.replaced_clocks(right_at(now + 3)),
                    at(now + 6));
    EXPECT_EQ(first.replaced_clocks(right_at(now + 6)).size(), 1U);
  }
  EXPECT_TRUE(first.replaced_clocks(right_at(700)).empty());
  // The second server still has it for the 3 s of the delay.
  first.on_report(MemberId{2}, right_at(702), second.replaced_clocks(right_at(702)), at(705));
  second.on_report(MemberId{1}, right_at(705), first.replaced_clocks(right_at(705)), at(708));
  EXPECT_TRUE(first.replaced_clocks(right_at(720)).empty());
  EXPECT_TRUE(second.replaced_clocks(right_at(720)).empty());
}

}  // namespace
}  // namespace rubus::test
