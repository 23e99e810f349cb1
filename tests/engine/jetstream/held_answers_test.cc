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

TEST(HeldAnswers, an_unconfirmed_answer_delays_later_ones_until_it_is_granted_or_dropped) {
  HeldAnswers held;
  held.hold(1, "a", "");
  held.hold(1, "b", "", 1);
  held.hold(2, "c", "");
  held.hold(3, "d", "", 2);
  held.hold(3, "e", "", 3);
  held.hold(4, "f", "");
  std::string sent;
  const auto send = [&](std::string_view subject, std::string_view) { sent.append(subject); };
  held.release(2, send, 0);
  EXPECT_EQ(sent, "a");
  held.release(2, send, 2);
  EXPECT_EQ(sent, "abc");
  EXPECT_EQ(held.take_unconfirmed(2).size(), 1U);
  held.release(4, send, 4);
  EXPECT_EQ(sent, "abcdf");
  EXPECT_TRUE(held.empty());
}

TEST(HeldAnswers, remember_where_the_entries_of_a_request_begin) {
  HeldAnswers held;
  held.hold(7, "unmarked", "a");
  held.hold(7, "duplicate", "b", 1);
  held.set_wrote_after(7);
  held.hold(9, "rollup", "c");
  held.set_wrote_after(7);
  held.hold(900, "far", "d");
  held.set_wrote_after(9);
  const auto text_of = [](const HeldAnswers& answers) {
    std::string text;
    answers.for_each([&text](const HeldAnswers::Answer& each) {
      text.append(each.subject).append(each.payload);
      text.append(each.wrote_after ? std::to_string(*each.wrote_after) : "-");
    });
    return text;
  };
  EXPECT_EQ(text_of(held.take_unconfirmed(0)), "duplicateb7");
  EXPECT_EQ(text_of(held), "unmarkeda-rollupc7fard-");
}

}  // namespace
}  // namespace rubus::test
