// Which replica of a stream or consumer an import chooses.
#include "io/import/inventory.h"

#include <gtest/gtest.h>

namespace rubus::io {
namespace {

StreamReplica stream_at(std::uint64_t last, std::int64_t last_time, std::int64_t created = 1) {
  StreamReplica stream;
  stream.asset = {"S", {created}, "{}"};
  stream.last_stored = stream.state.messages = last;
  stream.state.extend_to(last, {last_time});
  return stream;
}

StreamReplica with_consumer(StreamReplica stream, std::uint64_t delivered,
                            std::int64_t created = 1) {
  ConsumerReplica& consumer = stream.consumers.emplace_back();
  consumer.saved.asset = {"C", {created}, "{}"};
  consumer.saved.state.delivered = {delivered, delivered};
  consumer.active = {created + 100};
  return stream;
}

StreamPlan choice_of(const StreamReplica& a, const StreamReplica& b) {
  return choose_replicas({{"a", {a}}, {"b", {b}}}).at(0);
}

TEST(ReplicaChoice, StreamAndConsumerAreChosenSeparately) {
  const StreamPlan plan =
      choice_of(with_consumer(stream_at(8, 80), 7), with_consumer(stream_at(9, 90), 3));
  EXPECT_EQ(plan.peer, "b");
  EXPECT_EQ(plan.stream.consumers.at(0).saved.state.delivered.stream, 7U);
}

TEST(ReplicaChoice, ADamagedReplicaYieldsOnlyToOneThatIsAsCurrent) {
  StreamReplica damaged = stream_at(9, 90);
  damaged.damage = "checksum";
  EXPECT_EQ(choice_of(damaged, stream_at(9, 90)).peer, "b");
  EXPECT_EQ(choice_of(damaged, stream_at(8, 80)).stream.damage, "checksum");
}

TEST(ReplicaChoice, OnlyAMajorityShowsADeletion) {
  StreamReplica smaller = stream_at(9, 90);
  smaller.state.messages = 4;
  const StreamReplica whole = stream_at(9, 90);
  const auto beside = [&](const StreamReplica& third) {
    return choose_replicas({{"a", {smaller}}, {"b", {whole}}, {"c", {third}}}).at(0);
  };
  EXPECT_EQ(choice_of(smaller, whole).peer, "b");
  EXPECT_EQ(beside(whole).peer, "b");
  EXPECT_TRUE(beside(whole).larger_replicas.empty());
  EXPECT_EQ(beside(stream_at(3, 30)).peer, "b");
  EXPECT_EQ(beside(smaller).peer, "a");
  EXPECT_EQ(beside(smaller).larger_replicas.at("b"), 9U);
  smaller.warnings = 1;
  EXPECT_EQ(beside(smaller).peer, "b");
}

TEST(ReplicaChoice, ARecreatedAssetWinsButANewReplicaDoesNot) {
  const StreamReplica old = with_consumer(stream_at(9, 90), 9);
  const StreamPlan recreated = choice_of(old, stream_at(2, 600, 500));
  EXPECT_TRUE(recreated.peer == "b" && recreated.stream.consumers.empty());
  EXPECT_EQ(choice_of(old, stream_at(2, 20, 500)).peer, "a");
  const auto delivered_beside = [&old](std::uint64_t delivered) {
    return choice_of(old, with_consumer(stream_at(9, 90), delivered, 500))
        .stream.consumers.at(0)
        .saved.state.delivered.stream;
  };
  EXPECT_EQ(delivered_beside(2), 2U);
  EXPECT_EQ(delivered_beside(0), 9U);
}

TEST(ReplicaChoice, AConsumerThatIsAheadYieldsToAMajorityThatWasWrittenLater) {
  const StreamReplica ahead = with_consumer(stream_at(9, 90), 6);
  const auto delivered_beside = [&ahead](const StreamReplica& b, const StreamReplica& c) {
    return choose_replicas({{"a", {ahead}}, {"b", {b}}, {"c", {c}}})
        .at(0)
        .stream.consumers.at(0)
        .saved.state.delivered.stream;
  };
  StreamReplica reset = with_consumer(stream_at(9, 90), 2);
  reset.consumers.at(0).active = WallTime() + milliseconds(500);
  EXPECT_EQ(delivered_beside(reset, reset), 6U);
  reset.consumers.at(0).active = WallTime() + seconds(5);
  EXPECT_EQ(delivered_beside(reset, reset), 2U);
  EXPECT_EQ(delivered_beside(reset, ahead), 6U);
  StreamReplica recreated = with_consumer(stream_at(9, 90), 0, seconds(5).nanoseconds);
  recreated.consumers.at(0).active = {};
  EXPECT_EQ(delivered_beside(recreated, recreated), 0U);
  recreated.consumers.at(0).damage = "checksum";
  EXPECT_EQ(delivered_beside(recreated, recreated), 6U);
}

}  // namespace
}  // namespace rubus::io
