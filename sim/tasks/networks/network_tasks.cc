// Generated networks of accounts, hubs and leaf clusters (network_plan.h). Each subscriber, queue
// group and stream must get each message as often as the model says, also across reloads and
// step-downs. Requests stay in their domain, and consumers serve only their workers, at their pace.
#include <algorithm>
#include <deque>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "engine/base/text_number.h"
#include "engine/routing/audience.h"
#include "sim/tasks/networks/network_plan.h"
#include "sim/tasks/task.h"
#include "sim/world/load_connection.h"

namespace rubus::sim {
namespace {

// A connection to a random node of a site, with one subscription.
class SiteClient {
 public:
  SiteClient(TaskWorld& world, const NetworkPlan::Site& site, const std::string& account,
             const std::string& subject)
      : world_(world),
        subject_(subject.empty() ? "_INBOX." + number_text(world.random().next()) : subject),
        connection_(world.stage(),
                    world.nodes()[site.first_node + world.random().below(site.nodes)],
                    account + " on " + subject_, subject_, account) {}
  ~SiteClient() { connection_.close(); }
  SiteClient(const SiteClient&) = delete;
  SiteClient& operator=(const SiteClient&) = delete;

  const std::string& subject() const { return subject_; }
  void publish(const std::string& subject, const std::string& payload, bool has_reply = false) {
    connection_.publish(subject, has_reply ? subject_ : "", payload);
    connection_.flush();
  }
  std::vector<Frame> take() {
    std::vector<Frame> frames;
    connection_.read([&frames](const Frame& frame) { frames.push_back(frame); });
    return frames;
  }
  // Repeats the request until it succeeds.
  std::string api(const std::string& name, const std::string& body = {}) {
    std::string answer;
    world_.eventually(seconds(15), name + " does not succeed", [&] {
      take();
      publish("$JS.API." + name, body, true);
      answer.clear();
      for (int poll = 0; poll < 200 && answer.empty(); ++poll) {
        world_.wait(milliseconds(5));
        for (const Frame& frame : take()) {
          answer = frame.payload();
        }
      }
      return !answer.empty() && number_in(answer, "err_code") == 0;
    });
    return answer;
  }
  void create_stream(const std::string& subjects, std::uint32_t replicas) {
    api("STREAM.CREATE.S", R"({"name":"S","allow_direct":true,"subjects":[")" + subjects +
                               R"("],"num_replicas":)" + number_text(replicas) + "}");
  }
  void create_consumer(const std::string& name, const std::string& settings) {
    api("CONSUMER.CREATE.S." + name, R"({"stream_name":"S","config":{"name":")" + name +
                                         R"(","ack_policy":"none",)" + settings + "}}");
  }

 private:
  TaskWorld& world_;
  const std::string subject_;
  LoadConnection connection_;
};

// A subscriber, a queue group, an observer or a stream.
struct NetworkReceiver {
  std::string kind;
  NetworkPlan::Spot spot;
  std::deque<SiteClient> clients;
  std::uint64_t read = 0;  // of a stream

  std::map<std::string, std::size_t> take_payloads() {
    std::map<std::string, std::size_t> counts;
    if (kind == "stream") {
      const std::uint64_t last = number_in(clients.front().api("STREAM.INFO.S"), "last_seq");
      require(last < read + 500, "a message circles through " + NetworkPlan::describe(spot));
      while (read < last) {
        ++counts[clients.front().api("DIRECT.GET.S", "{\"seq\":" + number_text(++read) + "}")];
      }
    }
    for (SiteClient& client : clients) {
      for (const Frame& frame : client.take()) {
        ++counts[std::string(frame.payload())];
      }
    }
    return counts;
  }
};

class NetworkCheck {
 public:
  explicit NetworkCheck(TaskWorld& world) : world_(world), plan_(world.stage().scenario.seed) {
    for (std::size_t site = 0; site < plan_.sites().size(); ++site) {
      for (std::size_t account = 0; account < NetworkPlan::accounts; ++account) {
        add_receivers(site, account);
      }
    }
  }

