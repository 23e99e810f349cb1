// Backups under traffic and restores under crashes, on a simulated disk. Each test runs on a
// standalone server and on a cluster of one, which has Raft logs and a replicated meta group.
#include <gtest/gtest.h>

#include <deque>
#include <memory>
#include <string>
#include <vector>

#include "engine/archive/archive_writer.h"
#include "tests/engine/has.h"
#include "tests/engine/streams_stage.h"
#include "tests/storage/start_store.h"

namespace rubus::test {
namespace {

std::string between(const std::string& text, const std::string& start, const std::string& end) {
  const std::size_t at = text.find(start);
  return at == std::string::npos
             ? ""
             : text.substr(at + start.size(),
                           text.find(end, at + start.size()) - at - start.size());
}

std::string restore_body(const std::string& name, const std::string& more = {}) {
  return R"({"config":{"subjects":[")" + name + R"(.>"])" + more + "}}";
}

// Messages at the sequences 3, 6, 9..., a last sequence of 5000, and a consumer that has read two.
std::string sample_archive(
    std::uint64_t messages, std::size_t size,
    const std::string& consumer_config = R"({"durable_name":"C","ack_policy":"explicit"})") {
  archive::ArchiveWriter writer(archive::Format::natsarc, {}, {messages, 0, 3, 5000, {}, 1});
  writer.add(archive::SavedConsumer{{"C", {}, consumer_config},
                                    {{2, 6}, {1, 3}, {{6, 2, {1}}}, {{6, 1}}}});
  for (std::uint64_t number = 1; number <= messages; ++number) {
    const WallTime time{number == 3 ? 5 : static_cast<std::int64_t>(1000 + number)};
    writer.add(archive::Message{3 * number, time, "S.a", std::string(size, 'x')});
  }
  writer.finish();
  return std::string(writer.output());
}

class TransferTest : public testing::TestWithParam<bool> {
 protected:
  void SetUp() override {
    options.cluster.enabled = GetParam();
    options.cluster.name = "C";
    options.cluster.jetstream_peers = 1;
    start();
  }

  void start(const std::shared_ptr<SimDisk>& disk = nullptr) {
    stage.reset();
    stage = std::make_unique<StreamsStage>(options, disk);
    stage->shard.advance(seconds(4));
    stage->send("PONG\r\n");  // also discards the server's first PING
  }
  void cut_power() {
    const std::shared_ptr<SimDisk> disk = stage->shard.disk();
    disk->lose_power();
    start(disk);
  }

  std::string ask(const std::string& subject, std::string_view body = {}) {
    std::string reply = stage->ask(subject, body);
    for (int wait = 0; wait < 150 && reply.empty(); ++wait) {
      stage->shard.advance(milliseconds(10));
      reply = stage->shard.take(stage->client);
    }
    return reply;
  }
  std::string api(const std::string& request, std::string_view body = {}) {
    return ask("$JS.API." + request, body);
  }
  std::string state_of(const std::string& name) {
    return between(api("STREAM.INFO." + name), R"("state":)", "}");
  }
  std::string begin_restore(const std::string& name, const std::string& more = {}) {
    return between(api("STREAM.RESTORE." + name, restore_body(name, more)),
                   R"("deliver_subject":")", "\"");
  }
  std::string restore(const std::string& name, std::string_view bytes,
                      const std::string& more = {}) {
    const std::string subject = begin_restore(name, more);
    for (std::size_t at = 0; at < bytes.size(); at += 65536) {
      if (std::string reply = ask(subject, bytes.substr(at, 65536)); has(reply, "error")) {
        return reply;
      }
    }
    return ask(subject);
  }
  void expect_nothing_left() {
    EXPECT_TRUE(has(api("INFO"), R"("memory":0,"storage":0)"));
    EXPECT_TRUE(has(api("STREAM.CREATE.S", R"({"name":"S"})"), R"("messages":0)"));
  }

