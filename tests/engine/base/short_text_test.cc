// The shortcuts for short texts agree with the standard library at every length.
#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <string_view>

#include "engine/base/byte_words.h"
#include "engine/base/scratch_text.h"

namespace rubus::test {
namespace {

constexpr std::string_view short_text_letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOP";

TEST(ShortText, a_copy_changes_only_its_own_bytes) {
  for (std::size_t size = 0; size <= short_text_letters.size(); ++size) {
    const std::string_view text = short_text_letters.substr(0, size);
    std::string place(size + 2, '-');
    EXPECT_EQ(put_short_text(place.data() + 1, text), place.data() + 1 + size);
    EXPECT_EQ(place, std::string("-").append(text).append("-"));
  }
}

TEST(ShortText, names_that_differ_in_any_byte_are_not_the_same) {
  for (std::size_t size = 0; size < short_text_letters.size(); ++size) {
    const std::string name(short_text_letters.substr(0, size));
    EXPECT_TRUE(is_same_name(name, short_text_letters.substr(0, size)));
    EXPECT_FALSE(is_same_name(name, short_text_letters));
    EXPECT_TRUE(has_name_prefix(short_text_letters, name));
    EXPECT_FALSE(has_name_prefix(name, short_text_letters));
    for (std::size_t at = 0; at < size; ++at) {
      std::string other = name;
      other[at] = '-';
      EXPECT_FALSE(is_same_name(name, other)) << other;
      EXPECT_FALSE(has_name_prefix(short_text_letters, other)) << other;
    }
  }
}

}  // namespace
}  // namespace rubus::test
