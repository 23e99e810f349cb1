// Connection events reach a stream that imports them, although it is still being recovered.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <string_view>

#include "tests/engine/has.h"
#include "tests/engine/streams_stage.h"
#include "tests/engine/system/system_stage.h"

namespace rubus::test {
namespace {

constexpr std::string_view account_login = R"({"verbose":false,"user":"A","pass":"p"})";

class EventsDuringRecovery : public testing::Test {
 protected:
  static Options options() {
    Options result = system_options();
    result.jetstream = StreamsStage::default_options().jetstream;
    AccountOptions& account = result.accounts.front();
    account.jetstream.emplace();
    account.stream_imports = {{"SYS", "$SYS.ACCOUNT.A.CONNECT", "S.on"},
                              {"SYS", "$SYS.ACCOUNT.A.DISCONNECT", "S.off"}};
    result.accounts.back().stream_exports.emplace_back().subject = "$SYS.ACCOUNT.A.*";
    CalloutOptions& callout = result.authorization.callout.emplace();
    callout.account = "A";
    callout.auth_users = {"A", "SYS"};
    return result;
  }

  static std::shared_ptr<SimDisk> disk_with_stream() {
    StreamsStage before(options(), nullptr, {}, account_login);
    before.add_stream("S");
    before.shard.advance(seconds(1));
    before.shard.disk()->kill_process();
    return before.shard.disk();
  }

  EventsDuringRecovery() { shard.stall_disk(true); }

  void come_and_go(int clients) {
    for (int count = 0; count < clients; ++count) {
      shard.hang_up(shard.connect(account_login));
    }
  }

  void recover() {
    shard.stall_disk(false);
    shard.step({});
    shard.advance(seconds(2));
  }

  std::string last_on(int client, const std::string& subject) {
    const std::string body = R"({"last_by_subj":")" + subject + "\"}";
    return shard.send(client, "PUB $JS.API.STREAM.MSG.GET.S inbox " + std::to_string(body.size()) +
                                  "\r\n" + body + "\r\n");
  }

  ShardHarness shard{options(), 2, disk_with_stream()};
};

TEST_F(EventsDuringRecovery, are_stored_in_order) {
  come_and_go(100);
  const int client = shard.connect(account_login);
  shard.send(client, "SUB inbox 1\r\n");
  shard.advance(seconds(5));
  recover();
  EXPECT_TRUE(has(last_on(client, "S.off"), R"("seq":200,)"));
  EXPECT_TRUE(has(last_on(client, "S.on"), R"("seq":201,)"));
}

TEST_F(EventsDuringRecovery, include_the_refusals_of_an_auth_callout) {
  const int client = shard.connect(account_login);
  shard.send(client, "SUB $SYS.ACCOUNT.CLIENT.AUTH.ERR 1\r\n");
  const int stranger = shard.open();
  shard.send(stranger, R"(CONNECT {"user":"stranger","pass":"p"})"
                       "\r\n");
  shard.advance(seconds(5));
  EXPECT_TRUE(shard.is_closed(stranger));
  EXPECT_FALSE(has(shard.take(client), "stranger"));
  recover();
  EXPECT_TRUE(has(shard.take(client), R"("user":"stranger")"));
}

TEST_F(EventsDuringRecovery, reach_subscribers_at_once_beyond_the_limit_and_none_is_dropped) {
  const int system = shard.connect(R"({"verbose":false,"user":"SYS","pass":"p"})");
  shard.send(system, "SUB $SYS.ACCOUNT.A.DISCONNECT 1\r\n");
  come_and_go(2000);
  const std::size_t early = subjects(shard.take(system)).size();
  EXPECT_GT(early, 500U);
  recover();
  EXPECT_EQ(early + subjects(shard.take(system)).size(), 2000U);
}

}  // namespace
}  // namespace rubus::test