  // 40 keys of 100 kB: more than a backup reads ahead.
  void fill_keys(const std::string& more = {}) {
    api("STREAM.CREATE.S",
        R"({"name":"S","subjects":["S.>"],"max_msgs_per_subject":1)" + more + "}");
    const std::string value = RandomStream(1, "value").token(1000) + std::string(99'000, 'v');
    for (int key = 1; key <= 40; ++key) {
      ask("S." + std::to_string(key), value);
    }
  }
  // Returns the receiving connection. The backup waits for the acknowledgement of its first chunk.
  int begin_backup() {
    const int receiver = stage->shard.connect(R"({"verbose":false,"headers":true})");
    stage->shard.send(receiver, "SUB chunks 1\r\n");
    EXPECT_TRUE(has(api("STREAM.SNAPSHOT.S",
                        R"({"deliver_subject":"chunks","chunk_size":4096,"window_size":1})"),
                    R"("state")"));
    stage->shard.advance(milliseconds(100));
    return receiver;
  }
  std::string receive_backup(int receiver) {
    std::string bytes;
    std::string text = stage->shard.take(receiver);
    while (text.starts_with("MSG")) {
      const std::size_t body = text.find('\n') + 1;
      bytes.append(text, body, text.size() - body - 2);
      text = stage->shard.send(receiver, "PUB " + between(text, "chunks 1 ", " ") + " 0\r\n\r\n");
      stage->shard.advance(milliseconds(1));
      text += stage->shard.take(receiver);
    }
    EXPECT_TRUE(has(text, "NATS/1.0 204")) << text;
    return bytes;
  }

  Options options = StreamsStage::default_options();
  std::unique_ptr<StreamsStage> stage;
};

TEST_P(TransferTest, ABackupShowsTheStreamAsItWasAtItsStart) {
  for (const std::string storage : {R"(,"storage":"file")", R"(,"storage":"memory")"}) {
    start();
    fill_keys(storage);
    stage->add_consumer("S", "C");
    api("STREAM.MSG.DELETE.S", R"({"seq":37,"no_erase":true})");
    const std::string before = state_of("S");
    const int receiver = begin_backup();
    EXPECT_TRUE(
        has(api("STREAM.SNAPSHOT.S", R"({"deliver_subject":"x"})"), "snapshot in progress"));
    ask("S.39", "overwritten");
    api("STREAM.PURGE.S", R"({"seq":38})");
    // Readers do not see what is kept only for the backup.
    const std::string read = api("CONSUMER.MSG.NEXT.S.C", "3");
    EXPECT_TRUE(has(read, "$JS.ACK.S.C.1.38.") && !has(read, "$JS.ACK.S.C.1.39."));
    EXPECT_TRUE(has(api("STREAM.MSG.GET.S", R"({"seq":39})"), "no message found"));
    api("STREAM.PURGE.S");
    const std::string bytes = receive_backup(receiver);
    EXPECT_TRUE(has(restore("COPY", bytes, storage), R"("messages":39)"));
    EXPECT_EQ(state_of("COPY"), before);
    EXPECT_TRUE(has(api("CONSUMER.INFO.COPY.C"), R"("num_pending":39)"));
  }
}

// The sequence of the first message that the store keeps for a standalone server's first stream.
std::uint64_t first_stored(SimDisk& disk) {
  BlockPool pool;
  Store store(pool, StoreSettings());
  std::vector<StoreEvent> events = start_store(store, disk, pool);
  StoreWishes requests{{}, {ReadMessages{{1}, {1}, 1, 100, 1}}};
  store.perform(requests, events);
  std::vector<DiskOp> operations;
  for (store.finish_step({}, operations); !operations.empty(); store.finish_step({}, operations)) {
    for (const DiskOp& operation : std::exchange(operations, {})) {
      disk.ask(operation);
      store.on(disk.carry_out(pool), events);
    }
  }
  std::erase_if(events,
                [](const auto& each) { return !std::holds_alternative<MessagesRead>(each); });
  return std::get<MessagesRead>(events.at(0)).messages.at(0).sequence;
}

using StandaloneTransferTest = TransferTest;

TEST_P(StandaloneTransferTest, ARestartFreesThePayloadsThatABackupPinned) {
  const auto save_checkpoint = [this](const std::string& retention) {
    api("STREAM.UPDATE.S", R"({"name":"S","retention":")" + retention + "\"}");
    stage->shard.advance(seconds(2));
    stage->shard.disk()->kill_process();
    return stage->shard.disk();
  };
  fill_keys();
  stage->add_consumer("S", "C");
  begin_backup();
  api("STREAM.PURGE.S", R"({"seq":40})");
  const std::shared_ptr<SimDisk> disk = save_checkpoint("interest");
  EXPECT_LT(first_stored(*disk), 40U);
  start(disk);
  EXPECT_EQ(first_stored(*save_checkpoint("limits")), 40U);
}

TEST_P(StandaloneTransferTest, ABucketThatFillsTheBudgetRestoresWithItsConsumers) {
  options.memory_budget = 8U << 20U;
  start();
  stage->add_stream("S", R"(,"max_msgs_per_subject":1)");
  for (int count = 0; count < 10; ++count) {  // more than the reserve for consumers
    const std::string name = "C" + std::to_string(count);
    api("CONSUMER.CREATE.S." + name, R"({"stream_name":"S","config":{"durable_name":")" + name +
                                         R"(","metadata":{"m":")" + std::string(40'000, 'm') +
                                         R"("}}})");
  }
  const std::string prefix = "S." + std::string(3500, 'k');
  for (int key = 0; !has(ask(prefix + std::to_string(key), "v"), "insufficient"); ++key) {
    ASSERT_LT(key, 3000);
    stage->shard.advance(milliseconds(10));
  }
  const std::string before = state_of("S");
  ASSERT_TRUE(has(before, R"("consumer_count":10)")) << before;
  const std::string bytes = receive_backup(begin_backup());
  start();
  for (int count = 0; count < 30; ++count) {
    stage->shard.connect();  // the new server has some other state
  }
  EXPECT_EQ(between(restore("S", bytes, R"(,"max_msgs_per_subject":1)"), R"("state":)", "}"),
            before);
}

