// Goal: a count deep inside a long history is exact, and reads few index pages (ADR 155).
// Method: a paged table with a dozen spans, against a plain list of subjects.
#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/random.h"
#include "engine/stream/match_count.h"
#include "tests/engine/stream/saved_index.h"

namespace rubus::test {
namespace {

class CountedSpans : public testing::Test {
 protected:
  static constexpr std::uint64_t span = SpanCounts::span_sequences_max;
  static constexpr int absent = -1;
  static constexpr std::uint64_t pages_max = 32 + 2;  // half a span

  static std::string name_of(int sensor) {
    return "k." + std::to_string(sensor % 4) + "." + std::to_string(sensor);
  }
  void fill(MessageTable& table, std::uint64_t count, std::uint64_t sensors = 100) {
    for (; count > 0; --count) {
      model.push_back(static_cast<int>(draw.below(sensors)));
      table.push(name_of(model.back()), 1, {});
    }
  }
  void remove(PagedTable& from, std::uint64_t sequence) {
    if (std::exchange(model[sequence], absent) != absent) {
      ASSERT_TRUE(from.finish([&] { return from.table.remove(sequence); }).has_value());
    }
  }
  // Counts one floor and one sensor. Returns the most pages that a count read.
  std::uint64_t check(PagedTable& in, std::uint64_t start) {
    std::uint64_t floor = 0;
    std::uint64_t sensor = 0;
    for (std::uint64_t at = start; at < model.size(); ++at) {
      floor += model[at] % 4 == 1 ? 1U : 0U;
      sensor += model[at] == 7 ? 1U : 0U;
    }
    std::uint64_t pages = 0;
    for (const auto& [pattern, expected] : {std::pair("k.1.*", floor), {"k.*.7", sensor}}) {
      in.checkpoint();
      saved.pages_read = 0;
      const MessageFilter filter(in.table, {pattern});
      MatchCount counting;
      std::uint64_t count = counting.begin(filter, start);
      EXPECT_TRUE(in.finish([&] { return counting.advance(filter, count); }));
      EXPECT_EQ(count, expected) << pattern << " from " << start;
      pages = std::max(pages, saved.pages_read);
    }
    return pages;
  }

  RandomStream draw{1, "spans"};
  SavedIndex saved;
  PagedTable paged{saved};
  std::vector<int> model{absent};  // by sequence
};

TEST_F(CountedSpans, spare_the_pages_after_removals_and_a_restart) {
  fill(paged.table, 12 * span + 5000);
  for (const std::uint64_t start : {5 * span - 1, 5 * span, 5 * span + 1, 7 * span, 7 * span + 1}) {
    EXPECT_LE(check(paged, start), pages_max) << start;
  }
  for (int count = 0; count < 20'000; ++count) {
    remove(paged, 1 + draw.below(model.size() - 1));
  }
  paged.checkpoint();
  PagedTable restarted(saved);
  ASSERT_TRUE(restarted.restore(model.size()));
  fill(restarted.table, 2 * span);
  for (int round = 0; round < 6; ++round) {
    EXPECT_LE(check(restarted, 2 * span + draw.below(model.size() - 2 * span)), pages_max);
  }
}

TEST_F(CountedSpans, are_scanned_from_the_nearer_edge) {
  fill(paged.table, 6 * span + 5000);
  for (const std::uint64_t start :
       {std::uint64_t{900}, 2 * span + 900, 3 * span - 900, 5 * span + 900, 6 * span + 4100}) {
    EXPECT_LE(check(paged, start), 2U) << start;
  }
  check(paged, span - 900);  // before counting began
}

TEST_F(CountedSpans, that_missed_messages_are_scanned) {
  fill(paged.table, 3 * span + span / 2);
  saved.save(paged.index, false);  // as an earlier release does
  PagedTable upgraded(saved);
  ASSERT_TRUE(upgraded.restore(model.size()));
  fill(upgraded.table, 2 * span);
  for (std::uint64_t at = 3 * span; at < 4 * span; at += 3) {
    remove(upgraded, at);
  }
  fill(upgraded.table, 4 * span, 2 * SpanCounts::subjects_max);
  for (const std::uint64_t start : {2 * span, 4 * span + 9, 5 * span - 9, 7 * span}) {
    check(upgraded, start);
  }
}

TEST_F(CountedSpans, leave_with_their_messages) {
  fill(paged.table, 7 * span);
  paged.checkpoint();
  ASSERT_TRUE(saved.parts.contains(index_keys::first_span_counts));
  for (std::uint64_t at = 1; at < 4 * span; ++at) {
    remove(paged, at);
  }
  check(paged, 5 * span + 100);
  EXPECT_FALSE(saved.parts.contains(index_keys::first_span_counts));
  paged.table.clear();
  paged.checkpoint();
  EXPECT_EQ(saved.parts.lower_bound(index_keys::first_span_counts), saved.parts.end());
  EXPECT_EQ(paged.table.spans().memory_bytes(), 0U);
}

TEST_F(CountedSpans, with_malformed_bytes_are_refused) {
  using namespace std::string_literals;
  for (const std::string& bytes :
       {"\x04\x02..."s, "\x00\x03..."s, "\x00\x00"s, "\x01\x02..\x01\x02.."s, "\x00\x08.."s}) {
    const std::vector<CheckpointPart> parts = {{0, bytes}};
    EXPECT_FALSE(SpanCounts().restore(parts, 0));
  }
}

}  // namespace
}  // namespace rubus::test
