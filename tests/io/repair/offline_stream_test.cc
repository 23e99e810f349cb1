// The offline tools apply entries to a checkpoint that a server saved in the middle of a count.
#include "io/repair/offline_stream.h"

#include <gtest/gtest.h>

#include <map>

#include "tests/engine/jetstream/bare_context.h"

namespace rubus::test {
namespace {

constexpr LogId stream_log{1};

// 3,000 messages on two subjects in turn, and a consumer of one subject from sequence 2,001 on.
std::vector<CheckpointPart> checkpoint_with_unfinished_count() {
  BareContext server;
  server.context.index.is_paged = true;
  std::uint64_t index = 0;
  const auto apply = [&](const Slice& bytes, std::uint64_t sequence) {
    EXPECT_TRUE(server.streams.apply(stream_log, {++index, 1, sequence, bytes}));
  };
  std::map<std::uint64_t, std::string> stored;
  const auto save = [&] {
    server.streams.find(stream_log)->save_checkpoint();
    SaveCheckpoint checkpoint = server.take<SaveCheckpoint>().value_or(SaveCheckpoint());
    for (CheckpointPart& part : checkpoint.parts) {
      stored[part.key] = std::move(part.bytes);
    }
  };
  apply(server.encode(StreamUpdateEntry{BareContext::identity()}), 0);
  for (std::uint64_t sequence = 1; sequence <= 3000; ++sequence) {
    std::string bytes;
    write_message_start(bytes, WallTime{2}, sequence % 2 == 0 ? "s.even" : "s.odd", 0);
    apply(Slice::copy_of(server.pool, bytes + "\r\n"), sequence);
  }
  save();
  server.context.index.cache.trim(0);
  ConsumerConfig config;
  config.filter_subject = "s.even";
  config.deliver_policy = DeliverPolicy::by_start_sequence;
  config.start_sequence = 2001;
  apply(server.encode(ConsumerEntry{1, "C", WallTime{3}, config}), 0);
  EXPECT_TRUE(server.streams.find(stream_log)->state().consumers().is_counting());
  save();

  std::vector<CheckpointPart> parts;
  for (auto& [key, bytes] : stored) {
    if (!bytes.empty()) {
      parts.push_back({key, std::move(bytes)});
    }
  }
  return parts;
}

TEST(OfflineStream, finishes_the_count_of_a_consumer_before_it_applies_entries) {
  BlockPool blocks;
  io::OfflineStream offline(blocks, BareContext::identity());
  ASSERT_TRUE(offline.restore(checkpoint_with_unfinished_count()));
  EXPECT_FALSE(offline.host().state().consumers().is_counting());
  ASSERT_NE(offline.host().find_consumer("C"), nullptr);
  EXPECT_EQ(offline.host().find_consumer("C")->state().left(), 500U);
}

}  // namespace
}  // namespace rubus::test
