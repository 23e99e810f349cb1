#include "engine/jetstream/host/held_answers.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <string_view>

namespace rubus::test {
namespace {

TEST(HeldAnswers, leave_in_order_also_if_one_causes_another) {
  HeldAnswers held;
  for (std::uint64_t index = 1; index <= 4; ++index) {
    held.hold(index, std::to_string(index), std::string(index * 1000, 'p'));
  }
  std::string said;
  const auto say = [&](std::string_view subject, std::string_view payload) {
    if (subject == "1" || subject == "4") {
      held.hold(5, "5", std::string(5000, 'p'));
    }
    said.append(subject);
    EXPECT_EQ(payload, std::string(std::stoul(std::string(subject)) * 1000, 'p'));
  };
  held.release(0, say);
  held.release(1, say);
  EXPECT_EQ(said, "1");
  EXPECT_EQ(held.size(), 4U);
  held.release(3, say);
  EXPECT_EQ(said, "123");
  held.release(5, say);
  held.release(5, say);
  EXPECT_EQ(said, "123455");
  EXPECT_TRUE(held.empty());
  EXPECT_EQ(held.bytes(), 0U);
}

}  // namespace
}  // namespace rubus::test