// As many messages, `distance` apart, and a consumer with `pending` of them in descending order.
std::string archive_with_pending(std::uint64_t messages, std::uint64_t distance,
                                 std::uint64_t pending) {
  archive::SavedConsumer consumer{{"C", {}, R"({"durable_name":"C","ack_policy":"explicit"})"},
                                  {{pending, pending * distance}, {}, {}, {}}};
  for (std::uint64_t number = pending; number > 0; --number) {
    consumer.state.pending.add({number * distance, number, {1}});
    if (number % 4 == 0) {
      consumer.state.redeliveries.add({number * distance, 1});
    }
  }
  archive::ArchiveWriter writer(archive::Format::natsarc, {}, {messages, 0, 0, 0, {}, 1});
  writer.add(consumer);
  for (std::uint64_t number = 1; number <= messages; ++number) {
    writer.add(archive::Message{number * distance, {1000}, number % 2 == 0 ? "S.a" : "S.b", "x"});
  }
  writer.finish();
  return std::string(writer.output());
}

TEST_P(StandaloneTransferTest, ManyPendingMessagesSurviveARestoreAndABackup) {
  restore("S", archive_with_pending(2000, 3, 2000));
  restore("COPY", receive_backup(begin_backup()));
  EXPECT_TRUE(has(api("CONSUMER.INFO.COPY.C"), R"("num_ack_pending":2000,"num_redelivered":500)"));
}

