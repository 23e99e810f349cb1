// What a leader reads for a snapshot after a failed read, and after a follower's restart. The test
// plays the store and the follower.
#include "engine/jetstream/replication/snapshot_desk.h"

#include <gtest/gtest.h>

#include "engine/jetstream/catalogue/node_frames.h"
#include "tests/engine/jetstream/bare_context.h"

namespace rubus::test {
namespace {

class SnapshotSending : public testing::Test, public BareContext {
 protected:
  static constexpr GroupId id{5};
  static constexpr LogId log = log_of(id);
  static constexpr MemberId follower{2};

  // The only voter leads, has 100 sequences, and no longer has the entries that its learner needs.
  void SetUp() override {
    context.groups = &groups;
    groups.begin_step(step.now, requests);
    RaftGroup& group = groups.add(id, log);
    group.begin();
    group.found({{{1}}, {follower}});
    group.go_first();
    for (int round = 0; round < 100 && !group.is_leading(); ++round) {
      run_raft();
    }
    ASSERT_TRUE(group.is_leading());
    for (const Slice& entry : {encode(StreamUpdateEntry{identity()}), encode(SkipToEntry{101})}) {
      const std::uint64_t index = groups.use(id)->propose(entry.view(), {}, 0, true);
      ASSERT_TRUE(streams.apply(log, {index, group.term(), 0, entry}));
      run_raft();
      groups.use(id)->on_checkpoint(index);
    }
    RaftMessage refusal{group.term(), AppendReply{group.followers().front().next - 1, true, {}}};
    groups.use(id)->on_message(follower, refusal);
    run_raft();
    ASSERT_EQ(group.followers().front().state, FollowerProgress::State::snapshot);
    at = group.checkpoint().at;
  }
  void TearDown() override { streams.clear(); }

  void run_raft() {
    step.now = step.now + milliseconds(50);
    groups.begin_step(step.now, requests);
    for (int round = 0; round < 4; ++round) {
      groups.end_round();
      for (const StoreWish& request : std::exchange(requests.list, {})) {
        if (const auto* const vote = std::get_if<SaveVote>(&request)) {
          groups.on(VoteDurable{log, vote->term, vote->vote});
        } else if (const auto* const entry = std::get_if<AppendEntry>(&request)) {
          groups.on(EntriesDurable{log, entry->index});
        }
      }
    }
    groups.end_step();
  }
  void ask(std::uint64_t offset) { desk.on(SnapshotWanted{id, follower, at, offset}); }
  void begin_with(std::vector<DeferredPart> parts) {
    ask(0);
    CheckpointRead read{take<ReadCheckpoint>().value().ticket, log, at.index, {}};
    read.deferred = std::move(parts);
    ASSERT_TRUE(desk.on(read));
  }
  void answer(const ReadParts& request, std::vector<CheckpointPart> parts) {
    PartsRead read{request.ticket, log, at.index, std::move(parts)};
    read.is_damaged = read.parts.empty();
    context.index.reads.extract(request.ticket).mapped()(read);
  }
  // Sends a head of 12 bytes, after which the follower says that it has 60 messages.
  void send_head_and_hear_skip() {
    begin_with({{0, 1}});
    answer(take<ReadParts>().value(), {{0, "r"}});
    std::string index;
    PackWriter(index).number(at.index);
    ASSERT_TRUE(desk.on_skip(follower, stream_note(NodeFrame::snapshot_skip, {60, id, index})));
  }

  GroupTable groups{{}, pool, {1}, 1};
  SnapshotDesk desk{context, streams, groups};
  LogPosition at;
};

TEST_F(SnapshotSending, repeats_a_failed_read_in_the_middle_of_the_head) {
  constexpr std::uint32_t piece_bytes = 256 << 10;
  begin_with({{0, piece_bytes}, {1, 7}});
  answer(take<ReadParts>().value(), {{0, std::string(piece_bytes, 'r')}});
  ask(piece_bytes);
  answer(take<ReadParts>().value(), {});
  EXPECT_FALSE(desk.needs_checkpoint(id));

  ask(piece_bytes);
  const std::optional<ReadParts> again = take<ReadParts>();
  ASSERT_TRUE(again.has_value());
  EXPECT_EQ(again->keys, std::vector<std::uint64_t>{1});
}

TEST_F(SnapshotSending, delays_a_checkpoint_only_while_that_would_fit_in_memory) {
  step.memory.set_limit(1 << 20);
  begin_with({{0, 1}});
  for (const std::uint64_t count : {1U, 2U}) {
    EXPECT_TRUE(desk.needs_checkpoint(id));
    std::string bytes;
    write_message_start(bytes, WallTime{1}, "s." + std::string(40'000 + count, 'a'), 0);
    const Slice entry = Slice::copy_of(pool, bytes + "\r\n");
    ASSERT_TRUE(streams.apply(log, {at.index + count, at.term, 100 + count, entry}));
  }
  EXPECT_FALSE(desk.needs_checkpoint(id));
}

TEST_F(SnapshotSending, delays_a_checkpoint_while_the_follower_installs_the_last_piece) {
  send_head_and_hear_skip();
  ask(12);
  MessagesRead read;
  read.messages.push_back({100, Slice::copy_of(pool, "m")});
  context.reads.extract(take<ReadMessages>().value().ticket).mapped().then(read);
  ask(15);  // the sequence, the length and the text take a byte each
  desk.sweep();
  EXPECT_TRUE(desk.needs_checkpoint(id));

  step.now = step.now + seconds(5);
  desk.sweep();
  EXPECT_FALSE(desk.needs_checkpoint(id));
}

TEST_F(SnapshotSending, skips_the_messages_that_the_follower_has) {
  send_head_and_hear_skip();
  ask(12);
  EXPECT_EQ(take<ReadMessages>().value().first, 61U);
}

TEST_F(SnapshotSending, skips_nothing_once_the_follower_has_asked_for_the_start_again) {
  send_head_and_hear_skip();
  ask(0);
  ask(12);
  EXPECT_EQ(take<ReadMessages>().value().first, 1U);
}

}  // namespace
}  // namespace rubus::test
