// Goal: expiry, lookups by time and the id table agree with a scan of everything, while the clock
// moves in both directions. Method: seeded random operations beside naive models.
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/base/random.h"
#include "engine/stream/stream.h"
#include "tests/engine/stream/saved_index.h"

namespace rubus {
namespace {

std::unique_ptr<Stream> restored(Stream& stream, test::SavedIndex& parts) {
  IndexCheckpoint index(stream.saved_messages());
  parts.save(index);
  auto copy = std::make_unique<Stream>(stream.config(), stream.created(), 2);
  std::string root;
  PackWriter writer(root);
  stream.write(writer);
  PackReader reader(root);
  IndexCheckpoint loaded(copy->saved_messages());
  EXPECT_TRUE(parts.restore(loaded, false, [&] { return copy->read(reader); }));
  copy->find_clock_corrections();
  return copy;
}

TEST(StreamTime, expiry_and_lookups_agree_with_a_scan) {
  RandomStream random(1, "stream time");
  const auto some_seconds = [&](std::uint64_t limit) {
    return seconds(static_cast<std::int64_t>(random.below(limit)));
  };
  StreamConfig config;
  config.name = "S";
  config.max_age = seconds(60);
  WallTime now = WallTime() + seconds(1'000'000);
  auto stream = std::make_unique<Stream>(config, now, 1);
  test::SavedIndex parts;
  std::map<std::uint64_t, WallTime> times;
  for (int step = 0; step < 3000; ++step) {
    now = random.below(25) == 0 ? now - some_seconds(60) : now + some_seconds(6);
    if (now < stream->last_time()) {
      stream->set_clock_back(now);
    }
    if (random.below(10) == 0) {
      stream = restored(*stream, parts);
    }
    if (random.below(5) == 0) {
      stream->skip(now);
    } else {
      times[stream->store({now, "a", "\r\n", 0}, {})] = now;
    }
    const WallTime asked = now + seconds(30) - some_seconds(90);
    std::vector<std::uint64_t> expired;
    std::uint64_t first_since = stream->messages().end();
    std::uint64_t last_before = 0;
    for (const auto& [sequence, time] : times) {
      first_since = time >= asked ? std::min(first_since, sequence) : first_since;
      last_before = time < asked ? sequence : last_before;
      if (time + config.max_age <= now) {
        expired.push_back(sequence);
      }
    }
    ASSERT_EQ(stream->messages().first_since(asked), first_since) << step;
    ASSERT_EQ(stream->messages().last_before(asked), last_before) << step;
    ASSERT_EQ(stream->expired(now, 1000), expired) << step;
    ASSERT_EQ(stream->next_expiry().value_or(now + seconds(1)) <= now, !expired.empty()) << step;
    for (const std::uint64_t sequence : expired) {
      stream->remove(sequence);
      times.erase(sequence);
    }
  }
}

// A table restored from a checkpoint; `parts` holds those of the earlier checkpoints.
DuplicateWindow restored(DuplicateWindow& table, bool allows_parts,
                         std::map<std::uint64_t, std::string>& parts) {
  for (const DuplicateWindow::Part& part : table.take_changed_parts(allows_parts)) {
    parts[part.number] = part.bytes;
  }
  std::erase_if(parts, [](const auto& each) { return each.second.empty(); });
  EXPECT_TRUE(allows_parts || parts.empty());
  DuplicateWindow copy(2);
  for (const auto& [number, bytes] : parts) {
    EXPECT_TRUE(copy.restore_part(number, bytes));
  }
  std::string root;
  PackWriter writer(root);
  table.write(writer);
  PackReader reader(root);
  EXPECT_TRUE(copy.read(reader));
  EXPECT_EQ(copy.bytes(), table.bytes());
  return copy;
}

TEST(StreamTime, a_checkpoint_saves_only_the_ids_that_changed) {
  DuplicateWindow table(1);
  for (std::uint64_t sequence = 1; sequence <= 10'000; ++sequence) {
    table.add(std::to_string(sequence), sequence, {static_cast<std::int64_t>(sequence)});
  }
  EXPECT_GT(table.take_changed_parts(true).size(), 20U);
  table.forget_before({1});
  table.add("next", 10'001, {10'001});
  EXPECT_EQ(table.take_changed_parts(true).size(), 2U);
}

TEST(StreamTime, the_id_table_agrees_with_a_map) {
  constexpr Duration window = nanoseconds(1000);
  RandomStream random(1, "ids");
  DuplicateWindow table(1);
  std::map<std::string, std::pair<std::uint64_t, WallTime>> model;
  std::map<std::uint64_t, std::string> parts;
  WallTime now{1'000'000};
  for (std::uint64_t sequence = 1; sequence < 20'000; ++sequence) {
    now.nanoseconds += static_cast<std::int64_t>(random.below(sequence % 700 == 0 ? 1200 : 3));
    const std::uint64_t number = random.below(2000);
    const std::string id = std::to_string(number) + std::string(number % 300, 'x');
    auto& [known, at] = model[id];
    ASSERT_EQ(table.find(id, now, window), now - at < window ? known : 0) << sequence;
    table.forget_before(now - window);
    table.add(id, sequence, now);
    known = sequence;
    at = now;
    if (random.below(100) == 0) {
      DuplicateWindow copy = restored(table, random.below(4) > 0, parts);
      if (random.below(2) == 0) {
        table = std::move(copy);
      }
    }
  }
  EXPECT_TRUE(table.would_free(now, table.bytes()));
  EXPECT_FALSE(table.would_free(now - window, 1));
  table.forget_before(now);
  EXPECT_EQ(table.bytes(), 0U);
}

}  // namespace
}  // namespace rubus
