#include "sim/scenario/lifetime_swarm.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/random.h"
#include "engine/base/text_number.h"

namespace rubus::sim {

namespace {

class LifetimeDrawer {
 public:
  LifetimeDrawer(std::uint64_t seed, std::uint32_t nodes);
  Scenario draw();

 private:
  ScenarioStep& add(StepKind kind, std::string subject = {});
  void wait(std::uint64_t ms) { at_us_ += static_cast<std::int64_t>(ms) * 1000; }
  void request(std::string name, std::string body = {});
  void store(std::string subject, std::string id = {}, std::int64_t bytes = 20);
  void pull(std::string consumer, std::uint64_t batch, std::int64_t expires_ms);
  void fault(FaultKind kind, std::vector<std::uint32_t> nodes, std::int64_t us);
  void restart(std::vector<std::uint32_t> nodes);
  void configure(const std::string& verb, const std::string& stream, const std::string& members);
  void add_consumer(const std::string& stream, const std::string& name, const std::string& members);

  void clock_episode();
  void stale_boot_episode();
  void id_episode();
  void interest_episode();
  void interest_step();
  void feature_episode();
  void async_episode();
  void rate_episode();
  void job_episode();
  void job_pulls(std::string_view policy);
  void sensor_episode();
  void upgrade_episode();

  Scenario scenario_;
  RandomStream random_;
  std::vector<std::uint32_t> all_;
  std::int64_t at_us_ = 0;
};

LifetimeDrawer::LifetimeDrawer(std::uint64_t seed, std::uint32_t nodes)
    : random_(seed, "lifetimes") {
  scenario_.seed = seed;
  scenario_.knobs.streams = scenario_.knobs.lifetimes = 1;
  scenario_.knobs.disk_us = static_cast<std::int64_t>(50 + random_.below(3000));
  scenario_.knobs.store_mb = 32;
  scenario_.knobs.index_cache = scenario_.seed % 3 == 0 ? 0 : 1;
  scenario_.knobs.memory_mb = 40;
  scenario_.nodes.resize(nodes);
  for (std::uint32_t node = 0; node < nodes; ++node) {
    for (const std::uint32_t other : all_) {
      scenario_.nodes[node].routes.push_back("node" + number_text(other));
    }
    all_.push_back(node);
  }
  scenario_.links.emplace_back().returns = true;
}

ScenarioStep& LifetimeDrawer::add(StepKind kind, std::string subject) {
  ScenarioStep& step = scenario_.steps.emplace_back();
  step.at_us = at_us_;
  step.kind = kind;
  step.subject = std::move(subject);
  wait(20);
  return step;
}

void LifetimeDrawer::request(std::string name, std::string body) {
  add(StepKind::api, std::move(name)).body = std::move(body);
}

void LifetimeDrawer::store(std::string subject, std::string id, std::int64_t bytes) {
  ScenarioStep& step = add(StepKind::store, std::move(subject));
  step.message_id = std::move(id);
  step.number = bytes;
}

void LifetimeDrawer::pull(std::string consumer, std::uint64_t batch, std::int64_t expires_ms) {
  ScenarioStep& step = add(StepKind::pull, std::move(consumer));
  step.number = static_cast<std::int64_t>(batch);
  step.expires_ms = expires_ms;
  step.ack = AckWish::plain;
}

void LifetimeDrawer::fault(FaultKind kind, std::vector<std::uint32_t> nodes, std::int64_t us) {
  add(StepKind::fault).fault = {kind, std::move(nodes), {}, us, 0};
}

void LifetimeDrawer::restart(std::vector<std::uint32_t> nodes) {
  fault(random_.below(2) == 0 ? FaultKind::crash : FaultKind::stop, std::move(nodes), 100'000);
  wait(5000);
}

void LifetimeDrawer::configure(const std::string& verb, const std::string& stream,
                               const std::string& members) {
  request("STREAM." + verb + "." + stream,
          R"({"name":")" + stream + R"(","subjects":[")" + stream +
              R"(.>"],"duplicate_window":1000000000,"num_replicas":)" +
              number_text(std::min<std::uint64_t>(3, all_.size())) + "," + members + "}");
}

