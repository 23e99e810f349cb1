// Goal: the models of streams and consumers notice what they are there for. Method: short histories
// by hand; in each the last word is wrong.
#include <gtest/gtest.h>

#include "sim/model/consumer_model.h"
#include "sim/model/stream_worlds.h"

namespace rubus::sim {
namespace {

StreamOperation create() {
  StreamOperation operation;
  operation.kind = StreamOperation::Kind::create;
  operation.reply = "create";
  operation.config = R"({"name":"S","subjects":["s.>"]})";
  return operation;
}

StreamOperation publish(const std::string& reply) {
  StreamOperation operation;
  operation.reply = reply;
  operation.subject = "s.a";
  operation.mark = reply;
  return operation;
}

StreamWorlds with_one_message() {
  StreamWorlds worlds;
  worlds.on_told(create());
  worlds.on_told(publish("one"));
  EXPECT_EQ(worlds.on_answers({{"create", "created"}, {"one", "stored 1"}}), "");
  return worlds;
}

TEST(StreamWorlds, what_was_not_answered_may_be_there_after_a_crash_or_not) {
  for (const std::string answer : {"stored 2", "stored 3"}) {
    StreamWorlds worlds = with_one_message();
    worlds.on_told(publish("two"));
    worlds.on_crash();
    worlds.on_told(publish("three"));
    EXPECT_EQ(worlds.on_answers({{"three", answer}}), "");
    EXPECT_NE(worlds.certain(), nullptr);
  }
}

TEST(StreamWorlds, what_was_answered_cannot_be_lost) {
  StreamWorlds worlds = with_one_message();
  worlds.on_crash();
  worlds.on_told(publish("two"));
  EXPECT_EQ(worlds.on_answers({{"two", "stored 1"}}),
            "the answer is \"stored 1\", expected was \"stored 2\"");
}

TEST(StreamWorlds, only_another_connection_overtakes_a_publish) {
  for (const std::uint32_t connection : {0U, 1U}) {
    StreamWorlds worlds = with_one_message();
    StreamOperation later = publish("three");
    later.connection = connection;
    worlds.on_told(publish("two"));
    worlds.on_told(later);
    EXPECT_EQ(worlds.on_answers({{"three", "stored 2"}, {"two", "stored 3"}}).empty(),
              connection == 1);
  }
}

TEST(StreamWorlds, only_a_deletion_on_another_connection_leaves_a_publish_without_a_stream) {
  for (const std::uint32_t connection : {0U, 1U}) {
    StreamWorlds worlds = with_one_message();
    StreamOperation deletion;
    deletion.kind = StreamOperation::Kind::remove;
    deletion.connection = connection;
    worlds.on_told(publish("two"));
    worlds.on_told(deletion);
    EXPECT_EQ(worlds.on_early_answer("two", "nobody listens").empty(), connection == 1);
  }
}

TEST(StreamWorlds, a_purge_overtakes_only_a_queued_publish) {
  for (const std::uint64_t queued : {0U, 1U}) {
    StreamWorlds worlds = with_one_message();
    StreamOperation purge;
    purge.kind = StreamOperation::Kind::purge;
    purge.reply = "purge";
    worlds.on_told(publish("two"));
    worlds.on_told(purge);
    worlds.on_queue_length(queued, {});
    EXPECT_EQ(worlds.on_answers({{"purge", "purged 1"}}).empty(), queued == 1);
  }
}

TEST(StreamWorlds, a_duplicate_window_starts_when_the_publish_leaves_the_queue) {
  for (const std::uint64_t queued : {0U, 1U}) {
    StreamWorlds worlds = with_one_message();
    StreamOperation operation = publish("two");
    operation.id = "id";
    worlds.on_told(operation);
    worlds.on_queue_length(queued, {});
    worlds.on_queue_length(0, WallTime() + seconds(10));
    operation.reply = "again";
    worlds.on_told(operation);
    worlds.on_queue_length(0, WallTime() + seconds(125));
    EXPECT_EQ(worlds.on_answers(
                  {{"two", "stored 2"}, {"again", queued == 1 ? "duplicate 2" : "stored 3"}}),
              "");
  }
}

TEST(StreamWorlds, an_answer_is_owed_until_its_connection_closes) {
  StreamWorlds worlds = with_one_message();
  worlds.on_told(publish("two"));
  worlds.on_closed(1);
  EXPECT_EQ(worlds.unanswered(), "two");
  worlds.on_closed(0);
  EXPECT_EQ(worlds.unanswered(), "");
}

TEST(StreamWorlds, a_repeated_id_is_stored_once) {
  StreamWorlds worlds = with_one_message();
  StreamOperation first = publish("two");
  first.id = "x";
  StreamOperation again = publish("three");
  again.id = "x";
  worlds.on_told(first);
  worlds.on_told(again);
  EXPECT_NE(worlds.on_answers({{"two", "stored 2"}, {"three", "stored 3"}}), "");
}

Delivery delivery(std::uint64_t sequence, std::uint64_t deliveries, std::uint64_t number) {
  return {"S", "C", deliveries, sequence, number, 0};
}

TEST(ConsumerModel, a_message_comes_again_only_when_its_time_is_over) {
  ConsumerModel consumer(R"({"ack_wait":1000000000})");
  EXPECT_EQ(consumer.on_given(delivery(1, 1, 1), Instant{0}), "");
  ConsumerModel other = consumer;
  EXPECT_EQ(consumer.on_given(delivery(1, 2, 2), Instant{1'000'000'000}), "");
  EXPECT_NE(other.on_given(delivery(1, 2, 2), Instant{999'999'999}), "");
}

TEST(ConsumerModel, an_acknowledged_message_never_comes_again) {
  ConsumerModel consumer(R"({"ack_wait":1000000000})");
  consumer.on_given(delivery(1, 1, 1), Instant{0});
  consumer.on_answer(1, "+ACK", Instant{1});
  EXPECT_NE(consumer.on_given(delivery(1, 2, 2), Instant{2'000'000'000}), "");
}

TEST(ConsumerModel, a_confirmed_acknowledgement_outlives_a_crash) {
  ConsumerModel consumer(R"({"ack_wait":1000000000})");
  consumer.on_given(delivery(1, 1, 1), Instant{0});
  consumer.on_answer(1, "+ACK", Instant{1});
  ConsumerModel unconfirmed = consumer;
  consumer.on_confirmed(1);
  consumer.on_restart(Instant{2});
  unconfirmed.on_restart(Instant{2});
  EXPECT_NE(consumer.on_given(delivery(1, 1, 1), Instant{3}), "");
  EXPECT_EQ(unconfirmed.on_given(delivery(1, 1, 1), Instant{3}), "");
}

}  // namespace
}  // namespace rubus::sim
