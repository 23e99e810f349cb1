// Goal: consumers, waiting copies and configurations cost what they hold, and new state is refused
// while existing streams, keys and acknowledgements still work.
// Method: one shard with a budget of 4 MiB. Source: ADR 64.
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/random.h"
#include "engine/consumer/initial_sequences.h"
#include "engine/jetstream/catalogue/replica_memory.h"
#include "tests/engine/has.h"
#include "tests/engine/jetstream/restartable_stage.h"

namespace rubus::test {
namespace {

constexpr std::uint64_t small_budget = std::uint64_t{4} << 20U;
constexpr std::uint64_t growth_bytes_max = small_budget * 3 / 4;  // see Demand
constexpr std::string_view no_memory = "insufficient resources";

class StateGrowth : public testing::Test {
 protected:
  static Options options() {
    Options result = StreamsStage::default_options();
    result.memory_budget = small_budget;
    return result;
  }
  static std::uint64_t number_after(const std::string& text, const std::string& key,
                                    std::size_t from = 0) {
    return std::stoull(text.substr(text.find('"' + key + "\":", from) + key.size() + 3));
  }
  std::uint64_t charged(const std::string& key) {
    stage.wait(milliseconds(1500));
    const std::string text = stage->document("/varz", "");
    return number_after(text, key, text.find("memory_budget"));
  }
  // A '#' at the end of the subject stands for the number of the message.
  void fill(const std::string& subject, int count, const std::string& body = "x") {
    std::string batch;
    for (int number = 0; number < count; ++number) {
      batch.append("PUB ").append(subject);
      if (subject.ends_with('#')) {
        batch.append(std::to_string(number));
      }
      batch.append(" " + std::to_string(body.size()) + "\r\n").append(body).append("\r\n");
      if (batch.size() > 8000 || number + 1 == count) {
        stage->send(std::exchange(batch, {}));
        stage.wait(milliseconds(1));
      }
    }
  }
  // Until stream S refuses the shortest key too.
  void fill_with_keys() {
    for (const std::size_t size : {1000U, 900U, 1U}) {
      fill("S." + std::string(size, 'k') + ".#", 3000);
      stage.wait(seconds(2));
    }
    ASSERT_TRUE(has(stage->answer("S.one_more_key", "x"), no_memory));
  }
  std::string create(const std::string& name, const std::string& config) {
    return stage->answer(
        "$JS.API.CONSUMER.CREATE.S." + name,
        R"({"stream_name":"S","config":{"durable_name":")" + name + "\"," + config + "}}");
  }
  std::string pull(const std::string& name, int batch) {
    std::string text = stage->ask("$JS.API.CONSUMER.MSG.NEXT.S." + name,
                                  R"({"expires":50000000,"batch":)" + std::to_string(batch) + "}");
    return text.append(stage.wait(milliseconds(60)));
  }
  static std::string ack_subject(const std::string& delivery) {
    const std::size_t at = delivery.rfind("$JS.ACK.");
    return at == std::string::npos ? "" : delivery.substr(at, delivery.find(' ', at) - at);
  }
  std::uint64_t stored(const std::string& stream) {
    const std::string info = stage->answer("$JS.API.STREAM.INFO." + stream, "");
    return number_after(info, "messages", info.find("\"state\""));
  }

