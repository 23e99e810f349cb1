#include "storage/journal/turned_bit.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <string>

#include "engine/base/checksum.h"
#include "engine/base/random.h"
#include "storage/journal/flipped_bit.h"

namespace rubus {

namespace {

std::string noise(RandomStream& random, std::size_t bytes) {
  std::string text(bytes, '\0');
  for (char& byte : text) {
    byte = static_cast<char>(random.below(256));
  }
  return text;
}

}  // namespace

// Lengths around the ends of stripes and blocks, and any others.
TEST(TurnedBit, is_found_wherever_it_is_in_a_text_of_any_length) {
  RandomStream random(1, "turned bits");
  for (std::size_t bytes = 1; bytes < 5000; bytes += 1 + random.below(23)) {
    std::string text = noise(random, bytes);
    const std::uint64_t hash = hash_of(text);
    for (const std::size_t bit :
         {std::size_t{0}, static_cast<std::size_t>(random.below(bytes * 8)),
          bytes * 8 - std::min<std::size_t>(bytes, 64) * 8, bytes * 8 - 1}) {
      turn_bit(text.data(), bit);
      ASSERT_EQ(find_turned_bit(text, hash), bit) << "of " << bytes << " bytes";
      turn_bit(text.data(), bit);
    }
  }
}

TEST(TurnedBit, is_not_sought_in_a_head_that_a_truncated_file_cuts_short) {
  EXPECT_TRUE(find_flipped_bits(std::string(head_bytes - 1, 'x'), {1, 0}, 1).empty());
}

TEST(TurnedBit, is_not_found_where_two_are_turned) {
  RandomStream random(2, "turned bits");
  std::string text = noise(random, 3000);
  const std::uint64_t hash = hash_of(text);
  turn_bit(text.data(), 100);
  turn_bit(text.data(), 17'000);
  EXPECT_EQ(find_turned_bit(text, hash), std::nullopt);
}

}  // namespace rubus
