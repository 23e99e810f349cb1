// Streams as clients see them, on one shard with a simulated disk: stored, read, kept over a
// restart.
#include <gtest/gtest.h>

#include "engine/accounts/account.h"
#include "tests/engine/has.h"
#include "tests/engine/streams_stage.h"
#include "tests/storage/start_store.h"

namespace rubus::test {
namespace {

constexpr std::string_view create = R"({"name":"S","subjects":["s.>"]})";

TEST(Streams, a_message_is_acknowledged_with_its_sequence_and_read_by_a_consumer) {
  StreamsStage stage;
  EXPECT_TRUE(has(stage.answer("$JS.API.STREAM.CREATE.S", create), "did_create"));
  EXPECT_EQ(stage.answer("s.1", "one"), R"({"stream":"S","seq":1})");
  EXPECT_EQ(stage.answer("s.2", "two"), R"({"stream":"S","seq":2})");
  const std::string made =
      stage.answer("$JS.API.CONSUMER.CREATE.S.C",
                   R"({"stream_name":"S","config":{"durable_name":"C","ack_policy":"explicit"}})");
  EXPECT_TRUE(has(made, R"("num_pending":2)")) << made;
  const std::string got = stage.publish("$JS.API.CONSUMER.MSG.NEXT.S.C", "inbox.b", "2");
  EXPECT_TRUE(has(got, "MSG s.1 1 $JS.ACK.S.C.1.1.1.")) << got;
  EXPECT_TRUE(has(got, "\r\none\r\n")) << got;
  EXPECT_TRUE(has(got, "\r\ntwo\r\n")) << got;
}

TEST(Streams, what_was_acknowledged_is_there_after_a_loss_of_power) {
  std::shared_ptr<SimDisk> disk;
  {
    StreamsStage stage;
    stage.answer("$JS.API.STREAM.CREATE.S", create);
    for (int i = 0; i < 100; ++i) {
      EXPECT_TRUE(has(stage.answer("s.x", "message"), "\"seq\":")) << i;
    }
    disk = stage.shard.disk();
  }
  disk->lose_power();
  StreamsStage stage(StreamsStage::default_options(), disk);
  const std::string info = stage.answer("$JS.API.STREAM.INFO.S", "");
  EXPECT_TRUE(has(info, R"("messages":100)")) << info;
  EXPECT_EQ(stage.answer("s.1", "one"), R"({"stream":"S","seq":101})");
}

TEST(Streams, what_was_deleted_and_made_again_is_there_once_after_a_loss_of_power) {
  std::shared_ptr<SimDisk> disk;
  {
    StreamsStage stage;
    stage.answer("$JS.API.STREAM.CREATE.S", create);
    stage.answer("s.1", "of the first");
    EXPECT_TRUE(has(stage.answer("$JS.API.STREAM.DELETE.S", ""), "success"));
    stage.answer("$JS.API.STREAM.CREATE.S", create);
    for (int i = 0; i < 6; ++i) {
      stage.answer("s.1", "of the second");
    }
    // Runs that do not touch each other.
    stage.answer("$JS.API.STREAM.MSG.DELETE.S", R"({"seq":2})");
    stage.answer("$JS.API.STREAM.MSG.DELETE.S", R"({"seq":5})");
    disk = stage.shard.disk();
  }
  disk->lose_power();
  StreamsStage stage(StreamsStage::default_options(), disk);
  const std::string info = stage.answer("$JS.API.STREAM.INFO.S", "");
  EXPECT_TRUE(has(info, R"("messages":4)")) << info;
  EXPECT_TRUE(has(info, R"("num_deleted":2)")) << info;
}

std::size_t entries_found_by_a_start(SimDisk& disk) {
  BlockPool pool;
  Store store(pool, StoreSettings());
  std::size_t entries = 0;
  for (const StoreEvent& event : start_store(store, disk, pool)) {
    const EntriesFound* const found = std::get_if<EntriesFound>(&event);
    entries += found == nullptr ? 0 : found->entries.size();
  }
  return entries;
}

TEST(Streams, a_start_repeats_only_the_newest_entries_of_a_busy_stream) {
  std::shared_ptr<SimDisk> disk;
  {
    StreamsStage stage;
    stage.answer("$JS.API.STREAM.CREATE.S", create);
    for (int i = 0; i < 20'000; ++i) {
      stage.answer("s.x", "message");
    }
    disk = stage.shard.disk();
  }
  disk->kill_process();
  EXPECT_LT(entries_found_by_a_start(*disk), 20'000U - 16'000U);
  StreamsStage stage(StreamsStage::default_options(), disk);
  const std::string info = stage.answer("$JS.API.STREAM.INFO.S", "");
  EXPECT_TRUE(has(info, R"("messages":20000)")) << info;
}

// A checkpoint has every id of the last minutes.
TEST(Streams, a_stream_with_many_message_ids_is_not_saved_more_often_than_is_worth_it) {
  std::shared_ptr<SimDisk> disk;
  Options options = StreamsStage::default_options();
  options.jetstream.max_file_bytes = 10'000'000'000;  // so that no segment is full before the end
  {
    StreamsStage stage(options);
    stage.answer("$JS.API.STREAM.CREATE.S", create);
    const int writer = stage.shard.connect(R"({"verbose":false,"headers":true})");
    std::string batch;  // single flushes would fill segments with padding
    for (int i = 100'000; i < 134'000; ++i) {
      batch += "HPUB s.x 33 34\r\nNATS/1.0\r\nNats-Msg-Id: " + std::to_string(i) + "\r\n\r\nx\r\n";
      if (i % 100 == 99) {
        stage.shard.send(writer, std::exchange(batch, {}));
      }
    }
    const std::string info = stage.answer("$JS.API.STREAM.INFO.S", "");
    ASSERT_TRUE(has(info, R"("messages":34000)")) << info;
    disk = stage.shard.disk();
  }
  disk->kill_process();
  EXPECT_GT(entries_found_by_a_start(*disk), 17'000U);
}

TEST(Streams, no_client_moves_a_stream_to_where_its_sequences_would_wrap_round) {
  StreamsStage stage;
  const std::string refused =
      stage.answer("$JS.API.STREAM.CREATE.S",
                   R"({"name":"S","subjects":["s.>"],"first_seq":18446744073709551614})");
  EXPECT_TRUE(has(refused, "first sequence can not be above")) << refused;
  stage.answer("$JS.API.STREAM.CREATE.S", create);
  stage.answer("s.1", "one");
  const std::string purged =
      stage.answer("$JS.API.STREAM.PURGE.S", R"({"seq":18446744073709551615})");
  EXPECT_TRUE(has(purged, "no stream has sequence 18446744073709551615")) << purged;
  // As far as it goes, and on from there.
  stage.answer("$JS.API.STREAM.PURGE.S", R"({"seq":4503599627370496})");
  EXPECT_EQ(stage.answer("s.1", "two"), R"({"stream":"S","seq":4503599627370496})");
  EXPECT_EQ(stage.answer("s.1", "three"), R"({"stream":"S","seq":4503599627370497})");
  EXPECT_TRUE(
      has(stage.answer("$JS.API.STREAM.PURGE.S", R"({"seq":4503599627370498})"), R"("purged":2)"));
}

// The timer for the message that is due again fired for ever, and nobody was served any more.
TEST(Streams, a_message_due_again_waits_while_the_consumer_is_paused) {
  StreamsStage stage;
  stage.answer("$JS.API.STREAM.CREATE.S", create);
  stage.answer("s.1", "one");
  stage.answer("$JS.API.CONSUMER.CREATE.S.C",
               R"({"stream_name":"S","config":{"durable_name":"C","ack_policy":"explicit",)"
               R"("ack_wait":1000000000}})");
  EXPECT_TRUE(has(stage.answer("$JS.API.CONSUMER.MSG.NEXT.S.C", "1"), "one"));
  const std::string paused =
      stage.answer("$JS.API.CONSUMER.PAUSE.S.C", R"({"pause_until":"2100-01-01T00:00:00Z"})");
  EXPECT_TRUE(has(paused, R"("paused":true)")) << paused;
  stage.publish("$JS.API.CONSUMER.MSG.NEXT.S.C", "inbox.b", "1");
  stage.shard.advance(seconds(5));
  EXPECT_FALSE(has(stage.shard.take(stage.client), "MSG"));
  const std::string resumed = stage.publish("$JS.API.CONSUMER.PAUSE.S.C", "", "");
  EXPECT_TRUE(has(resumed, "$JS.ACK.S.C.2.1.2.")) << resumed;
}

TEST(Streams, an_acknowledgement_of_all_counts_though_its_message_is_gone) {
  StreamsStage stage;
  stage.add_stream("S", R"(,"max_msgs_per_subject":1)");
  stage.ask("$JS.API.CONSUMER.CREATE.S.C",
            R"({"stream_name":"S","config":{"durable_name":"C","ack_policy":"all"}})");
  stage.answer("S.a", "one");
  stage.answer("S.b", "two");
  const std::string got = stage.publish("$JS.API.CONSUMER.MSG.NEXT.S.C", "inbox.b", "2");
  const std::size_t begin = got.find("$JS.ACK.S.C.1.2.2.");
  ASSERT_NE(begin, std::string::npos) << got;
  stage.answer("S.b", "two takes its place");
  stage.answer(got.substr(begin, got.find(' ', begin) - begin), "+ACK");
  const std::string info = stage.answer("$JS.API.CONSUMER.INFO.S.C", "");
  EXPECT_TRUE(has(info, R"("num_ack_pending":0)")) << info;
  EXPECT_TRUE(has(info, R"("num_pending":1)")) << info;
}

TEST(Streams, stay_with_their_account_when_a_reload_brings_others) {
  Options options = StreamsStage::default_options();
  AccountOptions& own = options.accounts.emplace_back();
  own.name = global_account_name;
  own.jetstream = AccountJetstream();
  StreamsStage stage(options);
  stage.answer("$JS.API.STREAM.CREATE.S", create);
  options.accounts.emplace(options.accounts.begin())->name = "#1";
  stage.shard.reload(options);
  stage.answer("s.x", "message");
  const std::string info = stage.answer("$JS.API.INFO", "");
  EXPECT_TRUE(has(info, R"("storage":40,)")) << info;
}

TEST(Streams, keep_inactive_consumers_while_their_account_lacks_jetstream) {
  Options options = StreamsStage::default_options();
  AccountOptions& own = options.accounts.emplace_back();
  own.name = global_account_name;
  own.jetstream = AccountJetstream();
  Options without = options;
  without.accounts.back().jetstream.reset();
  without.accounts.emplace_back().name = "other";
  StreamsStage stage(options);
  stage.answer("$JS.API.STREAM.CREATE.S", create);
  stage.answer("$JS.API.CONSUMER.CREATE.S.C",
               R"({"stream_name":"S","config":{"name":"C","inactive_threshold":5000000000}})");
  const auto exists_after = [&](const Options& meanwhile) {
    stage.shard.reload(meanwhile);
    for (int second = 0; second < 20; ++second) {
      stage.shard.advance(seconds(1));
    }
    stage.shard.reload(options);
    return !has(stage.answer("$JS.API.CONSUMER.INFO.S.C", ""), "error");
  };
  EXPECT_TRUE(exists_after(without));
  EXPECT_FALSE(exists_after(options));
}

constexpr std::string_view create_consumer =
    R"({"stream_name":"S","config":{"durable_name":"C","ack_policy":"explicit"}})";

// Returns the subject of its acknowledgement.
std::string pull(StreamsStage& stage) {
  const std::string got = stage.publish("$JS.API.CONSUMER.MSG.NEXT.S.C", "inbox.b", "1");
  const std::size_t begin = got.find("$JS.ACK.");
  return begin == std::string::npos ? got : got.substr(begin, got.find(' ', begin) - begin);
}

TEST(Streams, who_wants_to_know_that_a_message_is_acknowledged_does_not_wait_for_others) {
  StreamsStage stage;
  stage.answer("$JS.API.STREAM.CREATE.S", create);
  stage.answer("s.1", "one");
  stage.answer("$JS.API.CONSUMER.CREATE.S.C", create_consumer);
  const std::string acknowledgement = pull(stage);
  EXPECT_TRUE(has(stage.publish(acknowledgement, "inbox.c", "+ACK"), "MSG inbox.c 1 0\r\n"));
}

TEST(Streams, what_comes_again_after_a_crash_is_not_confirmed_as_acknowledged_before) {
  std::shared_ptr<SimDisk> disk;
  std::string acknowledgement;
  {
    StreamsStage stage;
    stage.answer("$JS.API.STREAM.CREATE.S", create);
    stage.answer("s.1", "one");
    stage.answer("$JS.API.CONSUMER.CREATE.S.C", create_consumer);
    acknowledgement = pull(stage);  // nobody else hears of it in time
    disk = stage.shard.disk();
  }
  disk->kill_process();
  StreamsStage stage(StreamsStage::default_options(), disk);
  EXPECT_EQ(stage.publish(acknowledgement, "inbox.c", "+ACK"), "");
  EXPECT_EQ(pull(stage), acknowledgement);
  EXPECT_TRUE(has(stage.publish(acknowledgement, "inbox.c", "+ACK"), "MSG inbox.c 1 0\r\n"));
}

// Handed out in the middle of being handed out, a message was counted twice and the server stopped.
TEST(Streams, a_reader_that_is_jetstream_itself_harms_nobody) {
  StreamsStage stage;
  stage.answer("$JS.API.STREAM.CREATE.S", create);
  stage.answer("s.1", "one");
  stage.answer("s.1", "two");
  stage.answer("$JS.API.CONSUMER.CREATE.S.C",
               R"({"stream_name":"S","config":{"durable_name":"C","ack_policy":"explicit"}})");
  for (const std::string_view subject :
       {"$JS.API.INFO", "$JS.API.STREAM.INFO.S", "$JS.API.DIRECT.GET.S",
        "$JS.API.CONSUMER.MSG.NEXT.S.C", "$JS.ACK.S.C.1.1.1.1.1", "s.3"}) {
    stage.publish("$JS.API.CONSUMER.MSG.NEXT.S.C", subject, "10");
    const std::string info = stage.answer("$JS.API.STREAM.INFO.S", "");
    EXPECT_TRUE(has(info, R"("name":"S")")) << info;
  }
  stage.publish("$JS.API.CONSUMER.MSG.NEXT.S.C", "$JS.API.STREAM.DELETE.S", "10");
  stage.answer("s.1", "three");
  EXPECT_TRUE(has(stage.answer("$JS.API.STREAM.INFO.S", ""), R"("name":"S")"));
}

TEST(Streams, who_subscribes_after_the_push_consumer_was_made_gets_what_is_there) {
  StreamsStage stage;
  stage.answer("$JS.API.STREAM.CREATE.S", create);
  stage.answer("s.1", "one");
  stage.answer("$JS.API.CONSUMER.CREATE.S.C",
               R"({"stream_name":"S","config":{"durable_name":"C","deliver_subject":"d"}})");
  stage.send("SUB d 2\r\n");
  stage.shard.advance(milliseconds(1));
  const std::string got = stage.shard.take(stage.client);
  EXPECT_TRUE(has(got, "MSG s.1 2 $JS.ACK.S.C.1.1.1.")) << got;
}

TEST(Streams, a_deny_on_an_inbox_hides_its_deliveries_from_a_wider_subscription) {
  Options options = StreamsStage::default_options();
  options.accounts.resize(2);
  options.accounts[0].name = "A";
  options.accounts[0].jetstream.emplace();
  options.accounts[0].stream_exports.emplace_back().subject = "to.*";
  options.accounts[1].name = "B";
  options.accounts[1].stream_imports = {{"A", "to.*", "from.*"}};
  for (const std::string name : {"A", "A2", "B"}) {
    User& user = options.authorization.users.emplace_back();
    user.name = user.password = name;
    user.account = name.substr(0, 1);
    if (name != "A") {
      user.permissions.emplace().subscribe_deny = {name == "B" ? "from.secret" : "to.secret"};
    }
  }
  options.authorization.no_auth_user = "A";
  for (const char* const login : {R"({"verbose":false,"user":"A2","pass":"A2"})",
                                  R"({"verbose":false,"user":"B","pass":"B"})"}) {
    StreamsStage stage(options);
    stage.add_stream("S");
    stage.add_consumer("S", "C");
    stage.ask("S.first", "x");
    stage.ask("S.second", "x");
    const int other = stage.shard.connect(login);
    stage.shard.send(other, "SUB *.* 1\r\n");
    stage.send("SUB to.secret 2\r\n");
    EXPECT_TRUE(has(stage.publish("$JS.API.CONSUMER.MSG.NEXT.S.C", "to.secret", "1"), "S.first"));
    stage.send("SUB to.open 3\r\n");
    stage.publish("$JS.API.CONSUMER.MSG.NEXT.S.C", "to.open", "1");
    const std::string seen = stage.shard.take(other);
    EXPECT_TRUE(has(seen, "S.second") && !has(seen, "S.first")) << login << seen;
  }
}

}  // namespace
}  // namespace rubus::test
