// The event history: its records, its bounds, and what a shard puts into it.
#include <gtest/gtest.h>

#include "engine/history/event_codec.h"
#include "engine/history/event_ring.h"
#include "engine/history/incident.h"
#include "engine/observer/episode.h"
#include "tests/engine/streams_stage.h"

namespace rubus::test {
namespace {

HistoryEvent numbered_event(EventKind kind, std::int64_t sequence) {
  HistoryEvent event;
  event.kind = kind;
  event.sequence = sequence;
  event.step_us = -sequence;
  event.stream = "ORDERS";
  return event;
}

std::vector<HistoryEvent> history_of(StreamsStage& stage, std::optional<EventKind> kind = {}) {
  std::size_t unknown = 0;
  std::vector<HistoryEvent> events =
      parse_node_history(stage.document("/raftz", "history=1"), unknown).value().events;
  std::erase_if(events, [kind](const HistoryEvent& each) { return kind && each.kind != kind; });
  return events;
}

TEST(EventHistory, a_corrupt_record_costs_no_other) {
  std::string first;
  append_event_record(numbered_event(EventKind::elected, 1), first);
  for (std::size_t at = 0; at < first.size(); ++at) {
    std::string flipped = first;
    flipped[at] = static_cast<char>(flipped[at] ^ 0x10);
    for (std::string bytes : {flipped, first.substr(0, at)}) {
      append_event_record(numbered_event(EventKind::clock_step, 2), bytes);
      std::string_view rest = bytes;
      EXPECT_EQ(take_event_record(rest), numbered_event(EventKind::clock_step, 2)) << at;
    }
  }
}

TEST(EventHistory, a_flood_evicts_only_its_own_class) {
  constexpr std::int64_t last = 12'000;
  EventRing ring;
  for (std::int64_t sequence = 1; sequence <= last; ++sequence) {
    ring.add(numbered_event(sequence == 1 ? EventKind::started : EventKind::voted, sequence));
  }
  EXPECT_EQ(ring.sealed_bytes() + EventRing::chunk_bytes, event_class_bytes);
  const std::vector<HistoryEvent> oldest = ring.page(0, 2);
  ASSERT_EQ(oldest.size(), 2U);
  EXPECT_EQ(oldest[0].kind, EventKind::started);
  EXPECT_GT(oldest[1].sequence, last / 2);
  EXPECT_EQ(ring.page(last - 3, 10).size(), 3U);
}

TEST(EventHistory, an_hour_of_one_condition_takes_few_events) {
  Episode episode(EventKind::slow_io);
  EventClock clock;
  std::vector<HistoryEvent> events;
  for (; clock.now < Instant() + seconds(3610); clock.now = clock.now + milliseconds(250)) {
    if (clock.now <= Instant() + seconds(3600)) {
      episode.extend(clock.now, clock.now, 1);
    }
    if (const auto event = episode.poll(clock)) {
      events.push_back(*event);
    }
  }
  EXPECT_LT(events.size(), 25U);
  EXPECT_EQ(events.back().duration_us, 3'600'000'000);
}

TEST(EventHistory, an_idle_server_adds_nothing) {
  StreamsStage stage;
  stage.add_stream("S");
  stage.shard.advance(seconds(1));
  stage.ask("S.a", "payload");
  stage.shard.advance(seconds(1));
  const std::vector<HistoryEvent> before = history_of(stage);
  ASSERT_FALSE(before.empty());
  stage.shard.advance(seconds(3600));
  EXPECT_EQ(history_of(stage), before);
}

TEST(EventHistory, samples_are_kept_only_around_another_event) {
  StreamsStage stage;
  stage.add_stream("S");
  stage.shard.advance(seconds(20));
  for (int second = 0; second < 130; ++second) {
    stage.ask("S.a", "payload");
    stage.shard.advance(seconds(1));
  }
  EXPECT_TRUE(history_of(stage, EventKind::sample).empty());
  ASSERT_EQ(history_of(stage, EventKind::summary).size(), 2U);
  EXPECT_EQ(history_of(stage, EventKind::summary)[1].count, 60);
  stage.shard.set_clock_error(seconds(-90));
  stage.shard.step({});
  EXPECT_EQ(history_of(stage, EventKind::clock_step).at(0).step_us, -90'000'000);
  EXPECT_GE(history_of(stage, EventKind::sample).size(), 14U);
}

TEST(EventHistory, a_disk_that_never_answers_is_reported) {
  StreamsStage stage;
  stage.add_stream("S");
  stage.shard.stall_disk(true);
  stage.ask("S.a", "payload");
  stage.shard.advance(seconds(8));
  for (const EventKind kind : {EventKind::slow_io, EventKind::commit_stalled}) {
    const std::vector<HistoryEvent> events = history_of(stage, kind);
    ASSERT_FALSE(events.empty()) << event_name(kind);
    EXPECT_GE(events.back().duration_us, 4'000'000);
  }
}

TEST(EventHistory, refusals_for_lack_of_memory_are_reported) {
  Options options = StreamsStage::default_options();
  options.memory_budget = 1U << 20U;
  StreamsStage stage(options);
  std::string subscriptions;
  for (int number = 2; number < 2000; ++number) {
    subscriptions += "SUB " + std::string(500, 's') + " " + std::to_string(number) + "\r\n";
  }
  stage.send(subscriptions);
  stage.shard.advance(seconds(11));
  EXPECT_FALSE(history_of(stage, EventKind::memory_pressure).empty());
}

TEST(StateDigest, covers_stored_payloads) {
  const auto digest_after = [](std::string_view payload) {
    StreamsStage stage;
    stage.add_stream("S");
    stage.ask("S.a", payload);
    return stage.shard.shard().digest();
  };
  EXPECT_EQ(digest_after("one"), digest_after("one"));
  EXPECT_NE(digest_after("one"), digest_after("two"));
}

}  // namespace
}  // namespace rubus::test
