// Mirrors and sources across updates, and streams that could feed themselves.
#include <gtest/gtest.h>

#include <string>

#include "engine/jetstream/context/short_hash.h"
#include "engine/jetstream/host/state/source_positions.h"
#include "tests/engine/has.h"
#include "tests/engine/jetstream/restartable_stage.h"

namespace rubus::test {
namespace {

class Sources : public testing::Test {
 protected:
  std::string api(const std::string& request, const std::string& body = {}) {
    return stage->answer("$JS.API." + request, body);
  }
  std::string configure(const std::string& verb, const std::string& name, const std::string& more) {
    std::string response =
        api("STREAM." + verb + "." + name, R"({"name":")" + name + "\"," + more + "}");
    stage.wait(seconds(1));
    return response;
  }
  std::string add_consumer(const std::string& settings) {
    return api("CONSUMER.CREATE.S.C",
               R"({"stream_name":"S","config":{"durable_name":"C",)" + settings + "}}");
  }
  void expect_consumers(const std::string& names) {
    const std::string response = api("CONSUMER.NAMES.S");
    EXPECT_TRUE(has(response, R"("consumers":[)" + names + "]")) << response;
  }
  // As nats-server and release 268c6f26 name the consumer of a source of ALL.
  static std::string quoted_name(const std::string& suffix) {
    return "\"JS_SRC_" + short_hash(short_hash("ALL $G") + suffix) + "\"";
  }

  const std::string other = R"({"name":"S","external":{"api":"$JS.far.API"}})";
  RestartableStage stage;
};

TEST(SourceHeader, gives_the_position_back_whatever_the_transform) {
  for (const std::string destinations :
       {"o.>", "o.{{partition(3, 1)}}", "{{ wildcard(1) }}.x\f{{ wildcard(1) }}", "o.{{x"}) {
    std::string header;
    append_source_header(header, {"S a.* " + destinations, 7, "id"}, "a}}");
    const SourcePosition position = read_source_header(header).value_or(SourcePosition());
    EXPECT_EQ(position.key, "S a.* " + destinations);
    EXPECT_EQ(position.sequence, 7U);
    EXPECT_EQ(position.identity, "id");
  }
}

TEST(SourcePositions, unused_ones_are_bounded_and_displace_none_in_use) {
  StreamConfig config;
  config.sources.emplace_back().name = "S";
  const std::string key = source_key(config.sources.front());
  const std::string earlier = std::string(earlier_note) + key;
  SourcePositions positions;
  positions.set({key, 7, "id"}, config);
  positions.set({earlier, 1, "old"}, config);
  for (int number = 0; number < 20'000; ++number) {
    positions.on_header("REMOVED" + std::to_string(number) + " 5 > > a id", config);
    ASSERT_LE(positions.memory_bytes(), 321U << 10U);
    ASSERT_TRUE(number > 1024 || positions.find("REMOVED0 > >").sequence == 5);
  }
  EXPECT_EQ(positions.find(key).sequence, 7U);
  EXPECT_EQ(positions.find(earlier).identity, "old");
  SourcePositions loaded;
  ASSERT_TRUE(loaded.decode(positions.encode()));
  EXPECT_EQ(loaded.memory_bytes(), positions.memory_bytes());
}

TEST_F(Sources, a_promoted_mirror_continues_the_sources_of_its_origin) {
  stage->add_stream("S");
  stage->ask("S.a", "first");
  configure("CREATE", "ALL", R"("sources":[{"name":"S"}])");
  configure("CREATE", "M", R"("mirror":{"name":"ALL"})");
  api("STREAM.DELETE.ALL");
  stage->ask("S.a", "second");
  configure("UPDATE", "M", R"("sources":[{"name":"S"}])");
  const std::string info = api("STREAM.INFO.M");
  EXPECT_TRUE(has(info, R"("messages":2,)")) << info;
}

TEST_F(Sources, a_second_source_of_the_same_name_renames_no_consumer) {
  stage->add_stream("S", R"(,"retention":"interest")");
  configure("CREATE", "ALL", R"("max_msg_size":1,"sources":[{"name":"S"}])");
  expect_consumers(quoted_name(""));
  stage->ask("S.a", "waits");
  configure("UPDATE", "ALL", R"("sources":[{"name":"S"},)" + other + "]");
  EXPECT_TRUE(has(api("STREAM.INFO.ALL"), R"("messages":1,)"));
  stage.checkpoint();
  stage.restart();
  stage.wait(seconds(1));
  expect_consumers(quoted_name(""));
}

TEST_F(Sources, neither_a_removal_nor_a_new_filter_renames_a_consumer) {
  stage->add_stream("S", R"(,"retention":"interest")");
  configure("CREATE", "ALL", R"("sources":[{"name":"S"},)" + other + "]");
  for (const std::string filter : {"", "S.a"}) {
    expect_consumers(quoted_name(" S > >"));
    configure("UPDATE", "ALL", R"("sources":[{"name":"S","filter_subject":")" + filter + "\"}]");
  }
  expect_consumers(quoted_name(" S > >"));
  configure("UPDATE", "ALL", R"("subjects":["all"])");
  expect_consumers("");
}

