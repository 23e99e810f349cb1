// What the store keeps in memory for its messages, deletions and checkpoint parts.
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <string>

#include "tests/storage/start_store.h"
#include "tests/storage/store_world.h"

namespace rubus::test {
namespace {

// A store without a model, so that a test can write more and choose the keys of its parts.
class BareStore {
 public:
  explicit BareStore(const StoreSettings& settings = small_store()) : settings_(settings) {
    restart();
    perform(OpenLog{{1}, false});
  }

  // Returns the parts that recovery found.
  std::map<std::uint64_t, std::string> restart() {
    store_ = std::make_unique<Store>(pool_, settings_);
    std::map<std::uint64_t, std::string> parts;
    for (const StoreEvent& event : start_store(*store_, disk_, pool_)) {
      if (const auto* const found = std::get_if<LogFound>(&event)) {
        for (const CheckpointPart& part : found->parts) {
          parts[part.key] = part.bytes;
        }
      }
    }
    EXPECT_TRUE(store_->is_ready());
    return parts;
  }
  std::uint64_t append(std::size_t bytes, std::uint64_t skipped = 0) {
    AppendEntry entry;
    entry.log = {1};
    entry.index = ++last_;
    entry.sequence = sequence_ += 1 + skipped;
    entry.body = Slice::copy_of(pool_, std::string(bytes, 'm'));
    perform(entry);
    return sequence_;
  }
  // With messages that stay.
  void fill_segment() {
    for (int count = 0; count < 16; ++count) {
      append(settings_.segment_bytes / 16);
    }
  }
  void drop(std::uint64_t sequence) { perform(DropMessages{{1}, sequence, sequence}); }
  // Saves the parts after a segment's worth of messages that are deleted at once.
  void save_later(std::vector<CheckpointPart> parts) {
    const std::uint64_t first = sequence_ + 1;
    fill_segment();
    perform(DropMessages{{1}, first, sequence_});
    save(std::move(parts));
  }
  void save(std::vector<CheckpointPart> parts) {
    perform(SaveCheckpoint{{1}, last_, std::move(parts)});
    for (int idle = 0; idle < 3; ++idle) {
      now_ = now_ + seconds(20);
      work();
    }
  }
  std::vector<std::uint64_t> read(std::uint64_t first, std::uint64_t last) {
    perform(ReadMessages{{1}, {1}, first, last, 1U << 20U});
    work();
    std::vector<std::uint64_t> sequences;
    for (const StoreEvent& event : events_) {
      if (const auto* const answer = std::get_if<MessagesRead>(&event)) {
        for (const StoredMessage& message : answer->messages) {
          sequences.push_back(message.sequence);
        }
      }
    }
    return sequences;
  }
  const Store& store() const { return *store_; }
  // Returns true if the store wants another step at once.
  bool step() {
    std::vector<DiskOp> ops;
    store_->finish_step(now_, ops);
    for (const DiskOp& op : ops) {
      disk_.ask(op);
      store_->on(disk_.carry_out(pool_), events_);
    }
    return store_->wake_at() == now_ + nanoseconds(1);
  }
  void perform(StoreWish request) {
    StoreWishes requests;
    requests.list.push_back(std::move(request));
    events_.clear();
    store_->perform(requests, events_);
  }

 private:
  void work() {
    std::vector<DiskOp> ops;
    for (store_->finish_step(now_, ops); !ops.empty(); store_->finish_step(now_, ops)) {
      for (const DiskOp& op : std::exchange(ops, {})) {
        disk_.ask(op);
        store_->on(disk_.carry_out(pool_), events_);
      }
    }
  }

