// Goal: the history accepts what a correct server may do, and nothing else.
#include "sim/check/request_history.h"

#include <gtest/gtest.h>

namespace rubus::sim {
namespace {

class RequestHistoryTest : public testing::Test {
 protected:
  RequestHistoryTest() { history.enable(); }

  void read(const std::string& subject, const std::string& reply, const std::string& payload) {
    ServerFrames frames;
    frames.feed("MSG " + subject + " 1 " + (reply.empty() ? "" : reply + " ") +
                std::to_string(payload.size()) + "\r\n" + payload + "\r\n");
    Frame frame;
    ASSERT_TRUE(frames.next(frame));
    history.on_read(wire, frame, {});
  }
  void refuse(const std::string& inbox) { read(inbox, "", R"({"error":{"err_code":10008}})"); }
  void deliver(int sequence) {
    read("s.a", "$JS.ACK.S.C.1." + std::to_string(sequence) + ".1.1.0", "reading");
  }
  void log_purge() {
    Output output;
    output.logs.push_back({LogLevel::info, R"(Stream purged: account="$G" stream="S" messages=1)"});
    history.on_step(0, {InputBatch{}, output, {}, {}, std::nullopt});
  }

  Wire wire{1, ConnectionKind::client, {}, 1, "test"};
  RequestHistory history;
};

TEST_F(RequestHistoryTest, a_refused_purge_must_not_be_executed) {
  history.on_sent(wire, "$JS.API.STREAM.PURGE.S", "in.1", "");
  history.on_sent(wire, "$JS.API.STREAM.PURGE.S", "in.2", "");
  refuse("in.1");
  log_purge();
  EXPECT_TRUE(history.violations.empty()) << "the second request has no answer";
  log_purge();
  EXPECT_EQ(history.violations.size(), 1U);
}

TEST_F(RequestHistoryTest, a_stored_message_must_not_be_refused) {
  history.on_sent(wire, "s.a", "in.1", "reading");
  deliver(5);
  EXPECT_TRUE(history.violations.empty());
  refuse("in.1");
  EXPECT_EQ(history.violations.size(), 1U);
}

TEST_F(RequestHistoryTest, a_message_may_be_delivered_again_but_not_stored_again) {
  history.on_sent(wire, "s.a", "", "reading");
  deliver(5);
  deliver(5);
  EXPECT_TRUE(history.violations.empty());
  deliver(6);
  EXPECT_EQ(history.violations.size(), 1U);
}

TEST_F(RequestHistoryTest, a_refused_request_must_not_succeed_later) {
  history.on_sent(wire, "$JS.API.CONSUMER.DELETE.S.C", "in.1", "");
  refuse("in.1");
  EXPECT_TRUE(history.violations.empty());
  read("in.1", "", R"({"success":true})");
  EXPECT_EQ(history.violations.size(), 1U);
}

}  // namespace
}  // namespace rubus::sim