TEST_F(Sources, a_restart_brings_back_no_name_of_a_removed_source) {
  const std::string first = R"("sources":[{"name":"S","filter_subject":"S.a"})";
  const std::string both = first + R"(,{"name":"S","filter_subject":"S.b"}])";
  const auto names_of_returned_sources = [&](bool restarts) {
    stage->add_stream("S", R"(,"retention":"interest")");
    configure("CREATE", "ALL", first + "]");
    configure("UPDATE", "ALL", both);
    stage.checkpoint();
    configure("UPDATE", "ALL", R"("subjects":["all"])");
    stage.checkpoint();
    if (restarts) {
      stage.restart();
    }
    configure("UPDATE", "ALL", both);
    std::string names = api("CONSUMER.NAMES.S");
    api("STREAM.DELETE.ALL");
    api("STREAM.DELETE.S");
    return names;
  };
  const std::string names = names_of_returned_sources(false);
  EXPECT_EQ(count_of(names, "JS_SRC_"), 2U);
  EXPECT_EQ(names_of_returned_sources(true), names);
}

TEST_F(Sources, a_refused_request_leaves_the_former_consumer_of_a_source) {
  stage->add_stream("S", R"(,"retention":"interest")");
  const auto request = [this](const std::string& deliver_subject) {
    return api("CONSUMER.CREATE.S.F",
               R"({"stream_name":"S","config":{"name":"F","direct":true,"sourcing":true,)"
               R"("ack_policy":"none","flow_control":true,"idle_heartbeat":1000000000,)"
               R"("deliver_subject":")" +
                   deliver_subject + "\"}}");
  };
  ASSERT_FALSE(has(request("to"), "error"));
  configure("UPDATE", "S", R"("subjects":["S.>"])");
  EXPECT_TRUE(has(request("to.*"), "10079"));
  expect_consumers("\"F\"");
  EXPECT_FALSE(has(request("to"), "error"));
  expect_consumers("");
}

