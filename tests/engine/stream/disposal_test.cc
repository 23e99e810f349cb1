#include "engine/stream/trim/disposal.h"

#include <gtest/gtest.h>

#include <vector>

#include "engine/base/sorted.h"

namespace rubus {
namespace {

class DisposalTest : public testing::Test {
 protected:
  void clear_table_of(int count) {
    SortedSet<int> table;
    for (int value = 0; value < count; ++value) {
      table.insert(value);
    }
    Disposal::clear(&disposal_, table, 1000, [this](int value) { released_.push_back(value); });
    EXPECT_TRUE(table.empty());
  }
  void step() {
    work_.renew(1000);
    slices_.begin_step();
    slices_.run([] {});
  }

  WorkBudget work_;
  SliceQueue slices_{work_};
  std::vector<int> released_;
  Disposal disposal_{slices_, work_};
};

TEST_F(DisposalTest, FreesASmallTableAtOnce) {
  clear_table_of(100);
  EXPECT_EQ(released_.size(), 100U);
  EXPECT_EQ(disposal_.bytes(), 0U);
  EXPECT_TRUE(slices_.empty());
}

TEST_F(DisposalTest, FreesEachEntryOfALargeTableOnceAndCountsItUntilThen) {
  clear_table_of(5000);
  while (!slices_.empty()) {
    EXPECT_EQ(disposal_.bytes(), 1000U);
    const std::size_t before = released_.size();
    step();
    EXPECT_LE(released_.size() - before, 256U);
  }
  EXPECT_EQ(disposal_.bytes(), 0U);
  EXPECT_EQ(released_.size(), 5000U);
  EXPECT_EQ(SortedSet<int>(released_.begin(), released_.end()).size(), 5000U);
}

TEST_F(DisposalTest, FinishesOnRequest) {
  clear_table_of(5000);
  step();
  disposal_.finish();
  EXPECT_EQ(released_.size(), 5000U);
  EXPECT_EQ(disposal_.bytes(), 0U);
}

}  // namespace
}  // namespace rubus
