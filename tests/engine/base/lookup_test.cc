#include "engine/base/lookup.h"

#include <gtest/gtest.h>

#include <cstdint>

namespace rubus {
namespace {

struct CountingHash {
  std::uint64_t* calls = nullptr;
  std::size_t operator()(std::uint64_t value) const {
    ++*calls;
    return hash_of(value);
  }
};

TEST(LookupSet, GrowsWithoutHashingAllItsKeysAtOnce) {
  constexpr std::uint64_t count = 100'000;
  std::uint64_t calls = 0;
  LookupSet<std::uint64_t, CountingHash, FixedEqual> set(CountingHash{&calls});
  for (std::uint64_t key = 0; key < count; ++key) {
    calls = 0;
    ASSERT_TRUE(set.insert(key));
    ASSERT_LT(calls, count / 10);
    ASSERT_FALSE(set.insert(key / 2));
  }
  EXPECT_EQ(set.size(), count);
  for (std::uint64_t key = 0; key < count; ++key) {
    ASSERT_NE(set.find(key), nullptr);
    ASSERT_TRUE(set.erase(key));
    ASSERT_EQ(set.find(key), nullptr);
    ASSERT_FALSE(set.erase(key));
  }
  EXPECT_TRUE(set.empty());
}

}  // namespace
}  // namespace rubus