void LifetimeDrawer::add_consumer(const std::string& stream, const std::string& name,
                                  const std::string& members) {
  request("CONSUMER.CREATE." + stream + "." + name,
          R"({"stream_name":")" + stream + R"(","config":{"durable_name":")" + name +
              R"(","ack_policy":"explicit","ack_wait":1000000000)" + members + "}}");
}

// A sensor reports from the boot until after the clocks have been set, and repeats each report.
void LifetimeDrawer::stale_boot_episode() {
  fault(FaultKind::stale_boot, all_, 100'000);
  wait(3000);
  for (int left = 24; left > 0; --left) {
    const std::string id = "boot" + number_text(std::uint64_t{scenario_.steps.size()});
    store("AGED.a", id);
    wait(320);
    store("AGED.a", id);
    request("STREAM.INFO.AGED");
  }
}

// Clocks are wrong for a few publishes, by seconds or by years, and are then corrected.
void LifetimeDrawer::clock_episode() {
  const std::int64_t sign = random_.below(4) == 0 ? -1 : 1;
  const std::int64_t error_us = sign * (std::int64_t{4'000'000} << random_.below(24));
  const std::vector<std::uint32_t> nodes =
      random_.below(3) > 0 ? all_ : std::vector{all_[random_.below(all_.size())]};
  for (const std::int64_t jump_us : {error_us, -error_us}) {
    fault(FaultKind::clock, nodes, jump_us);
    for (std::uint64_t left = random_.below(4); left > 0; --left) {
      store("AGED.a", "id" + number_text(random_.below(3)));
    }
  }
  if (scenario_.knobs.old_starts == 0 && random_.below(3) == 0) {
    store("IDS.large", {}, 1'000'000);  // fills a segment, which causes checkpoints
    wait(300);
    restart(all_);
  }
  const std::string id = "after" + number_text(std::uint64_t{scenario_.steps.size()});
  store("AGED.a", id);
  wait(4000);
  request("STREAM.INFO.AGED");
  wait(100);
  store("AGED.a", id);
}

// More ids than a small memory budget holds, and another one after the window.
void LifetimeDrawer::id_episode() {
  const auto long_id = [this] {
    return number_text(std::uint64_t{scenario_.steps.size()}) + std::string(60'000, 'i');
  };
  for (int count = 0; count < 120; ++count) {
    store("IDS.a", long_id());
    at_us_ -= 15'000;
  }
  wait(4000);
  store("IDS.a", long_id());
}

void LifetimeDrawer::interest_step() {
  const std::uint64_t consumer = random_.below(4);
  const std::string name = "C" + number_text(consumer);
  const std::uint64_t action = random_.below(20);
  if (action < 4) {
    const std::string filter = consumer == 0 ? "a" : consumer == 1 ? "b" : "*";
    add_consumer("KEPT", name,
                 R"(,"filter_subject":"KEPT.)" + filter +
                     (consumer % 2 == 1 ? R"(","mem_storage":true)" : "\""));
  } else if (action < 6) {
    request("CONSUMER.DELETE.KEPT." + name);
  } else if (action < 7) {
    configure("UPDATE", "KEPT",
              std::string(R"("max_msgs":8,"retention":)") +
                  (random_.below(2) == 0 ? R"("limits")" : R"("interest")"));
  } else if (action < 12) {
    pull("KEPT." + name, 1 + random_.below(4), 0);
  } else {
    store(random_.below(2) == 0 ? "KEPT.a" : "KEPT.b");
  }
}

// Consumers in memory and on disk come and go; a restart must not change what the stream holds.
void LifetimeDrawer::interest_episode() {
  for (std::uint64_t left = 10 + random_.below(50); left > 0; --left) {
    interest_step();
  }
  wait(500);
  request("STREAM.INFO.KEPT");
  wait(500);
  restart(all_);
  request("STREAM.INFO.KEPT");
}