TEST_F(Sources, edited_sources_get_the_messages_that_waited_for_their_predecessors) {
  const auto sources = [](const std::vector<std::string>& filters) {
    std::string list;
    for (const std::string& filter : filters) {
      list += R"(,{"name":"S","filter_subject":")" + filter + "\"}";
    }
    return R"("sources":[)" + list.substr(1) + "]";
  };
  const std::string two = sources({"S.a.1", "S.b.1"});
  const std::vector<std::pair<std::string, std::string>> edits = {
      {two, sources({"S.a.1", "S.b.*"})}, {two, sources({"S.>"})}, {sources({"S.>"}), two}};
  for (const std::string retention : {"interest", "workqueue"}) {
    for (const auto& [before, after] : edits) {
      SCOPED_TRACE(testing::Message() << retention << ": " << before << " to " << after);
      stage->add_stream("S", R"(,"retention":")" + retention + "\"");
      configure("CREATE", "ALL", R"("max_msg_size":1,)" + before);
      stage->ask("S.a.1", "waits");
      stage->ask("S.b.1", "waits");
      configure("UPDATE", "ALL", after);
      stage.wait(seconds(8));
      EXPECT_TRUE(has(api("STREAM.INFO.ALL"), R"("messages":2,)"));
      EXPECT_EQ(count_of(api("CONSUMER.NAMES.S"), "JS_SRC_"), count_of(after, "filter_subject"));
      api("STREAM.DELETE.ALL");
      api("STREAM.DELETE.S");
    }
  }
}

TEST_F(Sources, an_origin_that_turns_to_interest_keeps_what_was_not_copied) {
  stage->add_stream("S");
  configure("CREATE", "ALL", R"("max_msg_size":1,"sources":[{"name":"S"}])");
  stage->ask("S.a", "sent, but not stored");
  configure("UPDATE", "S", R"("subjects":["S.>"],"retention":"interest")");
  expect_consumers(quoted_name(""));
  stage->ask("S.a", "later");
  EXPECT_TRUE(has(api("STREAM.INFO.S"), R"("messages":2,)"));
  configure("UPDATE", "ALL", R"("sources":[{"name":"S"}])");
  stage.wait(seconds(8));
  EXPECT_TRUE(has(api("STREAM.INFO.ALL"), R"("messages":2,)"));
  EXPECT_TRUE(has(api("STREAM.INFO.S"), R"("messages":0,)"));
  configure("UPDATE", "S", R"("subjects":["S.>"])");
  stage.restart();
  stage.wait(seconds(1));
  expect_consumers("");
}

TEST_F(Sources, an_idle_source_waits_for_three_heartbeats) {
  stage->add_stream("S");
  add_consumer(
      R"("ack_policy":"flow_control","deliver_subject":"to","idle_heartbeat":30000000000)");
  configure("CREATE", "ALL",
            R"("sources":[{"name":"S","consumer":{"name":"C","deliver_subject":"to"}}])");
  stage->send("SUB $JS.API.CONSUMER.RESET.> 2\r\n");
  EXPECT_FALSE(has(stage.wait(seconds(100)), "RESET"));
  api("CONSUMER.DELETE.S.C");
  EXPECT_TRUE(has(stage.wait(seconds(100)), "RESET"));
}

TEST_F(Sources, a_source_copies_although_a_client_watches_its_deliver_subject) {
  stage->add_stream("S", R"(,"retention":"workqueue")");
  add_consumer(R"("ack_policy":"flow_control","deliver_subject":"to","idle_heartbeat":1000000000)");
  stage->send("SUB to 2\r\n");
  for (int count = 0; count < 20; ++count) {
    stage->ask("S.a", "x");
  }
  configure("CREATE", "ALL",
            R"("sources":[{"name":"S","consumer":{"name":"C","deliver_subject":"to"}}])");
  stage.wait(seconds(3));
  EXPECT_TRUE(has(api("STREAM.INFO.ALL"), R"("messages":20,)"));
}