TEST_P(StandaloneTransferTest, AConsumerThatCannotFitIsRefusedBeforeItIsExpanded) {
  options.memory_budget = 2U << 20U;
  start();
  EXPECT_TRUE(has(restore("S", archive_with_pending(1, 1, 25'000)), "insufficient resources"));
  EXPECT_TRUE(has(state_of("S"), R"("consumer_count":0)"));
}

TEST_P(StandaloneTransferTest, TheTablesOfTheStoreCountAsStateAboveTheirAllowance) {
  const auto state_with_budget = [this](std::uint64_t budget) {
    options.memory_budget = budget;
    start();
    EXPECT_TRUE(has(restore("S", archive_with_pending(3000, 70'000, 0)), R"("messages":3000)"));
    stage->shard.advance(seconds(2));
    const std::string varz = stage->document("/varz", "");
    return std::stoull(between(varz.substr(varz.find("memory_budget")), R"("streams":)", ","));
  };
  EXPECT_GT(state_with_budget(4U << 20U), state_with_budget(64U << 20U) + 100'000);
}

TEST_P(StandaloneTransferTest, AFailedBackupReleasesManyPinnedRanges) {
  fill_keys();  // the backup stalls among these
  std::string batch;
  for (int count = 0; count < 4500; ++count) {
    batch.append("PUB S.a." + std::to_string(count) + " 0\r\n\r\n");
    batch.append("PUB S.b." + std::to_string(count) + " 0\r\n\r\n");
  }
  stage->send(batch);
  stage->shard.advance(milliseconds(100));
  const int silent = begin_backup();
  EXPECT_TRUE(has(api("STREAM.PURGE.S", R"({"filter":"S.a.*"})"), R"("purged":4500)"));
  stage->shard.advance(seconds(11));
  EXPECT_TRUE(has(stage->shard.take(silent), "408 No Flow Response"));
  stage->shard.take(stage->client);
  begin_backup();  // asserts that nothing is pinned
}

TEST_P(TransferTest, AnErasureDoesNotWaitForABackup) {
  fill_keys();
  const int receiver = begin_backup();
  api("STREAM.MSG.DELETE.S", R"({"seq":39})");
  EXPECT_TRUE(has(restore("COPY", receive_backup(receiver)), R"("messages":39)"));
}

TEST_P(TransferTest, ABackupEndsWithItsClientOrItsStream) {
  fill_keys();
  const int silent = begin_backup();
  stage->shard.advance(seconds(11));
  EXPECT_TRUE(has(stage->shard.take(silent), "408 No Flow Response"));
  stage->shard.take(stage->client);
  const int receiver = begin_backup();
  api("STREAM.DELETE.S");
  stage->shard.advance(milliseconds(100));
  EXPECT_TRUE(has(stage->shard.take(receiver), "500 the stream was deleted"));
}

TEST_P(TransferTest, AStreamIsHiddenWhileItIsRestored) {
  const std::string subject =
      begin_restore("S", R"(,"allow_direct":true,"max_msgs":4,"sealed":true)");
  ask(subject, sample_archive(6, 10));
  EXPECT_EQ(ask("S.a", "x"), "");
  EXPECT_FALSE(has(api("DIRECT.GET.S", R"({"seq":3})"), "xxx"));
  for (const char* const request : {"STREAM.INFO.S", "STREAM.PURGE.S", "CONSUMER.LIST.S"}) {
    EXPECT_TRUE(has(api(request), "stream not found")) << request;
  }
  EXPECT_TRUE(has(api("STREAM.UPDATE.S", R"({"name":"S"})"), "stream not found"));
  EXPECT_TRUE(has(api("STREAM.CREATE.S", R"({"name":"S"})"), "already in use"));
  EXPECT_TRUE(has(api("STREAM.CREATE.T", R"({"name":"T","_restoring":true})"), "unknown field"));
  EXPECT_TRUE(has(api("STREAM.NAMES"), R"("total":0)"));
  const std::string result = ask(subject);
  EXPECT_TRUE(has(result, R"("messages":4)") && has(result, R"("sealed":true)")) << result;
}

TEST_P(TransferTest, RestoredMessagesAreNotProcessedAgain) {
  const std::string config = R"(,"allow_msg_counter":true,"republish":{"src":">","dest":"out.>"})";
  const auto increment = [this] {
    const int publisher = stage->shard.connect(R"({"verbose":false,"headers":true})");
    stage->shard.send(publisher, "HPUB S.a inbox.a 27 27\r\nNATS/1.0\r\nNats-Incr: +5\r\n\r\n\r\n");
    stage->shard.advance(milliseconds(100));
    return between(stage->shard.take(stage->client), R"("val":")", "\"");
  };
  api("STREAM.CREATE.S", R"({"name":"S","subjects":["S.>"])" + config + "}");
  ASSERT_EQ(increment(), "5");
  const std::string bytes = receive_backup(begin_backup());
  api("STREAM.DELETE.S");
  const int watcher = stage->shard.connect();
  stage->shard.send(watcher, "SUB out.> 1\r\n");
  restore("S", bytes, config);
  EXPECT_FALSE(has(stage->shard.take(watcher), "out.S.a"));
  EXPECT_EQ(increment(), "10");
  EXPECT_TRUE(has(stage->shard.take(watcher), "out.S.a"));
}

TEST_P(TransferTest, AnAbandonedRestoreLeavesNothing) {
  ask(begin_restore("S"), sample_archive(6, 10));
  stage->shard.advance(seconds(11));
  expect_nothing_left();
}

TEST_P(TransferTest, AnInvalidConsumerIsNamedAndCostsNoMessages) {
  const std::string result =
      restore("S", sample_archive(6, 10, R"({"durable_name":"C","unheard_of":1})"));
  EXPECT_TRUE(has(result, R"(but not consumer \"C\")") && has(result, "unheard_of")) << result;
  EXPECT_TRUE(has(state_of("S"), R"("messages":6)"));
  EXPECT_TRUE(has(
      restore("T", sample_archive(6, 10, R"({"durable_name":"D"})"), R"(,"retention":"interest")"),
      "another name"));
  EXPECT_TRUE(has(api("CONSUMER.INFO.T.C"), R"("num_pending":5)"));
}

TEST_P(StandaloneTransferTest, AConsumerWithManyFiltersIsRestored) {
  std::string filters;
  for (int number = 0; number < 2600; ++number) {
    filters += ",\"S.*." + std::to_string(number) + "\"";
  }
  archive::ArchiveWriter writer(archive::Format::natsarc, {}, {2000, 0, 0, 0, {}, 1});
  writer.add(archive::SavedConsumer{
      {"C", {}, R"({"durable_name":"C","filter_subjects":[)" + filters.substr(1) + "]}"}, {}});
  for (std::uint64_t number = 1; number <= 2000; ++number) {
    writer.add(archive::Message{number, {1000}, "S." + std::to_string(number), "x"});
  }
  writer.finish();
  EXPECT_TRUE(has(restore("S", writer.output()), R"("consumer_count":1)"));
}

TEST_P(TransferTest, SettingsThatOnlyAnUpdateReachesAreRestored) {
  const std::string subject = between(
      api("STREAM.RESTORE.S", R"({"state":{"first_seq":3,"last_seq":5000},"config":{"first_seq":9,)"
                              R"("mirror_direct":true,"sealed":true,"deny_purge":true,)"
                              R"("subject_delete_marker_ttl":1000000000}})"),
      R"("deliver_subject":")", "\"");
  ask(subject, sample_archive(6, 10));
  const std::string result = ask(subject);
  EXPECT_TRUE(has(result, R"("messages":6)") && has(result, R"("deny_purge":true)")) << result;
  EXPECT_TRUE(has(api("STREAM.RESTORE.T", restore_body("T", R"(,"sources":[{"name":"T"}])")),
                  "detected cycle"));
}

TEST_P(TransferTest, ABackupKeepsSourcePositionsInBothFormats) {
  const std::string sources = R"(,"sources":[{"name":"ORIGIN"}])";
  for (const bool is_tar : {false, true}) {
    options.jetstream.writes_tar_backups = is_tar;
    start();
    api("STREAM.CREATE.ORIGIN", R"({"name":"ORIGIN"})");
    api("STREAM.CREATE.S", R"({"name":"S")" + sources + "}");
    ask("ORIGIN", "finished");
    stage->shard.advance(seconds(1));
    ASSERT_TRUE(has(api("STREAM.PURGE.S"), R"("purged":1)"));
    const std::string bytes = receive_backup(begin_backup());
    api("STREAM.DELETE.S");
    restore("S", bytes, sources);
    ask("ORIGIN", "new");
    stage->shard.advance(seconds(1));
    EXPECT_TRUE(has(state_of("S"), R"("messages":1,)")) << is_tar;
  }
}

TEST_P(TransferTest, ASourceThatIsAheadOfARestoredOriginNeitherSkipsNorRepeats) {
  api("STREAM.CREATE.S", R"({"name":"S","subjects":["S.>"]})");
  api("STREAM.CREATE.ALL", R"({"name":"ALL","sources":[{"name":"S"}]})");
  ask("S.a", "saved");
  const std::string bytes = receive_backup(begin_backup());
  ask("S.a", "only copied");
  stage->shard.advance(seconds(1));
  api("STREAM.DELETE.S");
  restore("S", bytes);
  ask("S.new", "reuses sequence 2");
  stage->shard.advance(seconds(8));
  EXPECT_TRUE(has(state_of("ALL"), R"("messages":3,)"));
  EXPECT_TRUE(has(api("STREAM.MSG.GET.ALL", R"({"seq":3})"), "S.new"));
}

TEST_P(TransferTest, AnArchiveCannotExpandPastTheLimits) {
  options.jetstream.max_memory_bytes = 1'000'000;
  start();
  const std::string bytes = sample_archive(30, 100'000);
  ASSERT_LT(bytes.size(), 10'000U);
  EXPECT_TRUE(has(restore("S", bytes, R"(,"storage":"memory","max_bytes":200000)"),
                  "insufficient resources"));
  EXPECT_TRUE(has(restore("S", sample_archive(1, 2'000'000)), "max_payload"));
  expect_nothing_left();
}

TEST_P(TransferTest, BothNeedFeatureLevelTwo) {
  options.jetstream.max_feature_level = 1;
  start();
  api("STREAM.CREATE.S", R"({"name":"S"})");
  EXPECT_TRUE(has(api("STREAM.SNAPSHOT.S", R"({"deliver_subject":"x"})"), "feature level 2"));
  EXPECT_TRUE(has(api("STREAM.RESTORE.T", restore_body("T")), "feature level 2"));
}

// Cuts the power before each disk operation of a restore in turn, and once after the last.
TEST_P(TransferTest, APowerCutLeavesTheWholeStreamOrNothing) {
  const std::string bytes = sample_archive(30, 1000);
  const std::string config = R"(,"retention":"interest")";
  ASSERT_TRUE(has(restore("S", bytes, config), R"("last_seq":5000)"));
  const std::string whole = state_of("S");
  int lost = 0;
  bool is_confirmed = false;
  for (std::uint64_t cut = 0; !is_confirmed; ++cut) {
    ASSERT_LT(cut, 100U);
    start(std::make_shared<SimDisk>(cut));
    ShardHarness& shard = stage->shard;
    shard.stall_disk(true);
    std::deque<std::string> chunks = {bytes, ""};
    std::string subject;
    std::string reply = stage->ask("$JS.API.STREAM.RESTORE.S", restore_body("S", config));
    for (std::uint64_t done = 0, turn = 0; turn < 300 && !is_confirmed; ++turn) {
      shard.advance(milliseconds(10));
      reply += shard.take(stage->client);
      if (!shard.disk()->is_idle()) {
        if (done++ == cut) {
          break;
        }
        shard.step({shard.disk()->carry_out(shard.shard().blocks())});
      } else if (!reply.empty() && !chunks.empty()) {
        subject += between(reply, R"("deliver_subject":")", "\"");
        reply = stage->ask(subject, chunks.front());
        chunks.pop_front();
      }
      is_confirmed = has(reply, R"("state")");
    }
    is_confirmed = has(reply, R"("state")");
    cut_power();
    if (state_of("S").empty() && !is_confirmed) {
      ++lost;
      stage->shard.advance(seconds(11));  // a request that survived waits for its client
      EXPECT_TRUE(has(api("INFO"), R"("storage":0)")) << cut;
      restore("S", bytes, config);
    }
    ASSERT_EQ(state_of("S"), whole) << cut;
    ASSERT_EQ(between(api("CONSUMER.MSG.NEXT.S.C", "1"), "$JS.ACK.S.C.", " "), "3.6.3.1002.28");
    EXPECT_TRUE(has(ask("S.a", "x"), R"("seq":5001)")) << cut;
  }
  EXPECT_GE(lost, 3);
}

INSTANTIATE_TEST_SUITE_P(Clustered, StandaloneTransferTest, testing::Values(false));
INSTANTIATE_TEST_SUITE_P(Clustered, TransferTest, testing::Bool());

}  // namespace
}  // namespace rubus::test
