// Pages that are written in slices: where a slice ends changes nothing, and what happens between
// two slices leaves valid JSON with consistent counts.
#include <gtest/gtest.h>

#include <sstream>
#include <string>
#include <utility>

#include "engine/base/json_reader.h"
#include "tests/engine/has.h"
#include "tests/engine/jetstream/restartable_stage.h"

namespace rubus::test {
namespace {

class CrowdedStage : public StreamsStage {
 public:
  static constexpr int clients = 30;

  explicit CrowdedStage(std::uint32_t work) : StreamsStage(options_with(work)) {
    for (int at = 0; at < clients; ++at) {
      const int device = shard.connect();
      for (int sid = 0; sid < 10 + at % 3; ++sid) {
        const std::string number = std::to_string(sid);
        shard.send(device, ("SUB d." + number).append(" ").append(number).append("\r\n"));
      }
      if (at % 5 == 0) {
        add_stream("S" + std::to_string(at));
        shard.advance(milliseconds(1));
        add_consumer("S" + std::to_string(at), "C");
        shard.advance(milliseconds(1));
      }
    }
    shard.hang_up(client + 4);
  }

  // Calls `between` with the number of each further step.
  template <class Between>
  std::string page(std::string_view path, std::string_view query, const Between& between) {
    auto question = std::make_shared<MonitorQuestion>();
    question->path = path;
    question->query = query;
    shard.replies().clear();
    shard.step({MonitorAsked{{1}, question}});
    for (steps = 1; shard.replies().empty(); ++steps) {
      between(steps);
      shard.step({});
    }
    return shard.replies().front().body;
  }
  std::string page(std::string_view path, std::string_view query) {
    return page(path, query, [](std::size_t /*step*/) {});
  }

  std::size_t steps = 0;  // of the last page

 private:
  static Options options_with(std::uint32_t work) {
    Options options = default_options();
    options.work_per_step = work;
    return options;
  }
};

std::string without_lines_that_count_steps(const std::string& text) {
  std::istringstream lines(text);
  std::string kept;
  for (std::string line; std::getline(lines, line);) {
    const bool differs = has(line, "rubus_shard_") || has(line, "memory_used_bytes") ||
                         has(line, "\"created\"") || has(line, "\"ts\"");
    kept += differs ? "" : line + "\n";
  }
  return kept;
}

bool is_json(std::string_view text) {
  JsonReader reader(text);
  return reader.skip_value() && reader.at_end();
}

std::size_t number_behind(const std::string& text, const std::string& key) {
  return std::stoul(text.substr(text.find("\"" + key + "\": ") + key.size() + 4));
}

TEST(SlicedPages, are_the_same_with_any_allowance_and_a_step_writes_little) {
  CrowdedStage whole(10'000'000);
  CrowdedStage sliced(50);
  for (const std::string_view url :
       {"/connz?", "/connz?subs=detail&state=any&auth=1", "/connz?sort=subs&offset=3&limit=9",
        "/connz?acc=$G&filter_subject=d.11", "/subsz?subs=1&offset=15&limit=200",
        "/subsz?subs=1&test=d.10", "/jsz?consumers=1&config=1", "/healthz?details=1",
        "/metrics?connz_detailed=1"}) {
    const std::string_view path = url.substr(0, url.find('?'));
    const std::string_view query = url.substr(path.size() + 1);
    const std::string expected = whole.page(path, query);
    const std::string actual = sliced.page(path, query);
    EXPECT_EQ(without_lines_that_count_steps(actual), without_lines_that_count_steps(expected));
    EXPECT_TRUE(path == "/metrics" || is_json(actual)) << actual;
    EXPECT_EQ(whole.steps, 1U) << url;
    // Inputs and jobs have an allowance each, and overrun it by at most one entry.
    EXPECT_GT(sliced.steps, 2 + actual.size() / (path == "/metrics" ? 8192 : 2048)) << url;
  }
}

TEST(SlicedPages, count_what_they_list_while_clients_unsubscribe_and_leave) {
  for (const std::string_view path : {"/connz", "/subsz"}) {
    CrowdedStage stage(50);
    const std::string text = stage.page(path, "subs=1", [&stage](std::size_t step) {
      const int device = stage.client + CrowdedStage::clients - static_cast<int>(step / 11);
      if (device > stage.client + 10 && step % 22 == 10) {
        stage.shard.hang_up(device);
      }
      stage.shard.send_only(stage.client + 1 + static_cast<int>(step % 3),
                            "UNSUB " + std::to_string(step / 4 % 9) + "\r\n");
    });
    ASSERT_TRUE(is_json(text)) << text;
    EXPECT_EQ(number_behind(text, "total"), count_of(text, "\"cid\""));
    if (path == "/connz") {
      EXPECT_EQ(number_behind(text, "num_connections"), count_of(text, "\"cid\""));
      EXPECT_LT(count_of(text, "\"cid\""), std::size_t{CrowdedStage::clients});
    }
  }
}

TEST(SlicedPages, a_list_goes_on_after_its_next_subscription_has_ended) {
  CrowdedStage stage(50);
  for (int sid = 1000; sid < 1200; ++sid) {
    stage.send("SUB many." + std::to_string(sid) + " " + std::to_string(sid) + "\r\n");
  }
  const std::string text = stage.page("/connz", "subs=1&cid=1", [&stage](std::size_t step) {
    // In two parts, because a step takes at most 128.
    std::string unsubscribes;
    for (int sid = 1000; step == 15 && sid < 1199; ++sid) {
      unsubscribes += "UNSUB " + std::to_string(sid) + "\r\n";
      if (sid == 1100 || sid == 1198) {
        stage.send(std::exchange(unsubscribes, {}));
      }
    }
  });
  EXPECT_TRUE(has(text, "many.1000") && !has(text, "many.1198") && has(text, "many.1199")) << text;
  EXPECT_EQ(number_behind(text, "subscriptions"), 1 + count_of(text, "\"many."));
}

}  // namespace
}  // namespace rubus::test
