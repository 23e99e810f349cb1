#include "engine/auth/permissions.h"

#include <gtest/gtest.h>

#include <deque>

namespace rubus::test {
namespace {

TEST(Permissions, empty_lists_allow_everything) {
  PermissionSet set(Permissions{});
  EXPECT_TRUE(set.may_publish("a.b"));
  EXPECT_TRUE(set.may_subscribe(">", ""));
}

TEST(Permissions, an_observer_has_the_permissions_of_a_plain_subscription) {
  Permissions permissions;
  permissions.subscribe_allow = {"a.>", "a.> work", "b >"};
  permissions.subscribe_deny = {"a.x >", "a.secret"};
  const PermissionSet set(permissions);
  EXPECT_TRUE(set.may_subscribe("a.>", "_observer_.1"));
  EXPECT_FALSE(set.may_subscribe("b", "_observer_.1"));
  EXPECT_FALSE(set.is_delivery_denied("a.x", "_observer_.1"));
  EXPECT_TRUE(set.is_delivery_denied("a.secret", "_observer_.1"));
}

TEST(Permissions, deny_overrules_allow) {
  Permissions permissions;
  permissions.publish_allow = {"a.>"};
  permissions.publish_deny = {"a.secret"};
  PermissionSet set(permissions);
  EXPECT_TRUE(set.may_publish("a.b"));
  EXPECT_FALSE(set.may_publish("a.secret"));
  EXPECT_FALSE(set.may_publish("b"));
}

TEST(Permissions, a_subscription_must_lie_wholly_inside_an_allowed_pattern) {
  Permissions permissions;
  permissions.subscribe_allow = {"a.*"};
  PermissionSet set(permissions);
  EXPECT_TRUE(set.may_subscribe("a.b", ""));
  EXPECT_TRUE(set.may_subscribe("a.*", ""));
  EXPECT_FALSE(set.may_subscribe("a.>", ""));
  EXPECT_FALSE(set.may_subscribe("*.b", ""));
}

TEST(Permissions, a_wildcard_wider_than_a_deny_is_accepted_and_filtered_at_delivery) {
  Permissions permissions;
  permissions.subscribe_deny = {"a.secret"};
  PermissionSet set(permissions);
  EXPECT_TRUE(set.may_subscribe("a.*", ""));
  EXPECT_FALSE(set.may_subscribe("a.secret", ""));
  EXPECT_TRUE(set.needs_filter("a.*", ""));
  EXPECT_FALSE(set.needs_filter("b.*", ""));
  EXPECT_TRUE(set.is_delivery_denied("a.secret", ""));
  EXPECT_FALSE(set.is_delivery_denied("a.b", ""));
}

TEST(Permissions, a_subject_with_an_empty_token_matches_no_pattern) {
  Permissions permissions;
  permissions.publish_allow = {"a.>"};
  PermissionSet allowing(permissions);
  EXPECT_FALSE(allowing.may_publish("a..b"));
  permissions.publish_allow = {};
  permissions.publish_deny = {"a.>"};
  PermissionSet denying(permissions);
  EXPECT_TRUE(denying.may_publish("a..b"));
}

TEST(Permissions, a_queue_deny_filters_only_members_of_that_queue) {
  Permissions permissions;
  permissions.subscribe_deny = {"a.b.c q1"};
  PermissionSet set(permissions);
  EXPECT_TRUE(set.needs_filter("a.*.c", "q1"));
  EXPECT_FALSE(set.needs_filter("a.*.c", "q2"));
  EXPECT_FALSE(set.needs_filter("a.*.c", ""));
  EXPECT_TRUE(set.is_delivery_denied("a.b.c", "q1"));
  EXPECT_FALSE(set.is_delivery_denied("a.b.c", "q2"));
}

TEST(Permissions, a_queue_entry_allows_only_its_queue) {
  Permissions permissions;
  permissions.subscribe_allow = {"foo v1", "bar v*.>"};
  PermissionSet set(permissions);
  EXPECT_TRUE(set.may_subscribe("foo", "v1"));
  EXPECT_FALSE(set.may_subscribe("foo", "v2"));
  EXPECT_FALSE(set.may_subscribe("foo", ""));
}

TEST(Permissions, a_queue_name_lifts_no_deny) {
  Permissions permissions;
  permissions.subscribe_deny = {"secret.>", "> workers", " jobs\tv1 "};
  const PermissionSet set(permissions);
  EXPECT_FALSE(set.may_subscribe("secret.x", "anything"));
  EXPECT_FALSE(set.may_subscribe("open", "workers"));
  EXPECT_FALSE(set.may_subscribe("jobs", "v1"));
  EXPECT_TRUE(set.may_subscribe("open", "anything"));
}

TEST(Permissions, with_allow_responses_alone_only_remembered_replies_may_be_published) {
  BlockPool pool;
  MemoryBudget memory(pool);
  Permissions permissions;
  permissions.responses = ResponsePermission{2, seconds(1)};
  PermissionSet set(permissions);
  const Instant start{0};
  EXPECT_FALSE(set.may_publish("r"));
  EXPECT_FALSE(set.may_respond("r", start));
  set.remember_reply("r", start, memory);
  EXPECT_TRUE(set.may_respond("r", start));
  EXPECT_TRUE(set.may_respond("r", start));
  EXPECT_FALSE(set.may_respond("r", start));
  set.remember_reply("late", start, memory);
  EXPECT_FALSE(set.may_respond("late", start + milliseconds(1001)));
}

TEST(Permissions, remembered_replies_count_against_the_memory_budget) {
  BlockPool pool;
  MemoryBudget memory(pool);
  memory.set_limit(12U << 20U);
  Permissions permissions;
  permissions.responses = ResponsePermission{1, seconds(100)};
  PermissionSet greedy(permissions);
  PermissionSet modest(permissions);
  for (int reply = 0; reply < 1000; ++reply) {
    greedy.remember_reply(std::string(4000, 'r') + std::to_string(reply), Instant{reply}, memory);
  }
  const std::uint64_t used = memory.state();
  EXPECT_GT(used, 300'000U);
  EXPECT_LT(used, 600'000U);
  for (int reply = 0; reply < 1000; ++reply) {
    modest.remember_reply(std::to_string(reply), {}, memory);
  }
  for (int reply = 0; reply < 1000; ++reply) {
    ASSERT_TRUE(modest.may_respond(std::to_string(reply), {}));
  }
  EXPECT_EQ(memory.state(), used);
}

TEST(Permissions, remembered_replies_are_bounded) {
  BlockPool pool;
  MemoryBudget memory(pool);
  Permissions permissions;
  permissions.responses = ResponsePermission{1, seconds(100)};
  PermissionSet set(permissions);
  for (int reply = 0; reply < 40'000; ++reply) {
    set.remember_reply("r." + std::to_string(reply), Instant{reply}, memory);
  }
  EXPECT_FALSE(set.may_respond("r.0", Instant{40'000}));
  EXPECT_TRUE(set.may_respond("r.20000", Instant{40'000}));
  EXPECT_TRUE(set.may_respond("r.39999", Instant{40'000}));
}

TEST(Permissions, hung_workers_leave_memory_for_the_replies_of_another) {
  BlockPool pool;
  MemoryBudget memory(pool);
  memory.set_limit(160U << 20U);
  Permissions permissions;
  permissions.responses = ResponsePermission{1, seconds(100)};
  std::deque<PermissionSet> workers;
  const auto subject = [](int number) { return std::string(24, 'r') + std::to_string(number); };
  for (const int count : {15'000, 15'000, 15'000, 15'000, 15'000, 15'000, 15'000, 15'000, 2000}) {
    PermissionSet& worker = workers.emplace_back(permissions);
    for (int number = 0; number < count; ++number) {
      worker.remember_reply(subject(number), Instant{number}, memory);
    }
  }
  EXPECT_TRUE(workers.back().may_respond(subject(0), Instant{2000}));
}

TEST(Permissions, answered_requests_displace_no_slow_one_and_leave_when_they_expire) {
  BlockPool pool;
  MemoryBudget memory(pool);
  Permissions permissions;
  permissions.responses = ResponsePermission{10, seconds(100)};
  PermissionSet set(permissions);
  const auto answer = [&](int count, Instant now) {
    for (int reply = 0; reply < count; ++reply) {
      const std::string subject = std::to_string(now.nanoseconds + reply);
      set.remember_reply(subject, now, memory);
      ASSERT_TRUE(set.may_respond(subject, now));
    }
  };
  set.remember_reply("slow", {}, memory);
  answer(40'000, Instant{1});
  EXPECT_TRUE(set.may_respond("slow", Instant{2}));
  const std::uint64_t full = memory.state();
  answer(5000, Instant{} + seconds(200));
  EXPECT_LT(memory.state(), full / 4);
}

}  // namespace
}  // namespace rubus::test
