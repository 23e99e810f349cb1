#include "tests/sim/space_world.h"

#include <algorithm>
#include <cstdio>
#include <cstring>
#include <stdexcept>

#include "engine/base/checksum.h"
#include "engine/base/text_number.h"

namespace rubus::sim {

namespace {

constexpr Duration answer_time = seconds(3);
constexpr std::uint64_t insufficient_resources = 10023;
constexpr std::string_view subscription_sid = "sub:";  // followed by the subject

Scenario scenario_for(const SpaceSetup& setup) {
  Scenario scenario;
  scenario.seed = setup.seed;
  scenario.knobs.streams = 1;
  scenario.knobs.memory_mb = setup.memory_mb;
  scenario.knobs.store_mb = static_cast<std::int64_t>(setup.store_bytes >> 20U);
  scenario.knobs.append_only = setup.append_only ? 1 : 0;
  scenario.knobs.zones = setup.zones;
  scenario.nodes.resize(setup.nodes);
  for (ScenarioNode& node : scenario.nodes) {
    for (std::uint32_t peer = 0; setup.nodes > 1 && peer < setup.nodes; ++peer) {
      node.routes.push_back("node" + std::to_string(peer));
    }
  }
  scenario.links.emplace_back().returns = true;
  if (setup.has_operator) {
    scenario.links.emplace_back().returns = true;
    scenario.users.resize(2);
    scenario.no_auth_user = scenario.users[0].name = scenario.users[0].password = "app";
    scenario.users[1].name = scenario.users[1].password = "operator";
    scenario.users[1].account = "$SYS";
  }
  if (setup.has_tenant) {
    scenario.links.emplace_back().returns = true;
    scenario.users[0].account = "APP";  // beside other accounts, the global one has no JetStream
    ScenarioUser& tenant = scenario.users.emplace_back();
    tenant.name = tenant.password = "tenant";
    tenant.account = "TENANT";
  }
  return scenario;
}

RunOptions without_digests() {
  RunOptions options;
  options.habits.digest_interval = 0;
  options.has_trace = false;
  return options;
}

std::string incompressible(std::size_t bytes, RandomStream& random) {
  std::string text(bytes, '\0');
  for (std::size_t at = 0; at < bytes; at += sizeof(std::uint64_t)) {
    const std::uint64_t word = random.next();
    std::memcpy(text.data() + at, &word, std::min(sizeof word, bytes - at));
  }
  return text;
}

std::uint64_t number_after(std::string_view text, const std::string& prefix) {
  const std::size_t at = text.find(prefix);
  text.remove_prefix(at == std::string_view::npos ? text.size() : at + prefix.size());
  return parse_unsigned(text.substr(0, text.find_first_not_of("0123456789"))).value_or(0);
}

}  // namespace

void require(bool is_true, const std::string& otherwise) {
  if (!is_true) {
    throw std::logic_error(otherwise);
  }
}

std::uint64_t json_number(std::string_view text, const std::string& key) {
  return number_after(text, '"' + key + "\":");
}

bool mentions(std::string_view text, std::string_view part) {
  return text.find(part) != std::string_view::npos;
}

std::int64_t draw(SpaceWorld& world, std::uint64_t end) {
  return static_cast<std::int64_t>(world.random().below(end));
}

void store_messages(SpaceWorld& world, const std::string& subject, std::size_t count) {
  world.eventually(seconds(60), "publishes are not acknowledged", [&] {
    count -= world.publish(std::vector<Publish>(count, {subject, 500})).stored;
    return count == 0;
  });
}

SpaceWorld::SpaceWorld(const SpaceSetup& setup)
    : setup_(setup),
      stage_(scenario_for(setup), without_digests()),
      errands_(stage_, nodes_),
      faults_(stage_, nodes_, errands_),
      clients_(stage_, nodes_),
      random_(setup.seed, "space workload") {
  stage_.network.on_arrival = [this](Wire& wire, std::size_t end) {
    const WireEnd& at = wire.ends[end];
    at.is_node ? nodes_[at.who].on_arrival(wire, end) : clients_.on_arrival(wire);
  };
  stage_.network.on_space = [this](Wire& wire, std::size_t end) {
    const WireEnd& at = wire.ends[end];
    at.is_node ? nodes_[at.who].on_space(wire, end) : clients_.on_space(wire);
  };
  stage_.network.on_reset = [this](Wire& wire, std::size_t end) {
    WireEnd& at = wire.ends[end];
    at.has_socket = false;
    at.is_node ? nodes_[at.who].on_reset(wire, end) : clients_.on_reset(wire);
  };
  clients_.on_message = [this](std::uint32_t /*client*/, const Frame& frame) {
    if (frame.sid.starts_with(subscription_sid)) {
      received_.push_back(frame);
      return;
    }
    // A consumer delivers under the subject of the message.
    answers_.try_emplace(frame.reply.empty() ? frame.subject : "in." + number_text(requests_),
                         frame);
  };
  for (std::uint32_t number = 0; number < setup.nodes; ++number) {
    Node& node = nodes_.emplace_back(stage_, number);
    node.on_step = [this, &node](std::uint32_t shard, const ShardStep& step) {
      errands_.run(node, shard, step.output);
      for (const auto& line : step.output.logs) {
        if (setup_.prints_logs) {
          std::printf("%lld ms node%u: %s\n",
                      static_cast<long long>((stage_.now - stage_.began).nanoseconds / 1'000'000),
                      node.number(), line.text.c_str());
        }
      }
    };
    node.on_gone = [this, number] { clients_.on_node_gone(number); };
    node.disk(0).set_room(volume_bytes());
    node.start_later(0);
  }
  ScenarioStep open;
  open.kind = StepKind::open;
  open.connect.no_responders = true;
  clients_.play(open);
  clients_.keep_listening(0, "in.*");
  for (open.client = 1; open.client < clients_.size(); ++open.client) {
    open.connect.user = open.connect.password = stage_.scenario.users[open.client].name;
    clients_.play(open);
    clients_.keep_listening(open.client, "in.*");
  }
}

std::uint64_t SpaceWorld::most_used_bytes() {
  std::uint64_t most = 0;
  for (Node& node : nodes_) {
    std::uint64_t used = 0;
    for (const DiskFile file : node.disk(0).files()) {
      used += node.disk(0).size_of(file);
    }
    most = std::max(most, used);
  }
  return most;
}

bool SpaceWorld::run_until(Duration limit, const std::function<bool()>& is_done) {
  const Instant end = stage_.now + limit;
  while (!is_done()) {
    if (stage_.agenda.empty() || stage_.agenda.next() > end) {
      stage_.now = end;
      return false;
    }
    stage_.now = std::max(stage_.now, stage_.agenda.next());
    stage_.agenda.take()();
    if (stage_.has_failed()) {
      throw std::logic_error(stage_.result.violations.front());
    }
  }
  return true;
}

void SpaceWorld::wait(Duration time) {
  run_until(time, [] { return false; });
}

void SpaceWorld::eventually(Duration limit, const std::string& what,
                            const std::function<bool()>& attempt) {
  const Instant end = stage_.now + limit;
  while (!attempt()) {
    require(stage_.now < end, what);
    wait(milliseconds(250));
  }
}

void SpaceWorld::restart_all() {
  for (Node& node : nodes_) {
    node.end(false);
    node.start_later(static_cast<std::int64_t>(random_.below(200'000)));
  }
  wait(seconds(3));
}

std::string SpaceWorld::ask(const std::string& subject, const std::string& body,
                            std::uint32_t client) {
  std::string inbox = "in." + number_text(++requests_);
  clients_.publish(client, {subject, inbox, {}, body});
  return inbox;
}

Frame SpaceWorld::request(const std::string& subject, const std::string& body,
                          std::uint32_t client) {
  answers_.clear();
  const std::string inbox = ask(subject, body, client);
  run_until(answer_time, [&] { return answers_.contains(inbox); });
  return answers_[inbox];
}

void SpaceWorld::subscribe(const std::string& subject) {
  ScenarioStep step;
  step.kind = StepKind::subscribe;
  step.subject = subject;
  step.sid = std::string(subscription_sid) + subject;
  clients_.play(step);
}

std::string SpaceWorld::api(const std::string& name, const std::string& body,
                            std::uint32_t client) {
  std::string answer;
  eventually(seconds(15), name + " does not succeed", [&] {
    answer = request("$JS.API." + name, body, client).payload();
    return !answer.empty() && json_number(answer, "err_code") == 0;
  });
  return answer;
}

void SpaceWorld::create_stream(const std::string& name, const std::string& settings) {
  api("STREAM.CREATE." + name, R"({"name":")" + name + R"(","subjects":[")" + name +
                                   R"(.>"],"allow_direct":true,"num_replicas":)" +
                                   std::to_string(std::min(setup_.nodes, 3U)) + settings + "}");
  wait(milliseconds(100));
}

std::uint32_t SpaceWorld::leader_of(const std::string& stream) {
  return static_cast<std::uint32_t>(
      number_after(api("STREAM.INFO." + stream), R"("leader":"node)"));
}

PublishCounts SpaceWorld::publish(const std::vector<Publish>& batch, Duration spacing) {
  answers_.clear();
  std::vector<std::pair<std::string, std::uint64_t>> sent;  // inbox and hash
  for (const Publish& each : batch) {
    const std::string payload = incompressible(each.bytes, random_);
    sent.emplace_back(ask(each.subject, payload), hash_of(payload));
    wait(spacing);
  }
  run_until(answer_time, [&] { return answers_.size() >= batch.size(); });
  PublishCounts counts;
  for (std::size_t at = 0; at < batch.size(); ++at) {
    const std::string_view answer = answers_[sent[at].first].payload();
    if (const std::uint64_t sequence = json_number(answer, "seq"); sequence != 0) {
      acked_[batch[at].subject.substr(0, 1)][sequence] = sent[at].second;
      ++counts.stored;
    } else {
      counts.refused += json_number(answer, "err_code") == insufficient_resources ? 1 : 0;
      counts.failure = answer.empty() ? "no answer" : answer;
    }
  }
  return counts;
}

void SpaceWorld::verify(const std::string& stream, std::uint64_t first) {
  constexpr std::size_t sample = 200;
  api("STREAM.INFO." + stream);
  const auto& acked = acked_[stream];
  for (auto at = acked.lower_bound(first); at != acked.end(); ++at) {
    if (random_.below(acked.size()) < sample) {
      const std::string sequence = number_text(at->first);
      Frame answer;
      eventually(seconds(5), "a stream cannot be read", [&] {
        answer = request("$JS.API.DIRECT.GET." + stream, "{\"seq\":" + sequence + "}");
        return !answer.subject.empty() && answer.raw.find("NATS/1.0 503") == std::string::npos;
      });
      require(hash_of(answer.payload()) == at->second,
              "an acknowledged message is lost: " + sequence);
    }
  }
}

}  // namespace rubus::sim
