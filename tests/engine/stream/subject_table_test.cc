// SubjectTable against a plain map, at sizes where its hash index grows, shrinks and overflows.
#include "engine/stream/subject_table.h"

#include <gtest/gtest.h>

#include <map>
#include <string>

#include "engine/base/random.h"

namespace rubus::test {
namespace {

TEST(SubjectTable, FindsExactlyItsSubjectsWhileItGrowsAndShrinks) {
  SubjectTable table;
  std::map<std::string, const StreamSubject*> model;
  RandomStream random(1, "subjects");
  for (const std::uint64_t drops_in_100 : {10U, 99U, 40U}) {
    for (int step = 0; step < 100'000; ++step) {
      const std::string name = "key." + std::to_string(random.below(20'000));
      const auto known = model.find(name);
      ASSERT_EQ(table.find(name), known == model.end() ? nullptr : known->second) << name;
      StreamSubject& subject = table.make(name);
      ASSERT_EQ(model.emplace(name, &subject).first->second, &subject) << name;
      if (random.below(100) < drops_in_100) {
        table.drop(subject);
        model.erase(name);
      }
    }
    EXPECT_EQ(table.size(), model.size());
  }
}

}  // namespace
}  // namespace rubus::test
