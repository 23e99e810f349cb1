// Many groups on three nodes: what idle ones cost, and what happens when a node goes.
#include <gtest/gtest.h>

#include "tests/engine/raft/node_world.h"

namespace rubus::raft_test {
namespace {

TEST(GroupTable, all_groups_find_a_leader_and_agree) {
  NodeWorld world(3, 200);
  world.run(3000);
  ASSERT_EQ(world.leaders(), 200U);
  std::size_t taken = 0;
  for (std::size_t node = 0; node < 3; ++node) {
    taken += world.propose(node);
  }
  EXPECT_EQ(taken, 200U);
  world.run(300);
  for (std::size_t node = 0; node < 3; ++node) {
    for (std::uint64_t id = 1; id <= 200; ++id) {
      const RaftGroup* const group = world.node(node).table->find({id});
      ASSERT_EQ(group->commit(), group->log().last().index);
      ASSERT_EQ(group->applied(), group->commit());
    }
  }
}

TEST(GroupTable, idle_groups_cost_no_letters_and_keep_their_leaders) {
  NodeWorld world(3, 500);
  world.run(4000);
  std::uint64_t terms = 0;
  for (std::uint64_t id = 1; id <= 500; ++id) {
    terms += world.node(0).table->find({id})->term();
  }
  world.bytes_sent = 0;
  world.run(10'000);
  // Six pulses and six answers each 100 ms, none of them longer than 30 bytes.
  EXPECT_LT(world.bytes_sent, 100U * 12 * 30);
  EXPECT_EQ(world.leaders(), 500U);
  for (std::uint64_t id = 1; id <= 500; ++id) {
    terms -= world.node(0).table->find({id})->term();
  }
  EXPECT_EQ(terms, 0U);
}

TEST(GroupTable, groups_that_cannot_rest_wake_their_node_together) {
  NodeWorld world(3, 1000);
  world.run(3000);
  world.stop(2);  // whoever leads waits for it
  world.run(3000);
  ASSERT_EQ(world.leaders(), 1000U);
  world.wakes = 0;
  world.run(10'000);
  // A hundred ticks a second on each node, and ten pulses.
  EXPECT_LE(world.wakes, 2U * 10 * 110);
}

TEST(GroupTable, nobody_looks_at_idle_groups_while_pulses_come) {
  NodeWorld world(3, 1000);
  world.run(6000);
  ASSERT_EQ(world.leaders(), 1000U);
  world.wakes = 0;
  world.run(10'000);
  // Ten pulses a second from each node, and a look at the others for each of them at most.
  EXPECT_LE(world.wakes, 3U * 10 * 20);
}

// Proposes one entry per interval on whichever node leads.
void propose_steadily(NodeWorld& world, int count, std::int64_t interval_ms) {
  for (int i = 0; i < count; ++i) {
    ASSERT_EQ(world.propose(0) + world.propose(1) + world.propose(2), 1U);
    world.run(interval_ms);
  }
}

TEST(GroupTable, pulses_and_their_replies_travel_with_steady_entries) {
  NodeWorld world(3, 1);
  world.run(3000);
  propose_steadily(world, 20, 90);
  world.writes = world.wakes = 0;
  propose_steadily(world, 100, 90);
  EXPECT_EQ(world.writes, 100U * 4) << "an append and its reply for each follower";
  EXPECT_LE(world.wakes, 9000U / 400) << "only the leader's quorum checks";
}

TEST(GroupTable, a_reply_to_a_pulse_does_not_wait_for_a_stalled_disk) {
  NodeWorld world(3, 1);
  world.run(3000);
  const std::uint64_t term = world.node(0).table->find({1})->term();
  world.are_disks_stalled = true;
  propose_steadily(world, 40, 90);
  EXPECT_EQ(world.node(0).table->find({1})->term(), term);
}

TEST(GroupTable, an_idle_group_finds_a_new_leader_when_its_own_lives_on_but_leads_it_no_longer) {
  constexpr std::size_t groups = 60;
  NodeWorld world(3, groups);
  world.run(6000);
  ASSERT_EQ(world.leaders(), groups);
  ASSERT_GT(world.leave_half(0), 0U);
  world.run(1500);
  EXPECT_EQ(world.leaders(), groups);
}

TEST(GroupTable, a_lost_pulse_is_noticed_and_told_anew) {
  NodeWorld world(3, 50);
  world.run(3000);
  for (std::size_t node = 0; node < 3; ++node) {
    world.propose(node);
  }
  world.frames_lost = 40;  // what the followers are to hear of it
  world.run(2000);
  EXPECT_EQ(world.leaders(), 50U);
  for (std::size_t node = 0; node < 3; ++node) {
    for (std::uint64_t id = 1; id <= 50; ++id) {
      const RaftGroup* const group = world.node(node).table->find({id});
      ASSERT_EQ(group->commit(), group->log().last().index);
    }
  }
}

TEST(GroupTable, a_large_frame_keeps_leaders_in_place_while_its_bytes_arrive) {
  NodeWorld world(3, 30);
  world.run(3000);
  const auto terms = [&world] {
    std::uint64_t sum = 0;
    for (std::size_t node = 0; node < 3; ++node) {
      std::as_const(*world.node(node).table).for_each([&sum](const RaftGroup& group) {
        sum += group.term();
      });
    }
    return sum;
  };
  const std::uint64_t before = terms();
  world.is_mid_frame = true;
  const std::size_t waiting = world.propose(0);
  ASSERT_GT(waiting, 0U);
  world.run(8000);
  EXPECT_EQ(terms(), before);
  EXPECT_EQ(world.leaders(), 30U);
  for (const std::uint64_t id : world.node(0).led) {
    const RaftGroup* const group = world.node(0).table->find({id});
    EXPECT_LT(group->commit(), group->log().last().index) << "a sign of life commits nothing";
  }
  world.stop(0);
  EXPECT_LT(world.run_until_led(3000), 3000) << "the frame stopped arriving";
}

TEST(GroupTable, groups_of_a_lost_node_have_new_leaders_soon) {
  NodeWorld world(3, 500);
  world.run(4000);
  world.stop(1);
  world.run(1500);
  EXPECT_EQ(world.leaders(), 500U);
}

std::uint64_t sum_of_terms(NodeWorld& world, std::size_t node) {
  std::uint64_t sum = 0;
  std::as_const(*world.node(node).table).for_each([&sum](const RaftGroup& group) {
    sum += group.term();
  });
  return sum;
}

TEST(GroupTable, closed_connections_elect_new_leaders_in_one_term_without_the_timeout) {
  NodeWorld world(3, 300);
  world.run(4000);
  const std::uint64_t expected_terms = sum_of_terms(world, 0) + world.node(1).led.size();
  const std::size_t led_by_first = world.node(0).led.size();
  const std::size_t led_by_last = world.node(2).led.size();
  world.stop(1);
  world.run(1);  // its last frames arrive
  world.disconnect(0, 1);
  world.disconnect(2, 1);
  EXPECT_LT(world.run_until_led(2000), 100);
  EXPECT_EQ(sum_of_terms(world, 0), expected_terms);
  EXPECT_GT(world.node(0).led.size(), led_by_first + 20);
  EXPECT_GT(world.node(2).led.size(), led_by_last + 20);
}

// That is how a server of an older release behaves.
TEST(GroupTable, a_voter_that_ignores_the_disconnect_delays_elections_by_one_timeout_at_most) {
  NodeWorld world(3, 60);
  world.run(4000);
  world.stop(1);
  world.run(1);  // its last frames arrive
  world.disconnect(0, 1);
  const std::int64_t elapsed = world.run_until_led(2000);
  EXPECT_GT(elapsed, 300);
  EXPECT_LT(elapsed, 600);
}

TEST(GroupTable, one_closed_connection_to_a_live_leader_causes_no_election) {
  NodeWorld world(3, 60);
  world.run(4000);
  const std::uint64_t terms = sum_of_terms(world, 0);
  world.disconnect(0, 1);
  world.run(300);
  for (const std::uint64_t id : world.node(1).led) {
    EXPECT_EQ(world.node(0).table->find({id})->leader(), world.node(1).id);
  }
  world.run(2000);
  EXPECT_EQ(sum_of_terms(world, 0), terms);
}

TEST(GroupTable, groups_that_began_on_full_disks_find_a_leader_when_there_is_room_again) {
  NodeWorld world(3, 20, true);
  world.run(3000);
  ASSERT_EQ(world.leaders(), 0U);
  world.free_disks();
  world.run(3000);
  EXPECT_EQ(world.leaders(), 20U);
}

TEST(GroupTable, of_many_groups_without_a_leader_only_some_campaign_at_once) {
  constexpr std::size_t groups = 300;
  NodeWorld world(3, groups);
  world.run(4000);
  ASSERT_GT(world.node(1).led.size(), 64U);
  world.stop(1);
  world.suspend(seconds(10));
  world.run(200);  // a node that was suspended first reads what its peers sent
  world.run(10);   // a tick
  std::size_t campaigning = 0;
  for (const std::size_t node : {0U, 2U}) {
    for (std::uint64_t id = 1; id <= groups; ++id) {
      const RaftRole role = world.node(node).table->find({id})->role();
      campaigning += role == RaftRole::trial || role == RaftRole::candidate ? 1 : 0;
    }
  }
  EXPECT_GT(campaigning, 0U);
  EXPECT_LE(campaigning, 2U * 32);
  world.run(2000);
  EXPECT_EQ(world.leaders(), groups);
}

TEST(GroupTable, whoever_follows_an_idle_group_knows_that_it_lacks_nothing_until_nobody_leads) {
  constexpr std::uint64_t groups = 20;
  NodeWorld world(3, groups);
  world.run(10'000);
  const Instant before{seconds(60).nanoseconds};
  for (std::uint64_t id = 1; id <= groups; ++id) {
    const RaftGroup* const group = world.node(0).table->find({id});
    EXPECT_EQ(group->lag(), 0U);
    EXPECT_TRUE(group->role() == RaftRole::leader ||
                before - world.node(0).table->kept_up_at({id}) < seconds(2));
  }
  world.stop(1);
  world.stop(2);
  world.run(6000);
  for (std::uint64_t id = 1; id <= groups; ++id) {
    const RaftGroup* const group = world.node(0).table->find({id});
    EXPECT_NE(group->role(), RaftRole::leader);
    EXPECT_GT(before + seconds(6) - world.node(0).table->kept_up_at({id}), seconds(4));
  }
}

}  // namespace
}  // namespace rubus::raft_test