  void play_round(std::size_t round) {
    for (Node& node : world_.nodes()) {
      for (std::uint32_t shard = 0; shard < node.shards(); ++shard) {
        auto options = std::make_shared<Options>(node.options(shard));
        plan_.set_rules(node.number(), round, *options);
        node.tell(shard, OptionsChanged{options});
      }
    }
    world_.wait(seconds(2));
    const std::vector<NetworkPlan::Spot> published = publish_everywhere();
    for (NetworkReceiver& receiver : receivers_) {
      std::map<std::string, std::size_t> counts = receiver.take_payloads();
      for (const NetworkPlan::Spot from : published) {
        const NetworkPlan::Arrivals expected = plan_.predict(round, from)[receiver.spot];
        const std::size_t count = counts[NetworkPlan::describe(from)];
        require(count <= expected.most && (count > 0 || !expected.is_certain),
                "the " + receiver.kind + " at " + NetworkPlan::describe(receiver.spot) + " got " +
                    number_text(count) + " copies from " + NetworkPlan::describe(from) +
                    ", of at most " + number_text(expected.most) + ":" + plan_.describe(round));
      }
    }
  }

  void ask_own_domains() {
    for (const NetworkPlan::Site& site : plan_.sites()) {
      for (const std::string_view account : {std::string_view("A0"), NetworkPlan::guest_account}) {
        SiteClient client(world_, site, std::string(account), {});
        world_.wait(milliseconds(500));
        client.publish("$JS." + site.domain + ".API.STREAM.NAMES", {}, true);
        world_.wait(seconds(1));
        const std::vector<Frame> answers = client.take();
        require(answers.size() == 1 && mentions(answers.front().payload(), R"("total")") &&
                    !mentions(answers.front().payload(), "err_code"),
                "a request of " + std::string(account) + " to its own domain got " +
                    number_text(answers.size()) + " answers, or a wrong one");
      }
    }
  }

 private:
  void add_receivers(std::size_t at, std::size_t account) {
    const NetworkPlan::Site& site = plan_.sites()[at];
    const std::string name = NetworkPlan::account_name(account);
    for (const std::string kind : {"subscriber", "subscriber", "group", "observer", "stream"}) {
      if (one_in(world_, kind == "stream" && at == 0 ? 8 : 3)) {
        continue;
      }
      NetworkReceiver& receiver = receivers_.emplace_back();
      receiver.kind = kind;
      receiver.spot = {at, account,
                       world_.random().below(2) * world_.random().below(NetworkPlan::topics)};
      std::string subject =
          NetworkPlan::topic_name(receiver.spot.topic) + (one_in(world_, 2) ? ".x" : ".>");
      if (kind == "stream") {
        receiver.clients.emplace_back(world_, site, name, "").create_stream(subject, site.nodes);
        continue;
      }
      if (kind != "subscriber") {
        subject.append(" ").append(kind == "group" ? "group" : observer_queue_prefix);
        append_number(subject, std::uint64_t{receivers_.size()});
      }
      for (int members = kind == "group" ? 3 : 1; members > 0; --members) {
        receiver.clients.emplace_back(world_, site, name, subject);
      }
    }
  }

  // Meanwhile some streams of the hub change leaders. A leaf cluster cannot hold what its hub
  // sends.
  std::vector<NetworkPlan::Spot> publish_everywhere() {
    std::vector<NetworkPlan::Spot> published;
    std::deque<SiteClient> publishers;
    for (std::size_t at = 0;
         at < plan_.sites().size() * NetworkPlan::accounts * NetworkPlan::topics; ++at) {
      const std::size_t space = at / NetworkPlan::topics;
      const NetworkPlan::Spot spot = published.emplace_back(NetworkPlan::Spot{
          space / NetworkPlan::accounts, space % NetworkPlan::accounts, at % NetworkPlan::topics});
      publishers.emplace_back(world_, plan_.sites()[spot.site],
                              NetworkPlan::account_name(spot.account), "");
    }
    world_.wait(milliseconds(100));
    for (NetworkReceiver& receiver : receivers_) {
      if (receiver.kind == "stream" && receiver.spot.site == 0 && plan_.sites().front().nodes > 1 &&
          !one_in(world_, 3)) {
        receiver.clients.front().publish("$JS.API.STREAM.LEADER.STEPDOWN.S", {}, true);
      }
    }
    for (std::size_t at = 0; at < published.size(); ++at) {
      publishers[at].publish(NetworkPlan::topic_name(published[at].topic) + ".x",
                             NetworkPlan::describe(published[at]));
      world_.wait(microseconds(draw(world_, 1000)));
    }
    world_.wait(seconds(2));
    return published;
  }

