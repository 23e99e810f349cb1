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

TEST_F(ServerAdvisories, a_dropped_api_request_is_announced) {
  std::string requests;
  for (int count = 0; count < 2010; ++count) {  // more than one step serves
    requests += "PUB $JS.API.STREAM.NAMES nowhere 0\r\n\r\n";
  }
  stage.send(requests + "PUB $JS.API.STREAM.NAMES nowhere 900000\r\n" + std::string(900'000, ' ') +
             "\r\n");
  const std::string text = events();
  EXPECT_TRUE(has(text, "$JS.EVENT.ADVISORY.API.LIMIT_REACHED"));
  EXPECT_TRUE(has(text, R"("server":"s1","dropped":1)"));
}

}  // namespace
}  // namespace rubus::test
