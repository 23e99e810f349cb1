// Goal: what clients choose ends somewhere: no stream takes more than the server, the account or
// its own configuration allow, by whatever way messages come. Method: one shard with a simulated
// disk.
#include <gtest/gtest.h>

#include "tests/engine/has.h"
#include "tests/engine/streams_stage.h"

namespace rubus::test {
namespace {

std::string member(std::string_view subject, std::string_view id, int number, std::string_view more,
                   std::string_view payload) {
  const std::string headers = "NATS/1.0\r\nNats-Batch-Id: " + std::string(id) +
                              "\r\nNats-Batch-Sequence: " + std::to_string(number) + "\r\n" +
                              std::string(more) + "\r\n";
  return "HPUB " + std::string(subject) + " inbox.b " + std::to_string(headers.size()) + " " +
         std::to_string(headers.size() + payload.size()) + "\r\n" + headers + std::string(payload) +
         "\r\n";
}

// A client that may send headers, and hears what is said of its batches.
int connect(StreamsStage& stage) {
  const int publisher = stage.shard.connect(R"({"verbose":false,"headers":true})");
  stage.shard.send(publisher, "SUB inbox.b 1\r\n");
  return publisher;
}

// What the publisher is told of the last member.
std::string commit(StreamsStage& stage, std::string_view subject, int count,
                   const std::string& payload) {
  const int publisher = connect(stage);
  for (int number = 1; number < count; ++number) {
    stage.shard.send(publisher, member(subject, "b", number, "", payload));
  }
  return stage.shard.send(publisher,
                          member(subject, "b", count, "Nats-Batch-Commit: 1\r\n", payload));
}

TEST(Bounds, a_batch_pushes_no_old_message_out_of_a_stream_that_refuses_new_ones) {
  StreamsStage stage;
  stage.add_stream("S", R"(,"allow_atomic":true,"discard":"new","max_bytes":10000)");
  for (int i = 0; i < 9; ++i) {
    EXPECT_TRUE(has(stage.answer("S.old", std::string(900, 'x')), "\"seq\":"));
  }
  const std::string refused = commit(stage, "S.new", 5, std::string(500, 'y'));
  EXPECT_TRUE(has(refused, "maximum bytes exceeded")) << refused;
  const std::string info = stage.answer("$JS.API.STREAM.INFO.S", "");
  EXPECT_TRUE(has(info, R"("messages":9,)") && has(info, R"("first_seq":1,)")) << info;
}

TEST(Bounds, a_batch_puts_no_second_message_where_there_may_be_one) {
  StreamsStage stage;
  stage.add_stream("S", R"(,"allow_atomic":true,"discard":"new","discard_new_per_subject":true,)"
                        R"("max_msgs_per_subject":1)");
  const std::string refused = commit(stage, "S.same", 2, "x");
  EXPECT_TRUE(has(refused, "maximum messages per subject exceeded")) << refused;
}

TEST(Bounds, a_batch_is_held_to_the_limits_of_its_account) {
  Options options = StreamsStage::default_options();
  AccountOptions account;
  account.name = "$G";
  account.jetstream = AccountJetstream{.max_file = 3000};
  options.accounts = {account};
  StreamsStage stage(options);
  stage.add_stream("S", R"(,"allow_atomic":true)");
  const std::string refused = commit(stage, "S.a", 4, std::string(900, 'x'));
  EXPECT_TRUE(has(refused, "resource limits exceeded for account")) << refused;
}

TEST(Bounds, all_streams_of_an_account_take_no_more_than_the_server_may) {
  Options options = StreamsStage::default_options();
  options.jetstream.max_memory_bytes = 10'000;
  options.jetstream.max_file_bytes = 20'000;
  StreamsStage stage(options);
  stage.add_stream("M", R"(,"storage":"memory")");
  stage.add_stream("N", R"(,"storage":"memory")");
  EXPECT_TRUE(has(stage.answer("M.x", std::string(6000, 'x')), "\"seq\":1"));
  EXPECT_TRUE(has(stage.answer("N.x", std::string(6000, 'x')), "insufficient resources"));
  EXPECT_TRUE(has(stage.answer("$JS.API.STREAM.DELETE.M", ""), "success"));
  EXPECT_TRUE(has(stage.answer("N.x", std::string(6000, 'x')), "\"seq\":1"));
  const std::string refused =
      stage.answer("$JS.API.STREAM.CREATE.F", R"({"name":"F","max_bytes":20001})");
  EXPECT_TRUE(has(refused, "insufficient storage resources available")) << refused;
}

TEST(Bounds, all_accounts_together_take_no_more_than_the_server_may) {
  Options options = StreamsStage::default_options();
  options.jetstream.max_file_bytes = 10'000;
  for (const char* const name : {"A", "B"}) {
    AccountOptions account;
    account.name = name;
    account.jetstream = AccountJetstream{};
    options.accounts.push_back(account);
    User user;
    user.name = user.password = user.account = name;
    options.authorization.users.push_back(user);
  }
  options.authorization.no_auth_user = "A";
  StreamsStage stage(options);
  const int other = stage.shard.connect(R"({"verbose":false,"user":"B","pass":"B"})");
  stage.shard.send(other, "SUB i 1\r\n");
  const auto ask = [&stage, other](const std::string& subject, const std::string& body) {
    return stage.shard.send(
        other, "PUB " + subject + " i " + std::to_string(body.size()) + "\r\n" + body + "\r\n");
  };
  stage.add_stream("S");
  EXPECT_TRUE(
      has(ask("$JS.API.STREAM.CREATE.T", R"({"name":"T","subjects":["t"]})"), "did_create"));
  EXPECT_TRUE(has(stage.answer("S.x", std::string(6000, 'x')), "\"seq\":1"));
  EXPECT_TRUE(has(ask("t", std::string(6000, 'x')), "insufficient resources"));
  EXPECT_TRUE(has(stage.answer("$JS.API.STREAM.PURGE.S", ""), "success"));
  EXPECT_TRUE(has(ask("t", std::string(6000, 'x')), "\"seq\":1"));
}

TEST(Bounds, members_of_unfinished_batches_are_counted_with_their_subjects) {
  StreamsStage stage;
  stage.add_stream("S", R"(,"allow_atomic":true)");
  const int publisher = connect(stage);
  const std::string subject = "S." + std::string(3000, 'x');
  std::string answer;
  std::string id;
  for (int batch = 0; batch < 40 && !has(answer, "err_code"); ++batch) {
    id = "b" + std::to_string(batch);
    for (int number = 1; number <= 1000 && !has(answer, "err_code"); ++number) {
      answer = stage.shard.send(publisher, member(subject, id, number, "", ""));
    }
  }
  EXPECT_TRUE(has(answer, R"("code":429,"err_code":10210)")) << "each fits alone: " << answer;
  // A client that reads no answer in between learns the same from its commit.
  stage.shard.send(publisher, member(subject, id, 999, "", ""));
  answer = stage.shard.send(publisher, member(subject, id, 1000, "Nats-Batch-Commit: 1\r\n", ""));
  EXPECT_TRUE(has(answer, R"("code":429,"err_code":10210)")) << answer;
}

TEST(Bounds, a_batch_that_exceeds_the_memory_for_batches_alone_is_too_large) {
  StreamsStage stage;
  stage.add_stream("S", R"(,"allow_atomic":true)");
  const int publisher = connect(stage);
  const std::string payload(500'000, 'x');
  std::string answer;
  for (int number = 1; number <= 100 && !has(answer, "err_code"); ++number) {
    answer = stage.shard.send(publisher, member("S.x", "b", number, "", payload));
  }
  EXPECT_TRUE(has(answer, "atomic publish batch is too large: 33554432 bytes")) << answer;
}

TEST(Bounds, a_large_open_batch_does_not_stop_small_ones) {
  StreamsStage stage;
  stage.add_stream("S", R"(,"allow_atomic":true)");
  const int publisher = connect(stage);
  for (int number = 1; number <= 34; ++number) {
    ASSERT_FALSE(has(stage.shard.send(publisher, member("S.x", "large", number, "",
                                                        std::string(1'000'000, 'x'))),
                     "error"));
  }
  EXPECT_TRUE(has(commit(stage, "S.y", 2, "x"), R"("count":2)"));
}

TEST(Bounds, a_fast_batch_ends_after_the_configured_timeout) {
  Options options = StreamsStage::default_options();
  options.jetstream.limits.max_batch_timeout = seconds(60);
  StreamsStage stage(options);
  stage.add_stream("S", R"(,"allow_batched":true)");
  const int publisher = connect(stage);
  stage.shard.send(publisher, "SUB fast.> 2\r\nPUB S.x fast.b.1.ok.1.0.$FI 0\r\n\r\n");
  stage.shard.advance(seconds(59));
  EXPECT_TRUE(has(stage.shard.send(publisher, "PUB S.x fast.b.1.ok.2.1.$FI 0\r\n\r\n"),
                  R"({"type":"ack","seq":2,)"));
  stage.shard.advance(seconds(61));
  EXPECT_TRUE(has(stage.shard.send(publisher, "PUB S.x fast.b.1.ok.3.1.$FI 0\r\n\r\n"), "10208"));
}

// An object store for three chunks.
struct Bucket {
  Bucket() {
    stage.ask("$JS.API.STREAM.CREATE.OBJ_B",
              R"({"name":"OBJ_B","subjects":["$O.B.C.>","$O.B.M.>"],"max_bytes":10000,)"
              R"("discard":"new","allow_rollup_hdrs":true})");
  }

  std::string upload(const std::string& nuid, int sent, const std::string& members,
                     const std::string& name = "Zncj") {
    for (int chunk = 0; chunk < sent; ++chunk) {
      stage.answer("$O.B.C." + nuid, std::string(3000, 'x'));
    }
    const std::string headers = "NATS/1.0\r\nNats-Rollup: sub\r\n\r\n";
    const std::string body = headers + R"({"nuid":")" + nuid + "\"," + members + "}";
    return stage.shard.send(publisher, "HPUB $O.B.M." + name + " inbox.b " +
                                           std::to_string(headers.size()) + " " +
                                           std::to_string(body.size()) + "\r\n" + body + "\r\n");
  }
  std::string purge(const std::string& nuid) {
    return stage.answer("$JS.API.STREAM.PURGE.OBJ_B", R"({"filter":"$O.B.C.)" + nuid + "\"}");
  }

