// Goal: the text equals what the general encoder gives, for every length of the last group.
#include "engine/text/base64_text.h"

#include <gtest/gtest.h>

#include <string>

namespace rubus::test {
namespace {

TEST(Base64Text, PadsAndQuotes) {
  EXPECT_EQ(base64_text(""), "");
  EXPECT_EQ(base64_text("f", "\""), "\"Zg==\"");
  EXPECT_EQ(base64_text("fooba", "\""), "\"Zm9vYmE=\"");
  std::string bytes;
  for (int byte = 255; byte >= 0; --byte) {
    bytes += static_cast<char>(byte);
    std::string expected = encode_digits(bytes, base64_standard_alphabet, 6);
    expected.resize((expected.size() + 3) / 4 * 4, '=');
    EXPECT_EQ(base64_text(bytes), expected);
  }
}

}  // namespace
}  // namespace rubus::test