  StoreSettings settings_;
  BlockPool pool_;
  SimDisk disk_{1};
  std::unique_ptr<Store> store_;
  std::vector<StoreEvent> events_;
  Instant now_;
  std::uint64_t last_ = 0;
  std::uint64_t sequence_ = 0;
};

TEST(LedgerMemory, a_run_costs_about_ten_bytes_and_nothing_once_its_log_is_deleted) {
  constexpr std::uint32_t segments = 16;
  constexpr std::uint32_t windows = 256;
  constexpr std::uint64_t logs = 4;
  Ledger ledger;
  for (std::uint32_t segment = 1; segment <= segments; ++segment) {
    Contents contents;
    contents.segment = segment;
    for (std::uint32_t at = 0; at < windows * logs; ++at) {
      const std::uint64_t first = (std::uint64_t{segment} * windows + at / logs) * 70;
      const Place place{segment, at / 4 * 65536 + at % 4 * 230 + at % 7 * 9};
      contents.messages.push_back(
          {1 + at % logs, {first, first + 69, place, 64000 + at % 900, 16000 + at % 300}});
    }
    ASSERT_TRUE(ledger.note(contents));
  }
  EXPECT_GT(ledger.memory_bytes(), segments * windows * logs * 5);
  EXPECT_LT(ledger.memory_bytes(), segments * windows * logs * 12);
  for (std::uint64_t log = 1; log <= logs; ++log) {
    ASSERT_TRUE(ledger.note({.kind = RecordKind::drop_log, .log = log}, {99, 48}, {}));
  }
  EXPECT_LT(ledger.memory_bytes(), 4096U);
}

TEST(LedgerMemory, scattered_deletions_cost_little_and_survive_a_restart) {
  constexpr std::uint64_t count = 70'000;
  BareStore bare;
  for (std::uint64_t at = 0; at < count; ++at) {
    bare.append(1);
  }
  bare.save({});
  const std::uint64_t before = bare.store().memory_bytes();
  for (std::uint64_t sequence = 10; sequence < count; sequence += 10) {
    bare.drop(sequence);
  }
  bare.save({});
  EXPECT_GT(bare.store().memory_bytes(), before + count / 8 / 2);
  EXPECT_LT(bare.store().memory_bytes(), before + count / 10 * 3);
  bare.restart();
  EXPECT_EQ(bare.read(9, 11), (std::vector<std::uint64_t>{9, 11}));
  EXPECT_EQ(bare.read(69'990, 69'991), (std::vector<std::uint64_t>{69'991}));
}

// A restored stream, or a copy from another server, has gaps where messages were deleted.
TEST(LedgerMemory, compaction_joins_the_runs_between_gaps_once_the_ledger_is_large) {
  const auto memory_after_gaps = [](std::uint64_t ledger_bytes) {
    StoreSettings settings = small_store();
    settings.ledger_bytes = ledger_bytes;
    BareStore bare(settings);
    for (std::size_t count = 1; count <= 4000; ++count) {
      bare.append(100, 1);
      if (count % 400 == 0) {
        bare.save({});
      }
    }
    bare.restart();
    EXPECT_EQ(bare.read(1, 5), (std::vector<std::uint64_t>{2, 4}));
    return bare.store().memory_bytes();
  };
  EXPECT_LT(memory_after_gaps(0) + 12'000, memory_after_gaps(StoreSettings().ledger_bytes));
}

StoreSettings store_with_short_steps() {
  StoreSettings settings = small_store();
  settings.compaction_work = 1000;
  return settings;
}

TEST(Sweeper, releases_the_runs_of_a_purge_or_a_deleted_log_over_several_steps) {
  for (const bool deletes_log : {false, true}) {
    BareStore bare(store_with_short_steps());
    for (int count = 0; count < 3000; ++count) {
      bare.append(100, 1);  // a run for each
    }
    bare.save({});
    const std::uint64_t full = bare.store().segments().live_bytes();
    if (deletes_log) {
      bare.perform(DropLog{{1}});
    } else {
      bare.perform(DropMessages{{1}, 4, 5997});
      bare.perform(SaveCheckpoint{{1}, 3000, {}});
    }
    EXPECT_GT(bare.store().segments().live_bytes(), full / 2);
    int steps = 0;
    while (bare.step()) {
      ASSERT_LT(++steps, 1000);
    }
    EXPECT_GT(steps, 10);
    EXPECT_LT(bare.store().segments().live_bytes(), 1000U);
    if (!deletes_log) {
      bare.save({});
      bare.restart();
      EXPECT_EQ(bare.read(1, 3), std::vector<std::uint64_t>{2});
      EXPECT_EQ(bare.read(3, 6000), (std::vector<std::uint64_t>{5998, 6000}));
    }
  }
}

TEST(Sweeper, deletes_a_range_of_parts_until_a_checkpoint_names_one) {
  for (const bool is_named : {false, true}) {
    BareStore bare(store_with_short_steps());
    std::vector<CheckpointPart> parts;
    parts.reserve(500);
    for (std::uint64_t key = 0; key < 500; ++key) {
      parts.push_back({key, "part"});
    }
    bare.save(parts);
    bare.perform(DropParts{{1}, 1, 490});
    EXPECT_TRUE(bare.step());
    bare.perform(SaveCheckpoint{{1}, 0, {{is_named ? 489U : 490U, "new"}}});
    while (bare.step()) {
    }
    bare.save({});
    EXPECT_EQ(bare.restart().size(), is_named ? 500U - 64 : 11U);
  }
}

TEST(LedgerMemory, drops_by_chunk_and_by_range_count_each_message_once) {
  constexpr std::uint64_t count = 70'000;
  BareStore bare;
  for (std::uint64_t at = 0; at < count; ++at) {
    bare.append(1);
  }
  DropRanges tenths{{1}};
  for (std::uint64_t sequence = 10; sequence < count; sequence += 10) {
    tenths.add(sequence, sequence + 1);
  }
  bare.perform(tenths);
  bare.perform(SaveCheckpoint{{1}, count, {}});
  bare.perform(DropChunk{{1}, 65'536, SequenceChunk::from_edges({4000, 4010, 4460})});
  bare.perform(DropMessages{{1}, 15, 69'530});
  bare.append(1);  // beyond the last message at the time of the drop
  for (int pass = 0; pass < 2; ++pass) {
    EXPECT_EQ(bare.read(9, 15), (std::vector<std::uint64_t>{9, 12, 13, 14}));
    EXPECT_EQ(bare.read(15, 69'546),
              (std::vector<std::uint64_t>{69'532, 69'533, 69'534, 69'535, 69'546}));
    EXPECT_EQ(bare.read(69'996, 70'001), std::vector<std::uint64_t>{70'001});
    bare.save({});
    EXPECT_LT(bare.store().segments().live_bytes(), 500U * 60);
    bare.restart();
  }
}

TEST(LedgerMemory, deleted_parts_leave_nothing_behind_beside_a_lasting_segment) {
  constexpr std::uint64_t parts_per_save = 20;
  BareStore bare;
  bare.fill_segment();
  std::uint64_t early_bytes = 0;
  for (std::uint64_t round = 1; round <= 60; ++round) {
    std::vector<CheckpointPart> parts;
    for (std::uint64_t key = round * parts_per_save; parts.size() < 2 * parts_per_save; ++key) {
      parts.push_back({key, "page"});
      parts.push_back({key - parts_per_save, ""});
    }
    bare.save_later(std::move(parts));
    early_bytes = round == 10 ? bare.store().memory_bytes() : early_bytes;
  }
  ASSERT_TRUE(bare.store().segments().all().contains(1));
  EXPECT_LT(bare.store().memory_bytes(), early_bytes + 2000);
  EXPECT_EQ(bare.restart().size(), parts_per_save);
}

TEST(LedgerMemory, a_part_in_a_lasting_segment_stays_deleted) {
  BareStore bare;
  bare.save({{0, "root"}, {1, "deleted"}, {2, "replaced, then deleted"}, {3, "deleted twice"}});
  bare.fill_segment();
  bare.save_later({{1, ""}, {2, "new"}, {3, ""}});
  bare.save({{3, "new"}});
  for (std::size_t round = 0; round < 12; ++round) {
    bare.save_later(round == 4 ? std::vector<CheckpointPart>{{2, ""}, {3, ""}}
                               : std::vector<CheckpointPart>());
  }
  ASSERT_TRUE(bare.store().segments().all().contains(1));
  ASSERT_LT(bare.store().segments().all().size(), 7U);
  EXPECT_EQ(bare.restart(), (std::map<std::uint64_t, std::string>{{0, "root"}}));
}

TEST(Tombstones, of_deleted_logs_end_although_an_old_segment_stays) {
  StoreWorld world(1, small_store());
  world.save_when_wanted();
  world.open();
  world.append(1, 1000, true, true, 100);
  world.settle();
  const auto live_bytes = [&world] {
    std::uint64_t bytes = 0;
    for (const auto& [number, use] : world.store().segments().all()) {
      bytes += use.live_bytes;
    }
    return bytes;
  };
  const std::uint64_t before = live_bytes();
  constexpr std::uint64_t logs = 600;
  for (std::uint64_t log = 2; log < 2 + logs; ++log) {
    world.open();
    world.append(log, 3000, true, true);
    world.drop_log(log);
    world.settle();
    if (log % 200 == 0) {
      world.crash(true, 0);
    }
  }
  EXPECT_LT(live_bytes(), before + logs * head_bytes / 4);
  EXPECT_EQ(world.trouble(), "");
}

}  // namespace
}  // namespace rubus::test
