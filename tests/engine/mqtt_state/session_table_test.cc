#include "engine/mqtt_state/session_table.h"

#include <gtest/gtest.h>

namespace rubus::mqtt_state {
namespace {

using namespace std::string_view_literals;

class SessionTableTest : public testing::Test {
 protected:
  SessionTableTest() {
    EXPECT_TRUE(table.apply(SessionCreated{1, "a", true, 0}));
    EXPECT_TRUE(table.apply(SessionCreated{2, "b", true, 7}));
  }
  template <class What>
  bool change(SessionNumber session, What what) {
    return table.apply(SessionChanged{session, std::move(what)});
  }
  bool enqueue(SessionNumber session, std::uint64_t sequence) {
    return change(session, Enqueued{{sequence, 10, 0, 3, 2, false, Stage::queued}, {4, 5}});
  }
  bool subscribe(const std::string& subject) {
    return change(1, Subscribe{{subject, subject, 0, 1, false, false, false}});
  }
  std::size_t matches(std::string_view subject) {
    std::vector<const FilterTable::Entry*> found;
    table.filters().match(subject, found);
    return found.size();
  }

  SessionTable table{1};
};

TEST_F(SessionTableTest, TheLastReferenceReleasesAMessage) {
  ASSERT_TRUE(enqueue(1, 5) && enqueue(2, 5) && change(1, Acknowledge{0, true}));
  EXPECT_TRUE(table.take_unreferenced().empty());
  ASSERT_TRUE(change(2, SessionRemoved()));
  EXPECT_EQ(table.take_unreferenced(), std::vector<std::uint64_t>{5});
}

TEST_F(SessionTableTest, FiltersFollowTheRulesOfMqtt) {
  ASSERT_TRUE(subscribe(">") && subscribe("a.>") && subscribe("*.b") && subscribe("$x.*"));
  EXPECT_EQ(matches("a"), 2U);
  EXPECT_EQ(matches("a.b"), 3U);
  EXPECT_EQ(matches("$x.b"), 1U);
  EXPECT_FALSE(subscribe("a..b"));
}

TEST_F(SessionTableTest, ASnapshotKeepsEverything) {
  ASSERT_TRUE(enqueue(2, 5) && enqueue(2, 6) && enqueue(2, 9) && subscribe("a.>") &&
              change(2, Acknowledge{7, false}) && change(2, Acknowledge{8, true}) &&
              change(1, SessionConnected{11, 12, 13, 60, "will", 5}) &&
              change(2, SessionConnected{11, 14, 15, 60, "will", 5}) &&
              change(2, SessionDisconnected{1000, 60, 9}) && change(1, IncomingRecorded{3, 99}) &&
              change(1, RetainedUnsent{"a.>", {3, 8, 13}}) &&
              table.apply(BatchApplied{11, 4, {Verdict::routed}}) &&
              table.apply(WillFired{"c", "will", true}));
  SessionTable copy(2);
  ASSERT_TRUE(copy.replay(table.snapshot()));
  EXPECT_EQ(copy.snapshot(), table.snapshot());
  EXPECT_EQ(copy.memory_bytes(), table.memory_bytes());
  EXPECT_EQ(copy.find(11, 12), copy.find("a"sv));
  EXPECT_EQ(copy.find("b"sv)->find_item(7)->stage, Stage::received);
  EXPECT_EQ(copy.find("b"sv)->sent, 9U);
  EXPECT_EQ(copy.find("a"sv)->unsent_retained("a.>").from, 3U);
  EXPECT_FALSE(copy.is_referenced(6));
  EXPECT_EQ(copy.deadlines(), (SessionTable::Deadlines{{6000, 2}}));
  EXPECT_EQ(copy.gateways().at(11U).verdicts, std::vector{Verdict::routed});

  ASSERT_TRUE(change(1, SessionRemoved()) && change(2, SessionRemoved()) &&
              table.apply(WillPublished()));
  EXPECT_EQ(table.memory_bytes(), 0U);
}

TEST_F(SessionTableTest, RejectsChangesThatCannotFollow) {
  EXPECT_FALSE(table.apply(SessionCreated{3, "a", true, 0}));
  EXPECT_FALSE(enqueue(3, 1));
  EXPECT_FALSE(change(1, Acknowledge{0, true}));
  ASSERT_TRUE(change(1, SessionConnected{11, 12, 0, 0, {}, 0}));
  EXPECT_FALSE(change(2, SessionConnected{11, 12, 0, 0, {}, 0}));
  EXPECT_FALSE(table.apply(GatewayRemoved{11}));
  EXPECT_FALSE(table.replay("\x7F"));
}

// Logs on disk contain these bytes.
TEST(MqttChanges, KeepTheirEncoding) {
  EXPECT_EQ(encode(Change(SessionCreated{1, "x", true, 7})), "\0\1\1x\1\7"sv);
  EXPECT_EQ(encode(Change(SessionChanged{2, Enqueued{{3, 4, 5, 6, 2, true, Stage::queued}, {7}}})),
            "\1\2\6\3\4\5\6\2\1\0\1\7"sv);
  EXPECT_EQ(encode(StateMessage{"s", "r", "h", "p", 2, true, 5}), "\1s\1r\1h\2\1\1\5\1p"sv);
}

}  // namespace
}  // namespace rubus::mqtt_state