// Counters and schedules, with a restart in the middle of their work (StreamFeatureCheck).
void LifetimeDrawer::feature_episode() {
  const auto store_with = [this](std::string subject, std::string headers) {
    store(std::move(subject), {}, 0);
    scenario_.steps.back().body = std::move(headers);
  };
  configure("CREATE", "COUNT",
            R"("allow_msg_counter":true,"subject_transform":{"src":"COUNT.*","dest":"total"},)"
            R"("republish":{"src":"total","dest":"copy"})");
  configure("CREATE", "TIMED", R"("allow_msg_schedules":true)");
  add(StepKind::subscribe, "copy").sid = "copy";
  wait(2000);
  const std::string schedule = "Nats-Schedule-Target:TIMED.out,Nats-Schedule:";
  store_with("TIMED.every", schedule + "@every~1s");
  for (std::uint64_t round = 0; round < 12; ++round) {
    store_with("COUNT.a", "Nats-Incr:1");
    if (random_.below(8) == 0) {
      store("IDS.large", {}, 1'000'000);  // causes checkpoints
    }
    store_with("TIMED." + number_text(round), schedule + "@at~2020-01-01T00:00:00Z");
    at_us_ -= static_cast<std::int64_t>(random_.below(20'000));
    if (random_.below(4) == 0) {
      restart({all_[random_.below(all_.size())]});
    }
  }
  request("STREAM.PURGE.TIMED", R"({"filter":"TIMED.every"})");
  wait(2000);
}

// With persist_mode async a crash may lose the latest messages, and a clean stop none.
void LifetimeDrawer::async_episode() {
  request("STREAM.CREATE.ASYNC",
          R"({"name":"ASYNC","subjects":["ASYNC.>"],"max_msgs":100,"persist_mode":"async"})");
  wait(2000);
  for (int round = 0; round < 3; ++round) {
    store("ASYNC.kept");
    const bool crashes = random_.below(2) == 0;
    if (crashes) {
      wait(500);
      store("ASYNC.risked");
    }
    at_us_ -= static_cast<std::int64_t>(17'000 + random_.below(3000));
    fault(crashes ? FaultKind::crash : FaultKind::stop, all_, 100'000);
    wait(5000);
  }
  store("ASYNC.kept");
}

// 30 messages at ten a second, with a step-down in between.
void LifetimeDrawer::rate_episode() {
  configure("CREATE", "PACED", R"("max_msg_size":1100)");
  add(StepKind::subscribe, "paced").sid = "paced";
  wait(2000);
  request("CONSUMER.CREATE.PACED.C", R"({"stream_name":"PACED","config":{"durable_name":"C",)"
                                     R"("deliver_subject":"paced","rate_limit_bps":80000}})");
  for (int count = 0; count < 30; ++count) {
    store("PACED.a", {}, 1000);
  }
  wait(random_.below(2000));
  request("STREAM.LEADER.STEPDOWN.PACED");
  wait(6000);
  request("CONSUMER.INFO.PACED.C");
}

// Two overlapping pull requests, which end before the next step.
void LifetimeDrawer::job_pulls(std::string_view policy) {
  constexpr AckWish acks[] = {AckWish::none, AckWish::plain, AckWish::refuse, AckWish::later,
                              AckWish::progress};
  for (int count = 0; count < 2; ++count) {
    pull("JOBS.C", 1 + random_.below(4), 600);
    ScenarioStep& step = scenario_.steps.back();
    step.ack = acks[random_.below(std::size(acks))];
    step.body = R"("group":"g")";
    if (policy == "overflow" || policy == "prioritized") {
      step.body.append(policy == "overflow" ? R"(,"min_pending":)" : R"(,"priority":)");
      step.body.append(number_text(random_.below(3)));
    }
  }
  wait(200);
  store("JOBS.a");
  wait(600);
}

// A consumer's work between clean restarts, step-downs, updates and resets (DeliveryCheck).
void LifetimeDrawer::job_episode() {
  constexpr std::string_view policies[] = {"", "", "overflow", "prioritized", "pinned_client"};
  const std::string policy(policies[random_.below(std::size(policies))]);
  std::string fixed = R"(,"max_deliver":)" + number_text(2 + random_.below(3));
  fixed.append(random_.below(3) == 0 ? R"(,"inactive_threshold":6000000000)" : "");
  fixed.append(policy.empty() ? ""
                              : R"(,"priority_groups":["g"],"priority_policy":")" + policy + "\"");
  const auto put_consumer = [&](const std::string& action) {
    request("CONSUMER.CREATE.JOBS.C",
            R"({"stream_name":"JOBS","action":")" + action +
                R"(","config":{"durable_name":"C","ack_policy":"explicit","ack_wait":)" +
                number_text((1 + random_.below(8)) * 1'000'000'000) + fixed + "}}");
  };
  configure("CREATE", "JOBS", R"("retention":"limits")");
  request("STREAM.CREATE.DEAD", R"({"name":"DEAD","max_msgs":1000,"subjects":)"
                                R"(["$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.JOBS.C"]})");
  wait(2000);
  put_consumer("create");
  for (int count = 0; count < 25; ++count) {
    wait(200);
    const std::uint64_t action = random_.below(20);
    if (action < 2) {
      fault(FaultKind::stop, {all_[random_.below(all_.size())]}, 100'000);
      wait(5000);
    } else if (action < 4 && all_.size() > 1) {
      request("STREAM.LEADER.STEPDOWN.JOBS");
      wait(2500);
    } else if (action < 6) {
      put_consumer("update");
    } else if (action < 7) {
      request("CONSUMER.RESET.JOBS.C", R"({"seq":)" + number_text(random_.below(5)) + "}");
    } else if (action < 9) {
      request("CONSUMER.UNPIN.JOBS.C", R"({"group":"g"})");
      wait(random_.below(8000));
    } else {
      job_pulls(policy);
    }
    request("CONSUMER.INFO.JOBS.C");
  }
  request("STREAM.INFO.DEAD");
  request("CONSUMER.DELETE.JOBS.C");
}

// About ten messages a second that expire, and a consumer that acknowledges without confirmation.
void LifetimeDrawer::sensor_episode() {
  wait(3000);
  pull("SENSOR.C", 100, 10'000);
  const std::uint64_t gap_ms = 80 + random_.below(30);
  for (int count = 0; count < 70; ++count) {
    store("SENSOR.a");
    wait(gap_ms);
  }
}

// Each node starts as the old release, then as the new one, then perhaps once more as the old one.
void LifetimeDrawer::upgrade_episode() {
  const bool rolls_back = random_.below(2) == 0;
  scenario_.knobs.old_starts = rolls_back ? 0b101 : 0b1;
  for (const std::uint32_t node : all_) {
    if (node > 0 && random_.below(2) == 0) {
      fault(FaultKind::partition, {all_.back()}, 4'000'000);  // an old member is out of reach
      wait(8000);
    }
    request("STREAM.LEADER.STEPDOWN.AGED");
    wait(1000);
    clock_episode();
    restart({node});
  }
  wait(6000);
  if (rolls_back) {
    restart(all_);
    wait(7000);
    restart(all_);
  }
}

Scenario LifetimeDrawer::draw() {
  add(StepKind::open);
  wait(2000);
  configure("CREATE", "AGED", R"("max_age":1000000000)");
  configure("CREATE", "IDS", R"("max_msgs":1)");
  configure("CREATE", "KEPT", R"("max_msgs":8,"retention":"interest")");
  configure("CREATE", "SENSOR", R"("max_age":1050000000)");
  add_consumer("SENSOR", "C", "");
  wait(2000);
  if (all_.size() > 1 && random_.below(2) == 0) {
    upgrade_episode();
  }
  for (std::uint64_t left = 1 + random_.below(3); left > 0; --left) {
    const std::uint64_t kind = random_.below(10);
    if (kind < 4) {
      interest_episode();
    } else if (kind < 6 && scenario_.knobs.old_starts == 0) {
      stale_boot_episode();
    } else if (kind < 8) {
      clock_episode();
    } else if (kind < 9) {
      sensor_episode();
    } else {
      id_episode();
    }
  }
  if (random_.below(2) == 0) {
    job_episode();
  } else if (random_.below(2) == 0) {
    feature_episode();
  } else {
    async_episode();
    rate_episode();
  }
  return std::move(scenario_);
}

}  // namespace

Scenario lifetime_scenario(std::uint64_t seed, std::uint32_t nodes) {
  return LifetimeDrawer(seed, nodes).draw();
}

}  // namespace rubus::sim