  TaskWorld& world_;
  const NetworkPlan plan_;
  std::deque<NetworkReceiver> receivers_;
};

void count_copies(TaskWorld& world) {
  NetworkCheck check(world);
  for (std::size_t round = 0; round < NetworkPlan::rounds; ++round) {
    check.play_round(round);
  }
  check.ask_own_domains();
}

constexpr std::size_t network_batch = 60;
constexpr std::size_t network_message_bytes = 50'000;

// `site` is the hub, or a site that is linked to it.
void read_slowly(TaskWorld& world, const NetworkPlan::Site& site) {
  SiteClient worker(world, site, "guest", {});
  world.wait(milliseconds(500));
  worker.publish("$JS.hub.API.CONSUMER.MSG.NEXT.S.SLOW",
                 R"({"batch":)" + number_text(network_batch) + "}", true);
  std::size_t received = 0;
  world.wait(seconds(2));
  world.eventually(seconds(60), "a slow worker does not get its batch", [&] {
    received += worker.take().size();
    return received == network_batch;
  });
}

void serve_only_workers(TaskWorld& world) {
  const NetworkPlan plan(world.stage().scenario.seed);
  const NetworkPlan::Site& hub = plan.sites().front();
  const NetworkPlan::Site& site = plan.sites()[draw(world, 2) == 0 ? 0 : 1];
  SiteClient owner(world, hub, "guest", {});
  owner.create_stream("jobs", hub.nodes);
  owner.create_consumer("SLOW", R"("inactive_threshold":600000000000)");
  for (std::size_t count = 0; count < network_batch; ++count) {
    owner.publish("jobs", std::string(network_message_bytes, 'x'));
    for (int poll = 0; poll < 10; ++poll) {
      world.wait(milliseconds(5));
      owner.take();
    }
  }
  read_slowly(world, site);

  owner.create_consumer("PUSH", R"("deliver_policy":"new","deliver_subject":"out.push",)"
                                R"("inactive_threshold":600000000000)");
  owner.create_consumer("PULL", R"("deliver_policy":"new","inactive_threshold":4000000000)");
  SiteClient watcher(world, site, "guest", "out.>");
  SiteClient observer(world, site, "guest", "out.* " + std::string(observer_queue_prefix) + "1");
  {
    SiteClient worker(world, site, "guest", "out.pull");
    world.wait(milliseconds(500));
    worker.publish("$JS.hub.API.CONSUMER.MSG.NEXT.S.PULL", R"({"batch":5})", true);
    world.wait(milliseconds(500));
  }
  world.wait(milliseconds(500));
  owner.publish("jobs", "late");
  world.wait(seconds(2));
  require(watcher.take().empty(), "a wildcard subscriber took a worker's message");
  SiteClient puller(world, site, "guest", "out.pull");
  SiteClient pushed(world, site, "guest", "out.push");
  world.wait(seconds(1));
  require(puller.take().size() == 1, "a worker lost its pull request while it reconnected");
  require(pushed.take().size() == 1, "a push consumer did not keep its message for its worker");
  require(observer.take().empty(), "an observer saw a delivery");
}