  StreamsStage stage;
  int publisher = connect(stage);
};

TEST(Bounds, an_upload_that_does_not_fit_keeps_the_stored_object) {
  Bucket bucket;
  EXPECT_FALSE(has(bucket.upload("expired", 0, R"("chunks":2)"), "error"));
  EXPECT_TRUE(has(bucket.upload("old", 2, R"("chunks":2)"), R"("seq":4)"));
  EXPECT_TRUE(has(bucket.upload("new", 2, R"("chunks":2)"), "maximum bytes exceeded"));
  EXPECT_TRUE(has(bucket.upload("new", 0, R"("chunks":2)", "first"), "maximum bytes exceeded"));
  EXPECT_TRUE(
      has(bucket.stage.answer("$JS.API.STREAM.MSG.GET.OBJ_B", R"({"last_by_subj":"$O.B.M.Zncj"})"),
          R"("seq":4,)"));
  bucket.purge("new");
  EXPECT_FALSE(has(bucket.upload("small", 1, R"("chunks":1)"), "error"));
  EXPECT_TRUE(has(bucket.upload("lost", 0, R"("chunks":1)"), "object is missing chunks"));
  EXPECT_TRUE(has(bucket.purge("small"), "delete the object instead"));
  EXPECT_FALSE(has(bucket.upload("empty", 0, R"("chunks":0)"), "error"));
  EXPECT_TRUE(has(bucket.purge("small"), R"("purged":1)"));
  EXPECT_FALSE(has(bucket.upload("gone", 0, R"("chunks":1,"deleted":true)"), "error"));
}

// nats.go purges the chunks of an upload whose acknowledgements are late.
TEST(Bounds, a_first_upload_that_times_out_is_whole_or_absent) {
  Bucket bucket;
  bucket.upload("whole", 1, R"("chunks":1)", "a");
  EXPECT_TRUE(has(bucket.purge("whole"), "delete the object instead"));
  bucket.stage.answer("$O.B.C.overtaken", "x");
  EXPECT_TRUE(has(bucket.purge("overtaken"), R"("purged":1)"));
  EXPECT_FALSE(has(bucket.upload("copied", 0, R"("chunks":2)", "c"), "error"));
  EXPECT_TRUE(has(bucket.upload("overtaken", 1, R"("chunks":2)", "b"), "missing chunks"));
  bucket.stage.shard.advance(seconds(61));
  EXPECT_TRUE(has(bucket.purge("whole"), R"("purged":1)"));
}

TEST(Bounds, a_client_that_has_read_the_metadata_may_purge_a_new_object) {
  Bucket bucket;
  const auto ask = [&](const std::string& api, const std::string& reply, const std::string& body) {
    return bucket.stage.shard.send(
        bucket.publisher, "SUB " + reply + " " + reply + "\r\nPUB $JS.API.STREAM." + api +
                              ".OBJ_B " + reply + " " + std::to_string(body.size()) + "\r\n" +
                              body + "\r\n");
  };
  const std::string filter = R"({"filter":"$O.B.C.new"})";
  bucket.upload("new", 1, R"("chunks":1)", "a");
  ask("MSG.GET", "reader.1", R"({"last_by_subj":"$O.B.M.a"})");
  EXPECT_TRUE(has(ask("PURGE", "uploader.1", filter), "delete the object instead"));
  EXPECT_TRUE(has(ask("PURGE", "reader.2", filter), R"("purged":1)"));
}

TEST(Bounds, a_deletion_without_headers_lets_the_chunks_be_purged) {
  Bucket bucket;
  bucket.upload("new", 1, R"("chunks":1)", "a");
  bucket.stage.answer("$O.B.M.a", R"({"nuid":"new","deleted":true})");
  EXPECT_TRUE(has(bucket.purge("new"), R"("purged":1)"));
}

TEST(Bounds, the_cleanup_of_an_incomplete_first_upload_frees_its_space) {
  Bucket bucket;
  EXPECT_FALSE(has(bucket.upload("broken", 1, R"("chunks":2)", "a"), "error"));
  EXPECT_TRUE(has(bucket.purge("broken"), R"("purged":1)"));
}

TEST(Bounds, a_full_bucket_can_be_freed_right_after_an_upload) {
  Bucket bucket;
  bucket.upload("one", 1, R"("chunks":1)", "a");
  bucket.upload("two", 2, R"("chunks":2)", "b");
  const std::string deleted = R"("deleted":true,"description":")" + std::string(1000, 'x') + '"';
  EXPECT_TRUE(has(bucket.upload("one", 0, deleted, "a"), "maximum bytes exceeded"));
  EXPECT_TRUE(has(bucket.upload("two", 0, deleted, "b"), "maximum bytes exceeded"));
  EXPECT_TRUE(has(bucket.purge("one"), R"("purged":1)"));
  EXPECT_TRUE(has(bucket.purge("two"), R"("purged":2)"));
}

