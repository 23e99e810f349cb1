// The advisories that a server sends to the system account about itself.
#include <gtest/gtest.h>

#include <string>

#include "tests/engine/has.h"
#include "tests/engine/streams_stage.h"
#include "tests/engine/system/system_stage.h"

namespace rubus::test {
namespace {

class ServerAdvisories : public testing::Test {
 protected:
  static Options options() {
    Options result = system_options();
    result.jetstream = StreamsStage::default_options().jetstream;
    result.accounts.front().jetstream.emplace();
    result.memory_budget = std::size_t{12} << 20U;
    return result;
  }
  ServerAdvisories() { stage.shard.send(watcher, "SUB $JS.EVENT.ADVISORY.> 1\r\n"); }
  std::string events() {
    stage.shard.advance(seconds(1));
    return stage.shard.take(watcher);
  }

  StreamsStage stage{options(), nullptr, {}, R"({"verbose":false,"user":"A","pass":"p"})"};
  const int watcher = stage.shard.connect(R"({"verbose":false,"user":"SYS","pass":"p"})");
};

TEST_F(ServerAdvisories, a_full_disk_is_announced) {
  stage.add_stream("S");
  stage.shard.disk()->fill();
  for (int count = 0; count < 300; ++count) {
    stage.ask("S.a", std::string(100'000, 'x'));
  }
  EXPECT_TRUE(has(events(), "$JS.EVENT.ADVISORY.SERVER.OUT_OF_STORAGE"));
}

std::string repeated(std::string_view text, int count) {
  std::string result;
  for (int done = 0; done < count; ++done) {
    result += text;
  }
  return result;
}

TEST_F(ServerAdvisories, a_flood_of_api_requests_pauses_its_sender_and_none_is_dropped) {
  const std::string request = "PUB $JS.API.STREAM.NAMES nowhere 0\r\n\r\n";
  std::string answers =
      stage.send(repeated(request, 10'000) + "PUB $JS.API.STREAM.NAMES inbox.a 0\r\n\r\n");
  EXPECT_FALSE(has(events(), "LIMIT_REACHED"));
  EXPECT_TRUE(has(answers.append(stage.shard.take(stage.client)), R"("total":0)"));
}

TEST_F(ServerAdvisories, the_audit_shows_no_stored_message) {
  stage.add_stream("S");
  stage.ask("S.a", "secret");
  stage.send("SUB $JS.EVENT.ADVISORY.API 2\r\n");
  const std::string text = stage.ask("$JS.API.STREAM.MSG.GET.S", R"({"seq":1})");
  EXPECT_TRUE(has(text, "c2VjcmV0"));
  EXPECT_FALSE(has(text, "api_audit"));
}

TEST_F(ServerAdvisories, a_refused_api_request_is_announced) {
  std::vector<Input> inputs;
  const auto send = [&](const std::string& text) {
    const int client = stage.shard.connect(R"({"verbose":false,"user":"A","pass":"p"})");
    inputs.emplace_back(BytesReceived{ShardHarness::id_of(client),
                                      Slice::copy_of(stage.shard.shard().blocks(), text)});
  };
  send(repeated("PUB $JS.API.STREAM.NAMES nowhere 0\r\n\r\n", 2010));  // more than a step serves
  for (int count = 0; count < 120; ++count) {  // each client is paused only after its request
    send("PUB $JS.API.STREAM.NAMES inbox.a 30000\r\n" + std::string(30'000, ' ') + "\r\n");
  }
  stage.shard.step(std::move(inputs));
  EXPECT_TRUE(has(events(), "$JS.EVENT.ADVISORY.API.LIMIT_REACHED"));
  EXPECT_TRUE(has(stage.shard.take(stage.client), "too many requests"));
}

}  // namespace
}  // namespace rubus::test
