// Goal: a stream of ten million messages fits into a small machine. Method: what the allocator has
// given out is counted before and after. And what a checkpoint says of one subject is all there.
#include <gtest/gtest.h>
#include <malloc.h>

#include "engine/stream/message_table.h"

namespace rubus::test {
namespace {

TEST(MessageTable, a_million_messages_cost_at_most_seven_bytes_each) {
  constexpr std::uint32_t messages = 1'000'000;
  const std::size_t before = ::mallinfo2().uordblks;
  MessageTable table;
  WallTime time{1'800'000'000'000'000'000};
  for (std::uint32_t at = 0; at < messages; ++at) {
    time = time + microseconds(at * 7919 % 20);
    table.push("s." + std::to_string(at * 7919 % 1000), 150 + at % 20, time);
  }
  EXPECT_LE(::mallinfo2().uordblks - before, messages * 7U);
}

TEST(MessageTable, pages_of_one_subject_come_back_with_what_is_gone_from_them) {
  MessageTable table;
  for (std::uint32_t at = 0; at < 3000; ++at) {
    table.push("s", 100, WallTime{1000 + at});
  }
  for (const std::uint64_t gone : {1U, 2U, 500U, 1024U, 1025U, 2047U, 2048U, 3000U}) {
    table.remove(gone);
  }
  MessageTable again;
  for (const MessageTable::Change& change : table.changes()) {
    std::string rows;
    std::string gone;
    PackWriter rows_writer(rows);
    PackWriter gone_writer(gone);
    change.page->write_rows(rows_writer, table.subjects());
    change.page->write_gone(gone_writer);
    ASSERT_TRUE(again.restore_page(change.first, rows, gone));
    const StreamSubject* const subject = again.subjects().find("s");
    ASSERT_NE(subject, nullptr);
    EXPECT_EQ(subject->messages, again.messages());
    EXPECT_EQ(subject->last, change.first == 1 ? 1023U : change.first == 1025 ? 2046U : 2999U);
  }
  ASSERT_TRUE(again.restore_end(table.end()));
  EXPECT_EQ(again.messages(), 2992U);
  EXPECT_EQ(again.first(), 3U);
  EXPECT_EQ(again.subjects().find("s")->not_before, 3U);
}

}  // namespace
}  // namespace rubus::test