// One client pulls the backlog of many consumers, and reads in bursts.
void share_one_connection(TaskWorld& world) {
  constexpr std::size_t messages = 50;
  world.create_stream("S");
  for (std::size_t count = 0; count < messages; ++count) {
    require(world.publish({{"S.a", 30'000}}).stored == 1, "a message is not stored");
  }
  LoadConnection worker(world.stage(), world.nodes()[world.random().below(3)], "worker", "unused");
  const std::size_t consumers = 8 + world.random().below(8);
  for (std::size_t number = 0; number < consumers; ++number) {
    const std::string name = "C" + number_text(number);
    world.api("CONSUMER.CREATE.S." + name, R"({"stream_name":"S","config":{"durable_name":")" +
                                               name + R"(","ack_policy":"none"}})");
    worker.subscribe("inbox." + name, {});
    worker.publish("$JS.API.CONSUMER.MSG.NEXT.S." + name, "inbox." + name, number_text(messages));
  }
  worker.flush();
  world.wait(milliseconds(draw(world, 3000)));
  std::size_t received = 0;
  for (const Instant end = world.now() + seconds(120); received < consumers * messages;) {
    require(world.now() < end, "a worker gets only " + number_text(received) + " messages");
    worker.read([&received](const Frame& /*frame*/) { ++received; });
    world.wait(milliseconds(1 + draw(world, 20)));
  }
  worker.close();
}

// The first leaf site maps t.old to t.new. Its receivers, and a group that it shares with the hub,
// get each message once, also from a push consumer of the hub.
void serve_mapped_groups(TaskWorld& world) {
  const NetworkPlan plan(world.stage().scenario.seed);
  std::map<std::string, std::deque<SiteClient>> receivers;
  for (const std::string subject : {"t.* shared", "t.* local", "t.new renamed", "t.*"}) {
    for (std::size_t count = subject == "t.*" ? 1 : 1 + world.random().below(3); count > 0;
         --count) {
      receivers[subject].emplace_back(world, plan.sites()[1], "guest", subject);
    }
  }
  receivers["t.* shared"].emplace_back(world, plan.sites()[0], "guest", "t.* shared");
  constexpr std::size_t messages = 20;
  const auto publish_and_count = [&](SiteClient& publisher, const std::string& published) {
    world.wait(seconds(2));
    for (std::size_t count = 0; count < messages; ++count) {
      publisher.publish(published, number_text(count));
    }
    world.wait(seconds(1));
    for (auto& [subject, members] : receivers) {
      std::size_t copies = 0;
      for (SiteClient& member : members) {
        for (const Frame& frame : member.take()) {
          require(subject != "t.*" || frame.payload() == number_text(copies),
                  "a subscriber behind a mapping gets messages out of order");
          ++copies;
        }
      }
      require(copies == messages, "'" + subject + "' got " + number_text(copies) + " copies of " +
                                      number_text(messages) + " messages");
    }
  };
  for (const NetworkPlan::Site& site : plan.sites()) {
    SiteClient publisher(world, site, "guest", {});
    publish_and_count(publisher, "t.old");
  }
  SiteClient owner(world, plan.sites().front(), "guest", {});
  owner.create_stream("jobs", plan.sites().front().nodes);
  owner.create_consumer("PUSH", R"("deliver_subject":"t.old")");
  publish_and_count(owner, "jobs");
}

// Every leaf site imports A0 into A1. A subscriber of the hub gets a copy from each site, and a
// group of the hub gets one from all of them.
void return_to_a_group(TaskWorld& world) {
  const NetworkPlan plan(world.stage().scenario.seed);
  const NetworkPlan::Site& hub = plan.sites().front();
  SiteClient worker(world, hub, "A1", "t0.x crew");
  SiteClient reader(world, hub, "A1", one_in(world, 4) ? "t0.other" : "t0.>");
  constexpr std::size_t messages = 20;
  for (const NetworkPlan::Site& site : plan.sites()) {
    SiteClient publisher(world, site, "A0", {});
    world.wait(seconds(2));
    for (std::size_t count = 0; count < messages; ++count) {
      publisher.publish("t0.x", {});
    }
    world.wait(seconds(1));
    const std::size_t jobs = worker.take().size();
    require(jobs == messages, "a group of the hub got " + number_text(jobs) + " copies");
    const std::size_t copies = reader.take().size();
    require(copies == (reader.subject() == "t0.>" ? messages * (plan.sites().size() - 1) : 0),
            "a subscriber of the hub got " + number_text(copies) + " copies");
  }
}

// The hub imports A2 into A0 and A1, whose leaf connections may end at different servers. Each leaf
// site has a mapping in A0, and returns the messages of A1.
void return_beside_another_import(TaskWorld& world) {
  const NetworkPlan plan(world.stage().scenario.seed);
  const NetworkPlan::Site& hub = plan.sites().front();
  SiteClient worker(world, hub, "A0", "t1.x crew");
  SiteClient reader(world, hub, "A0", "t1.>");
  constexpr std::size_t messages = 20;
  for (std::uint32_t node = 0; node < hub.nodes; ++node) {
    SiteClient publisher(world, {node, 1, {}}, "A2", {});
    world.wait(seconds(2));
    for (std::size_t count = 0; count < messages; ++count) {
      publisher.publish("t0.x", {});
    }
    world.wait(seconds(1));
    const std::size_t jobs = worker.take().size();
    require(jobs == messages, "a group of the hub got " + number_text(jobs) + " copies");
    const std::size_t copies = reader.take().size();
    require(copies == messages * (plan.sites().size() - 1),
            "a subscriber of the hub got " + number_text(copies) + " copies");
  }
}

// A server of the first leaf site stops without closing its connections.
void map_beside_a_silent_server(TaskWorld& world) {
  const NetworkPlan plan(world.stage().scenario.seed);
  const NetworkPlan::Site& site = plan.sites()[1];
  if (site.nodes == 1) {
    return;
  }
  const auto silent = static_cast<std::uint32_t>(world.random().below(site.nodes));
  const NetworkPlan::Site survivor{site.first_node + (silent + 1) % site.nodes, 1, {}};
  SiteClient reader(world, survivor, "guest", "t.new");
  SiteClient publisher(world, plan.sites().front(), "guest", {});
  world.wait(seconds(2));
  world.inject({FaultKind::freeze, {site.first_node + silent}, {}, 10'000'000, 0});
  world.wait(seconds(7));
  constexpr std::size_t messages = 20;
  for (std::size_t count = 0; count < messages; ++count) {
    publisher.publish("t.old", {});
  }
  world.wait(seconds(1));
  require(reader.take().size() == messages, "a silent server takes the messages of its cluster");
  world.end_faults();
}

// A leaf node's client publishes more than `max_pending` while the slow link to its hub stalls.
// The bytes are payloads, or the name of a queue group that each message carries.
void flood_a_hub(TaskWorld& world) {
  const bool is_for_group = one_in(world, 2);
  const std::uint64_t messages = is_for_group ? 6000 : 400;
  const NetworkPlan plan(world.stage().scenario.seed);
  const std::uint32_t leaf = plan.sites()[1].first_node;
  SiteClient reader(world, plan.sites().front(), "guest",
                    is_for_group ? "flood " + std::string(3000, 'g') : "flood");
  LoadConnection publisher(world.stage(), world.nodes()[leaf], "flood", "unused", "guest");
  world.wait(seconds(2));
  for (std::uint32_t hub = 0; hub < plan.sites().front().nodes; ++hub) {
    world.inject({FaultKind::slow, {hub, leaf}, {}, 20'000'000, 5'000});
    world.inject({FaultKind::clog, {leaf, hub}, {}, 3'000'000, 0});
  }
  const std::string payload(is_for_group ? 0 : 50'000, 'x');
  std::uint64_t sent = 0;
  std::uint64_t received = 0;
  for (const Instant end = world.now() + seconds(20); received < messages && world.now() < end;) {
    for (; sent < messages && publisher.has_capacity(); ++sent) {
      publisher.publish("flood", {}, payload);
    }
    publisher.flush();
    world.wait(milliseconds(1));
    received += reader.take().size();
  }
  require(received == messages, "a leaf connection has delivered only " + number_text(received));
  publisher.close();
}

void draw_network(Scenario& scenario) { NetworkPlan(scenario.seed).shape(scenario); }

// The account "guest" gets JetStream at the hub, and a leaf connection from each site.
void draw_network_for_workers(Scenario& scenario) {
  draw_network(scenario);
  scenario.knobs.max_pending = 1 << 20;
  scenario.knobs.max_payload = 1 << 16;
  scenario.configure_node = [configure = scenario.configure_node](std::uint32_t node,
                                                                  Options& options) {
    configure(node, options);
    AccountOptions& guest = *std::ranges::find(options.accounts, "guest", &AccountOptions::name);
    guest.service_imports.clear();
    guest.jetstream.emplace();
    if (!options.leaf.enabled) {
      options.leaf.remotes = {NetworkPlan::remote_for("guest", 1)};
    }
  };
}

void draw_network_with_mapping(Scenario& scenario) {
  draw_network_for_workers(scenario);
  scenario.configure_node = [configure = scenario.configure_node,
                             site = NetworkPlan(scenario.seed).sites()[1]](std::uint32_t node,
                                                                           Options& options) {
    configure(node, options);
    if (node >= site.first_node && node < site.first_node + site.nodes) {
      std::ranges::find(options.accounts, "guest", &AccountOptions::name)->mappings = {
          {"t.old", {{"t.new", 100, ""}}}};
    }
  };
}

// Each leaf site is linked in A0 and A1. `add_rules` replaces the generated imports and mappings.
void draw_network_with_rules(Scenario& scenario, void (*add_rules)(AccountOptions&, bool is_hub)) {
  draw_network(scenario);
  scenario.configure_node = [configure = scenario.configure_node, add_rules,
                             hub_nodes = NetworkPlan(scenario.seed).sites().front().nodes](
                                std::uint32_t node, Options& options) {
    configure(node, options);
    for (AccountOptions& account : options.accounts) {
      account.service_imports.clear();
      account.mappings.clear();
      account.stream_imports.clear();
      add_rules(account, node < hub_nodes);
    }
    if (node >= hub_nodes) {
      options.leaf.remotes = {NetworkPlan::remote_for("A0", hub_nodes),
                              NetworkPlan::remote_for("A1", hub_nodes)};
    }
  };
}

void draw_network_with_returns(Scenario& scenario) {
  draw_network_with_rules(scenario, [](AccountOptions& account, bool is_hub) {
    if (!is_hub && account.name == "A1") {
      account.stream_imports.push_back({"A0", "t0.>", "", false});
    }
  });
}

void draw_network_with_two_imports(Scenario& scenario) {
  draw_network_with_rules(scenario, [](AccountOptions& account, bool is_hub) {
    if (is_hub && (account.name == "A0" || account.name == "A1")) {
      account.stream_imports.push_back({"A2", "t0.>", "", false});
    } else if (account.name == "A0") {
      account.stream_imports.push_back({"A1", "t0.>", "t1.>", false});
      account.mappings.push_back({"t0.>", {{"t1.>", 100, ""}}});
    }
  });
}

}  // namespace

std::vector<Task> network_tasks() {
  return {{.name = "networks/copies",
           .play = count_copies,
           .store_mib = 32,
           .has_random_faults = false,
           .configure = draw_network},
          {.name = "networks/workers",
           .play = serve_only_workers,
           .store_mib = 32,
           .memory_mib = 128,
           .has_random_faults = false,
           .configure = draw_network_for_workers},
          {.name = "networks/mapped_groups",
           .play = serve_mapped_groups,
           .store_mib = 32,
           .has_random_faults = false,
           .configure = draw_network_with_mapping},
          {.name = "networks/returning_groups",
           .play = return_to_a_group,
           .has_random_faults = false,
           .configure = draw_network_with_returns},
          {.name = "networks/two_imports",
           .play = return_beside_another_import,
           .has_random_faults = false,
           .configure = draw_network_with_two_imports},
          {.name = "networks/silent_server",
           .play = map_beside_a_silent_server,
           .has_random_faults = false,
           .configure = draw_network_with_mapping},
          {.name = "networks/uplink",
           .play = flood_a_hub,
           .memory_mib = 256,
           .has_random_faults = false,
           .configure =
               [](Scenario& scenario) {
                 draw_network_for_workers(scenario);
                 scenario.knobs.max_pending = 8 << 20;
               }},
          {.name = "networks/one_connection",
           .play = share_one_connection,
           .nodes = {3},
           .store_mib = 32,
           .memory_mib = 128,
           .has_random_faults = false,
           .configure = [](Scenario& scenario) { scenario.knobs.max_pending = 8 << 20; }}};
}

}  // namespace rubus::sim
