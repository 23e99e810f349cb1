// Goal: a chain of parts rebuilds its table, and a checkpoint's size follows the changes and not
// the table. Method: random changes, with a restore after each checkpoint.
#include "engine/jetstream/host/state/part_chain.h"

#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <set>
#include <string>

#include "engine/base/random.h"
#include "engine/consumer/pending_messages.h"
#include "engine/mqtt_state/session_table.h"
#include "tests/engine/has.h"
#include "tests/engine/jetstream/restartable_stage.h"

namespace rubus::test {
namespace {

class PartChainTest : public testing::Test {
 protected:
  // Then it restores the chain itself, as a restart does.
  void save_and_restore(const PartChain::Table& table, const PartChain::Apply& apply) {
    std::vector<CheckpointPart> parts;
    chain_.save(table, limit, parts);
    limit.is_reached = false;
    std::uint64_t written = 0;
    for (const CheckpointPart& part : parts) {
      written += part.bytes.size();
      stored_[part.key] = part.bytes;
    }
    std::erase_if(stored_, [](const auto& each) { return each.second.empty(); });
    EXPECT_LT(written, 4 * limit.bytes);
    parts.clear();
    std::uint64_t total = 0;
    for (const auto& [key, bytes] : stored_) {
      parts.push_back({key, bytes});
      total += bytes.size();
    }
    EXPECT_LT(total, 2 * table.bytes + 4 * limit.bytes);
    std::string manifest;
    PackWriter writer(manifest);
    chain_.write_manifest(writer);
    PackReader reader(manifest);
    chain_ = PartChain(1);
    const BlockPool pool;
    MemoryBudget memory(pool);
    WorkBudget work;
    TableLoader loader(std::move(parts), memory, work);
    ASSERT_TRUE(chain_.restore(reader, loader, apply));
    ASSERT_TRUE(loader.run());
    ++checkpoints;
  }
  std::uint64_t below(std::uint64_t end) { return random_.next() % end; }

  ChangeLimit limit{1024};
  int checkpoints = 0;