TEST(Bounds, messages_grow_old_after_a_restart_though_nobody_touches_their_stream) {
  std::shared_ptr<SimDisk> disk;
  {
    StreamsStage stage;
    stage.add_stream("S", R"(,"max_age":10000000000)");
    stage.answer("S.x", "x");
    disk = stage.shard.disk();
  }
  disk->kill_process();
  StreamsStage stage(StreamsStage::default_options(), disk);
  stage.shard.advance(seconds(20));
  const std::string info = stage.answer("$JS.API.STREAM.INFO.S", "");
  EXPECT_TRUE(has(info, R"("messages":0,)")) << info;
}

// It woke the server a thousand times a second: with the bug this takes minutes.
TEST(Bounds, the_longest_age_there_is_gives_nobody_work) {
  Options options = StreamsStage::default_options();
  options.limits.ping_interval = seconds(1'000'000);
  StreamsStage stage(options);
  stage.add_stream("S", R"(,"max_age":9223372036854775807)");
  stage.answer("S.x", "x");
  stage.shard.advance(seconds(100 * 3600));
  const std::string info = stage.answer("$JS.API.STREAM.INFO.S", "");
  EXPECT_TRUE(has(info, R"("messages":1,)")) << info;
}

}  // namespace
}  // namespace rubus::test
