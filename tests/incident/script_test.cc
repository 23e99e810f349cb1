// The parser of `scenario 2` files.
#include "sim/scenario/script.h"

#include <gtest/gtest.h>

namespace rubus::sim {
namespace {

TEST(Script, is_read_as_editors_save_it) {
  std::string error;
  const std::optional<Scenario> scenario = parse_scenario(
      "\xEF\xBB\xBFscenario 2 \r\n \r\n"
      "\tat 1m30s slow_disk a and a follower of S by 1.5s for 2min every 3m 2 times # why\r"
      "nodes a, b, c\r\npublish\xC2\xA0 6/min to S bytes = 64 via=b",
      error);
  ASSERT_TRUE(scenario) << error;
  const Script& script = *scenario->script;
  EXPECT_EQ(scenario->nodes.at(1).server_name, "b");
  EXPECT_EQ(script.loads.at(0).per_minute, 6);
  EXPECT_EQ(script.loads[0].bytes, 64);
  EXPECT_EQ(script.loads[0].via, 1U);
  ASSERT_EQ(script.faults.size(), 2U);
  EXPECT_EQ(script.faults[1].at_us, 270'000'000);
  EXPECT_EQ(script.faults[1].by_us, 1'500'000);
  EXPECT_EQ(script.faults[1].targets.at(0).kind, ScriptTarget::Kind::node);
  EXPECT_EQ(script.faults[1].targets.at(1).kind, ScriptTarget::Kind::follower);
  EXPECT_EQ(script.length_us, 400'000'000);
}

TEST(Script, errors_give_line_column_and_the_nearest_word) {
  const std::vector<std::tuple<std::string, int, std::string>> cases = {
      {"expcet a leader change", 1, R"(did you mean "expect"?)"},
      {"at 5s crsh n1 for 1s", 7, R"(did you mean "crash"?)"},
      {"at 5s explode n1 for 1s", 7, "known: crash, power_off"},
      {"at 5s crash N2 for 1s", 13, R"(did you mean "n2"?)"},
      {"at 5s crash leader of EVENTS for 1s", 13, R"("the leader of STREAM")"},
      {"at 5s crash the leader of EVNTS for 1s", 27, R"(did you mean "EVENTS"?)"},
      {"at 5 crash n1 for 1s", 4, "a duration such as"},
      {"at 1,5s crash n1 for 1s", 4, "a duration such as"},
      {"at 5s crash n1", 15, R"(expected "for", found the end of the line)"},
      {"at 5s cut_link n1 for 1s", 7, "needs two nodes"},
      {"at 2h crash n1 for 1s", 1, "must end within 2h"},
      {"run for 1s\nat 1s crash n1 for 1s", 9, "until the last fault ends, at 2s"},
      {"publish 1/s to B replica=3", 18, R"(did you mean "replicas"?)"},
      {"publish 1/s to B replicas=5", 27, "from 1 to 3"},
      {"publish 1/s to EVENTS", 16, "has a publisher already"},
      {"nodes x x", 9, "two nodes are named"},
      {"expect a leader change soon", 24, "expected the end of the line"},
  };
  for (const auto& [line, column, message] : cases) {
    std::string error;
    EXPECT_FALSE(parse_scenario("scenario 2\npublish 1/s to EVENTS\n" + line, error)) << line;
    EXPECT_TRUE(error.starts_with("line 3, column " + std::to_string(column) + ": ")) << error;
    EXPECT_NE(error.find(message), std::string::npos) << error;
  }
}

TEST(Script, a_load_that_would_not_fit_in_memory_is_refused) {
  std::string error;
  EXPECT_FALSE(parse_scenario("scenario 2\npublish 50000/s to S\nrun for 1h", error));
  EXPECT_NE(error.find("180000000 messages"), std::string::npos) << error;
}

}  // namespace
}  // namespace rubus::sim