// A link that fails before the reply would otherwise carry the same messages again and again.
TEST_F(Sources, a_work_queue_asks_for_its_first_acknowledgement_early) {
  stage->add_stream("S", R"(,"retention":"workqueue")");
  for (int count = 0; count < 100; ++count) {
    stage->ask("S.a", std::string(10'000, 'x'));
  }
  add_consumer(R"("ack_policy":"flow_control","deliver_subject":"to","idle_heartbeat":5000000000)");
  std::string sent = stage->send("SUB to 2\r\n");
  sent += stage.wait(seconds(1));
  ASSERT_LT(sent.find("$JS.FC."), 80'000U);
  const auto reply_after = [&](Duration delay) {
    const std::string subject = sent.substr(sent.rfind("$JS.FC."), 15);
    stage.wait(delay);
    sent = stage->send("PUB " + subject + " 0\r\n\r\n");
    sent += stage.wait(seconds(1));
    return sent.size();
  };
  EXPECT_GT(reply_after(seconds(2)), 150'000U);  // a long round trip does not keep the window small
  EXPECT_LT(reply_after(seconds(5)), 200'000U);  // a growing one does
}

TEST_F(Sources, the_consumer_of_a_mirror_is_not_counted) {
  stage->add_stream("S");
  configure("CREATE", "M", R"("mirror":{"name":"S"})");
  EXPECT_TRUE(has(api("INFO"), R"("consumers":0)"));
  const std::string page = stage->document("/jsz", "consumers=true");
  EXPECT_TRUE(has(page, R"("consumers": 0)") && !has(page, "JS_MIRROR")) << page;
  EXPECT_FALSE(has(stage->document("/metrics", ""), "JS_MIRROR"));
  const std::string direct = stage->document("/jsz", "consumers=true&direct-consumers=true");
  EXPECT_TRUE(has(direct, "direct_consumer_detail") && has(direct, "JS_MIRROR")) << direct;
}

TEST_F(Sources, a_source_and_its_mirror_are_refused) {
  stage->add_stream("S");
  configure("CREATE", "COPY", R"("mirror":{"name":"S"})");
  const std::string both = R"("sources":[{"name":"S"},{"name":"COPY"}])";
  EXPECT_TRUE(has(configure("CREATE", "ALL", both), "detected cycle"));
  configure("CREATE", "ALL", R"("sources":[{"name":"S"}])");
  EXPECT_TRUE(has(configure("UPDATE", "ALL", both), "detected cycle"));
}

TEST_F(Sources, a_stream_that_already_has_both_can_be_updated_and_mirrored) {
  stage->add_stream("S");
  const std::string both = R"("sources":[{"name":"S"},{"name":"COPY"}])";
  configure("CREATE", "ALL", both);
  configure("CREATE", "COPY", R"("mirror":{"name":"S"})");
  EXPECT_FALSE(has(configure("UPDATE", "ALL", both + R"(,"max_msgs":5)"), "detected cycle"));
  EXPECT_FALSE(has(configure("CREATE", "M", R"("mirror":{"name":"ALL"})"), "detected cycle"));
}

TEST_F(Sources, new_subjects_cannot_close_a_cycle) {
  const auto settings = [](const std::string& subject, const std::string& origin) {
    return R"("subjects":[")" + subject + R"("],"sources":[{"filter_subject":"x","name":")" +
           origin + "\"}]";
  };
  configure("CREATE", "A", settings("a", "B"));
  EXPECT_FALSE(has(configure("CREATE", "B", settings("b", "A")), "detected cycle"));
  EXPECT_TRUE(has(configure("UPDATE", "B", settings("x", "A")), "detected cycle"));
}

TEST_F(Sources, a_push_consumer_does_not_feed_its_own_stream) {
  stage->add_stream("S");
  add_consumer(R"("ack_policy":"none","deliver_subject":"feed","idle_heartbeat":1000000000)");
  configure("UPDATE", "S", R"("subjects":["S.>","feed"])");
  stage->ask("S.a", "payload");
  std::string received = stage->send("SUB feed 2\r\n");
  received += stage.wait(seconds(3));
  EXPECT_EQ(count_of(received, "payload"), 1U);
  EXPECT_TRUE(has(received, "Idle Heartbeat"));
  EXPECT_TRUE(has(api("STREAM.INFO.S"), R"("last_seq":1,)"));
}

}  // namespace
}  // namespace rubus::test