 private:
  RandomStream random_{1, "part chain"};
  PartChain chain_{1};
  std::map<std::uint64_t, std::string> stored_;
};

std::string encoded_pending(const PendingMessages& pending) {
  std::string bytes;
  PackWriter writer(bytes);
  pending.write(writer);
  return bytes + std::to_string(pending.redelivered());
}

TEST_F(PartChainTest, RebuildsPendingMessages) {
  ConsumerConfig config;
  config.ack_wait = seconds(30);
  config.max_deliver = 3;
  PendingMessages pending(config);
  pending.changes().set_limit(limit);
  const Instant now{seconds(100).nanoseconds};
  const WallTime wall{seconds(1'800'000'000).nanoseconds};
  for (std::uint64_t turn = 1; turn < 3000; ++turn) {
    const std::uint64_t sequence = 1 + below(800);
    if (below(10) < (turn < 2000 ? 2U : 8U)) {
      pending.erase(sequence);
    } else {
      const auto delay = below(4) == 0 ? std::optional(Duration()) : std::nullopt;
      pending.put({sequence, turn, static_cast<std::uint32_t>(1 + below(3)), {}, delay},
                  {now, wall});
      pending.collect_due(turn % 100 == 0 ? now + seconds(60) : now);
    }
    if (limit.is_reached) {
      PendingMessages copy(config);
      save_and_restore({pending.changes(), pending.row_bytes(),
                        std::bind_front(&PendingMessages::copy_rows, &pending)},
                       [&](std::string_view rows, bool /*are_rows*/) {
                         return copy.apply_rows(rows, now, wall);
                       });
      ASSERT_EQ(encoded_pending(copy), encoded_pending(pending)) << turn;
    }
  }
  EXPECT_GT(checkpoints, 30);
}

TEST_F(PartChainTest, RebuildsMqttSessions) {
  using namespace mqtt_state;
  SessionTable table(1);
  table.changes().set_limit(limit);
  for (std::uint64_t turn = 1; turn < 5000; ++turn) {
    const SessionNumber number = 1 + below(150);
    const Session* const session = table.find(number);
    const std::string name = "device" + std::to_string(number);
    const std::uint64_t kind = below(12);
    Change change = SessionCreated{number, name, true, 0};
    if (session != nullptr && kind == 0) {
      change = SessionChanged{number, SessionRemoved()};
    } else if (session != nullptr && kind < 4 && session->is_connected()) {
      change = SessionChanged{number, SessionDisconnected{turn, 60, 0}};
    } else if (session != nullptr && kind < 4) {
      change = SessionChanged{number, SessionConnected{1 + turn / 500, turn, turn, 60, name, 0}};
    } else if (session != nullptr && kind < 6) {
      change = SessionChanged{number, Subscribe{{name, name, 0, 1, false, false, false}}};
    } else if (session != nullptr && kind < 9 && !session->queue.empty()) {
      change = SessionChanged{number, Acknowledge{session->first_position, true}};
    } else if (session != nullptr) {
      change = SessionChanged{number, Enqueued{{turn, 10, 0, 0, 1, false, Stage::queued}, {}}};
    }
    ASSERT_TRUE(table.apply(change));
    if (limit.is_reached) {
      SessionTable copy(2);
      save_and_restore({table.changes(), table.snapshot_bytes(),
                        std::bind_front(&SessionTable::copy_sessions, &table)},
                       std::bind_front(&SessionTable::replay_part, &copy));
      copy.end_parts();
      ASSERT_TRUE(copy.replay(table.snapshot(false)));
      ASSERT_EQ(copy.snapshot(), table.snapshot()) << turn;
      ASSERT_EQ(copy.memory_bytes(), table.memory_bytes());
      ASSERT_TRUE(copy.take_unreferenced().empty());
    }
  }
  EXPECT_GT(checkpoints, 30);
}

TEST(ConsumerCheckpoint, KeepsManyPendingMessagesAndDeadLettersAcrossRestarts) {
  for (const std::uint32_t work : {300U, 10'000'000U}) {
    Options options = StreamsStage::default_options();
    options.work_per_step = work;
    RestartableStage stage(options);
    stage->add_stream("S");
    const auto ask = [&stage](const std::string& subject, std::string_view body) {
      const std::string early = stage->ask(subject, body);
      return early + stage.wait(milliseconds(5));
    };
    const auto info_has = [&](const std::string& counts) {
      stage.restart();
      return has(ask("$JS.API.CONSUMER.INFO.S.C", ""), counts);
    };
    ask("$JS.API.CONSUMER.CREATE.S.C",
        R"({"stream_name":"S","config":{"durable_name":"C","ack_policy":"explicit",)"
        R"("max_deliver":2,"ack_wait":3600000000000}})");
    std::string messages;
    for (int count = 0; count < 600; ++count) {
      messages += "PUB S.a 1\r\nx\r\n";
    }
    stage->send(messages);
    const auto acknowledge = [&](int first, int last, std::string_view word) {
      for (int each = first; each <= last; ++each) {
        stage->publish("$JS.ACK.S.C.1." + std::to_string(each) + ".1.1.0", "", word);
      }
      stage.wait(milliseconds(100));
    };
    const auto fetch = [&](int count) {
      EXPECT_EQ(count_of(ask("$JS.API.CONSUMER.MSG.NEXT.S.C", std::to_string(count)), "$JS.ACK"),
                static_cast<std::size_t>(count));
    };
    for (int batch = 0; batch < 6; ++batch) {
      fetch(100);
    }
    acknowledge(101, 200, "+ACK");
    EXPECT_TRUE(info_has(R"("num_ack_pending":500,"num_redelivered":0)"));
    acknowledge(201, 400, "-NAK");
    fetch(200);
    EXPECT_TRUE(info_has(R"("num_ack_pending":500,"num_redelivered":200)"));
    stage->send("PUB $JS.API.CONSUMER.MSG.NEXT.S.C inbox.b 1\r\n1\r\n");
    acknowledge(201, 350, "-NAK");
    acknowledge(401, 600, "+ACK");
    EXPECT_TRUE(info_has(R"("num_ack_pending":150,"num_redelivered":200)"));
    acknowledge(1, 390, "+ACK");
    EXPECT_TRUE(info_has(R"("num_ack_pending":10,"num_redelivered":10)"));
  }
}

// At this allowance, the consumers share a chain from 205 pending messages on, and one with 52 gets
// its own.
class ManyConsumersTest : public testing::Test {
 protected:
  struct Model {
    std::uint64_t delivered = 0;
    std::set<std::uint64_t> pending;
  };

  static Options short_steps() {
    Options options = StreamsStage::default_options();
    options.work_per_step = 300;
    return options;
  }
  std::string ask(const std::string& verb, const std::string& name, std::string_view body = {}) {
    const std::string early = stage->ask("$JS.API.CONSUMER." + verb + ".S." + name, body);
    return early + stage.wait(milliseconds(5));
  }
  void fetch(const std::string& name, std::uint64_t count) {
    if (!models.contains(name)) {
      ask("CREATE", name,
          R"({"stream_name":"S","config":{"durable_name":")" + name +
              R"(","ack_policy":"explicit","ack_wait":3600000000000}})");
    }
    ASSERT_EQ(count_of(ask("MSG.NEXT", name, std::to_string(count)), "$JS.ACK"), count);
    for (Model& model = models[name]; count > 0; --count) {
      model.pending.insert(++model.delivered);
    }
  }
  void acknowledge_some(const std::string& name, std::uint64_t percent) {
    std::erase_if(models.at(name).pending, [&](std::uint64_t sequence) {
      const bool is_chosen = random.below(100) < percent;
      if (is_chosen) {
        stage->publish("$JS.ACK.S." + name + ".1." + std::to_string(sequence) + ".1.1.0", "",
                       "+ACK");
      }
      return is_chosen;
    });
    stage.wait(milliseconds(100));
  }
  void restart_and_compare() {
    stage.restart();
    for (const auto& [name, model] : models) {
      ASSERT_TRUE(has(ask("INFO", name),
                      R"("num_ack_pending":)" + std::to_string(model.pending.size()) + ","));
    }
  }

  RestartableStage stage{short_steps()};
  RandomStream random{1, "many consumers"};
  std::map<std::string, Model> models;
};

TEST_F(ManyConsumersTest, KeepTheirPendingMessagesWhileTablesMoveBetweenChains) {
  stage->add_stream("S");
  for (int count = 0; count < 1000; ++count) {
    stage->publish("S.a", "", "x");
  }
  stage.wait(milliseconds(100));
  for (const std::uint64_t acknowledged_percent : {10U, 50U, 95U, 20U, 100U}) {
    for (int turn = 1; turn <= 120; ++turn) {
      const std::string name = "C" + std::to_string(random.below(30));
      fetch(name, 1 + random.below(30));
      acknowledge_some(name, acknowledged_percent);
      if (random.below(25) == 0) {
        ask("DELETE", name);
        models.erase(name);
      }
      if (turn % 20 == 0) {
        ASSERT_NO_FATAL_FAILURE(restart_and_compare());
      }
    }
  }
}

}  // namespace
}  // namespace rubus::test