  RestartableStage stage{options()};
};

TEST(InitialSequences, behaves_like_a_sorted_list_and_releases_its_memory) {
  RandomStream draw(1, "sequences");
  std::vector<std::uint64_t> all{5};
  while (all.size() < 700) {
    all.push_back(all.back() + 2 + draw.below(draw.below(300) == 0 ? 1U << 30U : 20U));
  }
  InitialSequences list(all);
  EXPECT_LT(list.memory_bytes(), 6 * all.size());
  for (auto first = all.begin(); first != all.end(); ++first) {
    std::vector<std::uint64_t> rest;
    list.for_each([&rest](std::uint64_t each) { rest.push_back(each); });
    ASSERT_EQ(rest, std::vector(first, all.end()));
    const std::uint64_t some = all[draw.below(all.size())];
    ASSERT_EQ(list.contains(some), some >= *first);
    ASSERT_FALSE(list.contains(some + 1));
    ASSERT_EQ(list.front(), *first);
    list.pop_front();
  }
  EXPECT_TRUE(list.empty());
  EXPECT_EQ(list.memory_bytes(), 0U);
}

TEST_F(StateGrowth, a_watcher_that_has_read_its_initial_values_holds_no_list_of_them) {
  stage->add_stream("S", R"(,"max_msgs_per_subject":1)");
  fill("S.#", 5000);
  const std::uint64_t before = charged("streams");
  create("W", R"("deliver_policy":"last_per_subject","filter_subject":"S.>","ack_policy":"none")");
  EXPECT_LT(charged("streams"), before + 8000);  // consecutive sequences take no memory
  EXPECT_EQ(count_of(pull("W", 2000), "$JS.ACK."), 2000U);
  stage.restart();
  EXPECT_EQ(count_of(pull("W", 5000), "$JS.ACK."), 3000U);
  const std::uint64_t with_watcher = charged("streams");
  stage->ask("$JS.API.CONSUMER.DELETE.S.W", "");
  create("W", R"("deliver_policy":"new","filter_subject":"S.>","ack_policy":"none")");
  EXPECT_EQ(with_watcher, charged("streams"));  // as much as one that never had a list
}

TEST_F(StateGrowth, unacknowledged_messages_cost_no_more_once_they_are_overdue) {
  stage->add_stream("S");
  fill("S.a", 30'000);
  create("C", R"("ack_policy":"explicit","max_ack_pending":-1,"ack_wait":60000000000)");
  std::string last;
  for (std::string batch; has(batch = pull("C", 2000), "$JS.ACK.");) {
    last = ack_subject(batch);
  }
  const std::uint64_t before = charged("streams");
  EXPECT_GT(before, small_budget / 2);
  EXPECT_LT(before, growth_bytes_max);
  stage.wait(seconds(61));
  EXPECT_FALSE(has(stage->answer("S.new", "x"), "error"));
  EXPECT_LT(charged("streams"), before + 10'000);
  EXPECT_TRUE(has(stage->ask(last, "+ACK"), "MSG inbox.a"));
  EXPECT_EQ(count_of(pull("C", 10), "$JS.ACK."), 10U);
}

TEST_F(StateGrowth, consumers_are_refused_while_publishes_and_acknowledgements_go_on) {
  stage->add_stream("S");
  stage->add_stream("K", R"(,"max_msgs_per_subject":1)");
  fill("K.#", 2000);
  fill("S.a", 100);
  int count = 0;
  while (!has(create("C" + std::to_string(count), R"("ack_policy":"explicit")"), no_memory)) {
    ASSERT_LT(++count, 2000);
  }
  EXPECT_FALSE(has(stage->answer("K.new", "x"), "error"));
  for (int number = 0; number < 120; ++number) {
    pull("C" + std::to_string(number), 100);
  }
  EXPECT_LT(charged("streams"), growth_bytes_max);
  EXPECT_FALSE(has(stage->answer("K.newer", "x"), "error"));
  EXPECT_FALSE(has(stage->answer("K.#1", "x"), "error"));
  EXPECT_FALSE(has(stage->answer("S.a", "x"), "error"));
  for (int turn = 0; turn < 3; ++turn) {
    const std::string delivery = pull("C200", 100);
    ASSERT_EQ(count_of(delivery, "$JS.ACK."), 1U);
    stage->ask(ack_subject(delivery), "+ACK");
  }
}

TEST_F(StateGrowth, a_full_bucket_can_be_watched_and_other_streams_go_on) {
  stage->add_stream("S", R"(,"max_msgs_per_subject":1)");
  stage->add_stream("LOG");
  fill("LOG.#", 1500);
  fill("S." + std::string(100, 'k') + "#", 16'000);
  const std::uint64_t keys = stored("S");
  EXPECT_LT(keys, 16'000U);
  const std::uint64_t by_rule = growth_bytes_max - keys * (80 + 105) / 8;
  EXPECT_LT(charged("streams"), by_rule + small_budget / 48);
  EXPECT_FALSE(has(stage->answer("LOG.#1", "x"), "error"));
  create("W", R"("deliver_policy":"last_per_subject","filter_subject":"S.>","ack_policy":"none")");
  EXPECT_TRUE(has(stage.wait(milliseconds(10)), "\"num_pending\":" + std::to_string(keys)));
  EXPECT_EQ(count_of(pull("W", 100), "$JS.ACK."), 100U);
}

TEST_F(StateGrowth, the_keys_of_a_full_bucket_get_their_delete_markers) {
  stage->add_stream("S",
                    R"(,"max_msgs_per_subject":1,"allow_rollup_hdrs":true,"allow_msg_ttl":true,)"
                    R"("max_age":30000000000,"subject_delete_marker_ttl":20000000000)");
  fill("S.early.#", 200);
  stage.wait(seconds(15));
  fill_with_keys();
  const std::uint64_t keys = stored("S");
  stage.wait(seconds(10));
  EXPECT_TRUE(has(stage->answer("$JS.API.STREAM.INFO.S", ""), R"("first_seq":201,)"));
  EXPECT_EQ(stored("S"), keys);
}

TEST_F(StateGrowth, a_sealed_bucket_keeps_the_keys_that_it_cannot_mark) {
  const std::string markers = R"(,"subject_delete_marker_ttl":1000000000)";
  stage->add_stream("S", markers);
  stage->send("HPUB S.key 25 25\r\nNATS/1.0\r\nNats-TTL: 2\r\n\r\n\r\n");
  stage->answer("$JS.API.STREAM.UPDATE.S", R"({"name":"S","sealed":true)" + markers + "}");
  stage.wait(seconds(5));
  EXPECT_EQ(stored("S"), 1U);
}

TEST_F(StateGrowth, a_full_bucket_accepts_rollups) {
  const auto roll_up = [this](const std::string& subject, const std::string& headers) {
    const std::string block = "NATS/1.0\r\nKV-Operation: PURGE\r\n" + headers + "\r\n\r\n";
    const std::string size = std::to_string(block.size());
    return stage->send("HPUB " + subject + " inbox.a " + size + " " + size + "\r\n" + block +
                       "\r\n");
  };
  for (const std::string storage : {"file", "memory"}) {
    stage->add_stream("S", R"(,"max_msgs_per_subject":5,"allow_rollup_hdrs":true,)"
                           R"("allow_msg_ttl":true,"storage":")" +
                               storage + '"');
    fill("S.key", 1);
    fill_with_keys();
    EXPECT_FALSE(has(roll_up("S.key", "Nats-Rollup: sub\r\nNats-TTL: 1h"), "error")) << storage;
    EXPECT_FALSE(has(roll_up("S.snapshot", "Nats-Rollup: all"), "error")) << storage;
    EXPECT_EQ(stored("S"), 1U);
    stage->answer("$JS.API.STREAM.DELETE.S", "");
    stage.wait(seconds(2));
  }
}

TEST_F(StateGrowth, copies_that_a_full_stream_refuses_are_released_and_fetched_again) {
  stage->add_stream("S");
  fill("S.a", 300, std::string(1000, 'x'));
  const auto configure = [this](const std::string& verb, int limit) {
    std::string sources;
    for (const char* const target : {"a", "b", "c"}) {
      sources.append(sources.empty() ? "" : ",")
          .append(R"({"name":"S","subject_transforms":[{"src":"S.a","dest":")")
          .append(target)
          .append("\"}]}");
    }
    stage->ask("$JS.API.STREAM." + verb + ".ALL", R"({"name":"ALL","discard":"new","max_msgs":)" +
                                                      std::to_string(limit) + R"(,"sources":[)" +
                                                      sources + "]}");
  };
  const std::uint64_t before = charged("used");
  configure("CREATE", 10);
  stage.wait(seconds(3));
  EXPECT_LT(charged("used"), before + 300'000);
  EXPECT_EQ(stored("ALL"), 10U);
  configure("UPDATE", 10'000);
  stage.wait(seconds(5));
  EXPECT_EQ(stored("ALL"), 900U);
}

TEST_F(StateGrowth, large_configurations_are_charged_and_refused) {
  const std::string metadata = R"(,"metadata":{"a":")" + std::string(100'000, 'm') + "\"}}";
  const auto configure = [&](const std::string& verb, const std::string& name, bool is_large) {
    return stage->answer("$JS.API.STREAM." + verb + "." + name,
                         R"({"name":")" + name + "\"" + (is_large ? metadata : "}"));
  };
  configure("CREATE", "SMALL", false);
  int count = 0;
  while (!has(configure("CREATE", "L" + std::to_string(count), true), no_memory)) {
    ASSERT_LT(++count, 6);  // each is held six times
  }
  EXPECT_GT(count, 2);
  EXPECT_TRUE(has(configure("UPDATE", "SMALL", true), no_memory));
  EXPECT_FALSE(has(configure("UPDATE", "L0", false), "error"));
  stage.wait(seconds(2));
  EXPECT_FALSE(has(configure("UPDATE", "SMALL", true), "\"error\""));
}

// The search for unneeded messages is bounded by what has changed, and must find them all.
TEST_F(StateGrowth, an_interest_stream_holds_exactly_what_its_consumers_need) {
  stage->add_stream("S", R"(,"retention":"interest")");
  RandomStream draw(1, "interest");
  struct Reader {
    char token = '*';
    std::set<int> needed;
  };
  std::map<std::string, Reader> readers;
  std::map<int, char> messages;
  const auto add = [](Reader& reader, int number, char token) {
    if (reader.token == '*' || reader.token == token) {
      reader.needed.insert(number);
    }
  };
  for (int turn = 0; turn < 600; ++turn) {
    const std::string name = "C" + std::to_string(draw.below(4));
    const char token = std::string_view("abc*")[draw.below(4)];
    const std::uint64_t action = draw.below(6);
    if (action < 3 && token != '*') {
      stage->ask(std::string("S.") + token, "x");
      messages[turn] = token;
      for (auto& [other, reader] : readers) {
        add(reader, turn, token);
      }
    } else if (!readers.contains(name)) {
      create(name, R"("ack_policy":"explicit","filter_subject":"S.)" + std::string{token, '"'});
      readers[name].token = token;
      for (const auto& [number, each] : messages) {
        add(readers[name], number, each);
      }
    } else if (std::set<int>& needed = readers[name].needed; action != 3 && !needed.empty()) {
      stage->ask(ack_subject(pull(name, 1)), "+ACK");
      needed.erase(needed.begin());
    } else if (action == 3) {
      pull(name, 2);
      stage->ask("$JS.API.CONSUMER.DELETE.S." + name, "");
      readers.erase(name);
    }
    std::erase_if(messages, [&](const auto& message) {
      return std::ranges::none_of(
          readers, [&](const auto& each) { return each.second.needed.contains(message.first); });
    });
    ASSERT_EQ(stored("S"), messages.size()) << "turn " << turn;
  }
}

TEST_F(StateGrowth, a_new_filter_or_a_reset_releases_only_that_consumers_messages) {
  stage->add_stream("S", R"(,"retention":"interest")");
  create("C", R"("ack_policy":"explicit","filter_subjects":["S.a.*","S.b"])");
  create("OTHER", R"("ack_policy":"explicit","filter_subjects":["S.a.1","S.c"])");
  create("FIRST", R"("ack_policy":"explicit")");
  stage->ask("$JS.API.CONSUMER.DELETE.S.FIRST", "");  // the first removal checks every subject
  for (const char* const subject : {"S.a.1", "S.a.2", "S.b", "S.c"}) {
    fill(subject, 3);
  }
  create("C", R"("ack_policy":"explicit","filter_subject":"S.b")");
  EXPECT_EQ(stored("S"), 9U);
  stage->ask("$JS.API.CONSUMER.RESET.S.C", R"({"seq":9})");
  EXPECT_EQ(stored("S"), 7U);
}

TEST_F(StateGrowth, a_cumulative_ack_among_many_consumers_removes_its_messages_in_slices) {
  stage.options.work_per_step = 500;
  stage.restart();
  stage->add_stream("S", R"(,"retention":"interest")");
  constexpr int consumers = 20;
  for (int number = 0; number < consumers; ++number) {
    create("C" + std::to_string(number), R"("ack_policy":"all","filter_subject":"S.a")");
  }
  fill("S.a", 200);
  std::vector<std::string> acks;
  acks.reserve(consumers);
  for (int number = 0; number < consumers; ++number) {
    acks.push_back(ack_subject(pull("C" + std::to_string(number), 200)));
  }
  for (const std::string& ack : acks) {
    EXPECT_EQ(stored("S"), 200U);
    stage->ask(ack, "+ACK");
  }
  EXPECT_EQ(stored("S"), 0U);
}

TEST_F(StateGrowth, deleting_an_idle_consumer_also_removes_what_a_lost_one_left_behind) {
  stage->add_stream("S", R"(,"retention":"interest")");
  create("IDLE", R"("ack_policy":"explicit","filter_subject":"S.other")");
  create("M", R"("ack_policy":"explicit","filter_subject":"S.a","mem_storage":true)");
  create("FIRST", R"("ack_policy":"explicit")");
  stage->ask("$JS.API.CONSUMER.DELETE.S.FIRST", "");
  fill("S.a", 3);
  stage.restart();
  EXPECT_EQ(stored("S"), 3U);
  stage->ask("$JS.API.CONSUMER.DELETE.S.IDLE", "");
  EXPECT_EQ(stored("S"), 0U);
}

TEST(ReplicaMemory, replicas_that_have_yet_to_arrive_count) {
  BlockPool pool;
  MemoryBudget budget(pool);
  budget.set_limit(small_budget);
  GrowthGate gate(budget);
  Catalogue catalogue;
  catalogue.apply(1, NodeKnown{{1}, "n1", "h", {}});
  catalogue.apply(2, NodeKnown{{2}, "n2", "h", {}});
  std::vector<StreamWanted> streams;
  MemoryReport report{{4 * small_budget, small_budget}, {2, 0, {}, {}}};
  for (const char* const name : {"A", "B"}) {
    StreamWanted& wanted = streams.emplace_back();
    wanted.config.name = name;
    wanted.members = {{2}};
    wanted.group = catalogue.apply(catalogue.applied() + 1, wanted);
    report.replicas.listed[wanted.group] = small_budget / 2;
  }
  gate.on_report({2}, report, Instant());
  EXPECT_TRUE(servers_without_memory(gate, {1}, catalogue, streams[1]).empty());
  streams[0].members = {{1}};
  catalogue.apply(catalogue.applied() + 1, streams[0]);
  EXPECT_EQ(servers_without_memory(gate, {1}, catalogue, streams[1]), std::vector<MemberId>{{1}});
}

TEST(UnreportedGrowth, StaysUntilTheFollowerReportsIt) {
  UnreportedGrowth growth;
  const Instant start;
  EXPECT_EQ(growth.on_report(5000, 100, start), 0U);
  growth.add(900);
  EXPECT_EQ(growth.on_report(5200, 1000, start + milliseconds(10)), 700U);
  EXPECT_EQ(growth.on_report(5100, 1000, start + milliseconds(20)), 700U);
  EXPECT_EQ(growth.on_report(5900, 1000, start + milliseconds(30)), 0U);
}

TEST(UnreportedGrowth, EndsWhenTheLeaderHasStoppedGrowing) {
  UnreportedGrowth growth;
  const Instant start;
  growth.on_report(5000, 100, start);
  growth.add(900);
  EXPECT_EQ(growth.on_report(5000, 1000, start + seconds(1)), 900U);
  EXPECT_EQ(growth.on_report(5000, 1000, start + seconds(2)), 0U);
  // A work queue admits much and holds little.
  growth.add(1'000'000);
  EXPECT_EQ(growth.on_report(5000, 1050, start + seconds(2)), 50U);
}

}  // namespace
}  // namespace rubus::test
