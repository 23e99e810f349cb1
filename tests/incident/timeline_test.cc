// Timelines of incidents whose clocks disagree or whose histories are incomplete.
#include "sim/timeline/timeline.h"

#include <gtest/gtest.h>

#include <array>

#include "sim/scenario/script.h"
#include "sim/timeline/narrative.h"
#include "sim/timeline/reconstruction.h"

namespace rubus::sim {
namespace {

constexpr std::int64_t true_start = 1'800'000'000 * second_us;

// Node a leads S, dies at 10 s, and b takes over at 11 s.
class Failover {
 public:
  explicit Failover(std::array<std::int64_t, 3> clock_errors) : errors_(clock_errors) {
    for (std::size_t node = 0; node < 3; ++node) {
      add(node, 0, EventKind::started);
      for (const std::size_t peer : {(node + 1) % 3, (node + 2) % 3}) {
        add(node, 100, EventKind::link_up, peer).link = static_cast<std::int64_t>(node + peer);
      }
    }
    add(0, 1000, EventKind::elected, 0, 2);
    add(1, 1001, EventKind::following, 0, 2);
    add(1, 10'000, EventKind::link_down, 0);
    add(2, 10'000, EventKind::link_down, 0);
    add(1, 11'000, EventKind::elected, 1, 3);
    add(2, 11'001, EventKind::following, 1, 3);
  }

  HistoryEvent& add(std::size_t node, std::int64_t ms, EventKind kind, std::size_t peer = 0,
                    std::int64_t term = 0) {
    const std::array<std::string, 3> names = {"a", "b", "c"};
    HistoryEvent& event = history.incident.node(names[node]).events.emplace_back();
    event.kind = kind;
    event.sequence = ++sequence_;
    event.run = static_cast<std::int64_t>(node) + 1;
    event.uptime_us = ms * 1000;
    event.wall_us = true_start + event.uptime_us + errors_[node];
    event.peer = names[peer];
    event.peer_run = static_cast<std::int64_t>(peer) + 1;
    event.term = term;
    if (term != 0) {
      event.group = event.replicas = 3;
      event.stream = "S";
    }
    return event;
  }

  RunHistory history;

 private:
  std::array<std::int64_t, 3> errors_;
  std::int64_t sequence_ = 0;
};

void expect_failover(const Timeline& timeline) {
  const std::string text = narrative_text(timeline);
  for (const char* const line :
       {"08:00:10.000  stall   S: no leader for 1s; at the time: a crash\n",
        "08:00:11.000  leader  S: b took over from a\n"}) {
    EXPECT_NE(text.find(line), std::string::npos) << text;
  }
}

TEST(Timeline, an_outage_lasts_until_the_incident_is_saved) {
  Failover failover({0, 3600 * second_us, 0});
  failover.add(1, 20'000, EventKind::stepped_down, 1, 3);
  failover.history.incident.node("b").saved_us = true_start + 3660 * second_us;
  std::size_t unknown = 0;
  std::string error;
  failover.history.incident =
      parse_incident(incident_text(failover.history.incident), unknown, error).value_or(Incident());
  const std::string text = narrative_text(build_timeline(failover.history));
  EXPECT_NE(text.find("S: no leader for 40s, until the end"), std::string::npos) << text;
}

TEST(Timeline, the_majority_corrects_one_wrong_clock) {
  for (std::size_t node = 0; node < 3; ++node) {
    for (const std::int64_t error : {-true_start, -3 * second_us, 3600 * second_us}) {
      std::array<std::int64_t, 3> errors{};
      errors[node] = error;
      const Timeline timeline = build_timeline(Failover(errors).history);
      expect_failover(timeline);
      ASSERT_EQ(timeline.notes.size(), 1U);
      EXPECT_TRUE(timeline.notes[0].starts_with("The clock of " + timeline.nodes[node]));
    }
  }
}

TEST(Timeline, an_effect_follows_its_cause_despite_a_small_skew) {
  const Timeline timeline = build_timeline(Failover({0, 0, -50'000}).history);
  EXPECT_TRUE(timeline.notes.empty());
  EXPECT_EQ(timeline.events.back().event.kind, EventKind::following);
}

TEST(Timeline, a_restart_without_a_clock_comes_after_the_run_before) {
  Failover failover({});
  HistoryEvent& restart = failover.add(2, 0, EventKind::started);
  restart.run = 9;
  restart.wall_us = 0;
  EXPECT_EQ(build_timeline(failover.history).events.back().event.run, 9);
}

TEST(Timeline, peers_stand_in_for_a_missing_history) {
  Failover failover({});
  failover.history.incident.nodes.erase(failover.history.incident.nodes.begin());
  const Timeline timeline = build_timeline(failover.history);
  expect_failover(timeline);
  EXPECT_TRUE(timeline.notes.at(0).starts_with("The history of a is missing"));
}

TEST(Timeline, a_link_that_both_ends_saw_closed_is_no_crash) {
  Failover failover({});
  failover.add(0, 10'000, EventKind::link_down, 1);
  failover.add(0, 10'000, EventKind::link_down, 2);
  const Timeline timeline = build_timeline(failover.history);
  ASSERT_EQ(timeline.causes.size(), 1U);
  EXPECT_EQ(timeline.causes[0].kind, Cause::Kind::partition);
}

TEST(Timeline, a_long_night_gives_a_short_narrative_and_a_valid_scenario) {
  Failover failover({});
  for (std::int64_t minute = 1; minute < 600; ++minute) {
    failover.add(2, minute * 60'000, EventKind::slow_io).duration_us = second_us;
  }
  const Timeline timeline = build_timeline(failover.history);
  expect_failover(timeline);
  const std::string text = narrative_text(timeline);
  EXPECT_LT(std::count(text.begin(), text.end(), '\n'), 45);
  std::string error;
  const std::optional<Scenario> scenario = parse_scenario(reconstruct_scenario(timeline), error);
  ASSERT_TRUE(scenario) << error;
  EXPECT_EQ(scenario->script->faults.size(), 100U);
}

}  // namespace
}  // namespace rubus::sim
