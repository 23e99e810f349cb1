// Reads of a log in memory do not depend on how far its dropped messages are freed.
#include "storage/memory_log.h"

#include <gtest/gtest.h>

#include <string>

namespace rubus {
namespace {

std::string all_payloads(const MemoryLog& log) {
  MessagesRead answer;
  log.read({{}, {}, 1, UINT64_MAX, UINT32_MAX}, answer);
  std::string text;
  for (const StoredMessage& message : answer.messages) {
    text.append(message.bytes.view()).append(" ");
  }
  return text;
}

TEST(MemoryLog, hides_dropped_messages_and_keeps_a_sequence_that_is_used_again) {
  BlockPool pool;
  MemoryLog log;
  for (std::uint64_t sequence = 1; sequence <= 5000; ++sequence) {
    log.add(pool, sequence, std::to_string(sequence), {});
  }
  log.drop(2, 2999);
  log.drop(3001, UINT64_MAX);
  log.add(pool, 2000, "again", {});
  log.add(pool, 5001, "new", {});
  int slices = 0;
  for (WorkBudget work; log.needs_sweep(); ++slices) {
    ASSERT_EQ(all_payloads(log), "1 again 3000 new ");
    work.renew(1);
    log.sweep(work);
  }
  EXPECT_GT(slices, 10);
  EXPECT_EQ(all_payloads(log), "1 again 3000 new ");
}

}  // namespace
}  // namespace rubus
