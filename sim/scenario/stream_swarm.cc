#include "sim/scenario/stream_swarm.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "engine/base/text_number.h"
#include "sim/scenario/growth_swarm.h"
#include "sim/scenario/swarm_drawer.h"

namespace rubus::sim {

namespace {

constexpr std::array<std::string_view, 4> endings = {"a", "b", "c.d", "e"};

enum class Deed : std::uint8_t {
  store,
  pull,
  info,
  purge,
  erase,
  renew,
  reset,
  stall,
  half_open,
  move,  // of clusters: another server shall lead or keep a stream
};
constexpr std::array<std::uint64_t, 10> usual_deeds = {60, 25, 3, 1, 3, 1, 2, 1, 1, 2};

struct WeightedFault {
  FaultKind kind;
  std::uint64_t weight;
};
constexpr std::array<WeightedFault, 9> usual_faults = {{{FaultKind::power_off, 8},
                                                        {FaultKind::crash, 6},
                                                        {FaultKind::stop, 3},
                                                        {FaultKind::lame_duck, 1},
                                                        {FaultKind::freeze, 2},
                                                        {FaultKind::reload, 1},
                                                        {FaultKind::clock, 1},
                                                        {FaultKind::wipe, 1},
                                                        {FaultKind::bad_write, 2}}};
// Of several servers. What only one of them may suffer, or others lose what they were promised, is
// drawn apart.
constexpr std::array<FaultKind, 11> cluster_faults = {
    FaultKind::power_off, FaultKind::crash,     FaultKind::partition, FaultKind::freeze,
    FaultKind::stop,      FaultKind::clog,      FaultKind::one_way,   FaultKind::slow,
    FaultKind::cut,       FaultKind::half_open, FaultKind::reload};
constexpr std::array<FaultKind, 4> misfortunes = {FaultKind::wipe, FaultKind::rot,
                                                  FaultKind::bad_write, FaultKind::full};

class Drawer : private SwarmDrawer {
 public:
  Drawer(std::uint64_t seed, const StreamSize& size) : SwarmDrawer(seed), size_(size) {}
  Scenario draw();

 private:
  struct Stream {
    std::string name;
    std::string prefix;  // of its subjects
    std::string config;
    bool is_queue = false;  // acknowledged messages leave
    bool may_roll_up = false;
    std::vector<std::pair<std::string, std::string>> consumers;  // name, request
  };

  void draw_world();
  void draw_stream(std::uint64_t number);
  void draw_consumer(RandomStream& random, Stream& stream, std::uint64_t number);
  void draw_weights();
  void draw_round(std::uint64_t round);
  void make_streams(std::uint32_t client);
  void add_deed(RandomStream& random);
  void add_request(std::uint32_t client, std::string what, std::string body);
  void add_fault(RandomStream& random);
  void add_cluster_fault(RandomStream& random);
  void add_coup(RandomStream& random);
  void add_misfortune();
  void add_outage(std::uint64_t round);
  void add_stall(std::uint64_t round, FaultKind kind, const char* variant);
  void add_cut_off(std::uint64_t round);
  void add_move(RandomStream& random, std::uint32_t client, const Stream& stream);
  std::uint32_t replicas() const { return std::min<std::uint32_t>(3, size_.nodes); }
  void fill_store(RandomStream& random, const Stream& stream, ScenarioStep& step);
  void fill_pull(RandomStream& random, ScenarioStep& step);
  template <class Choices>
  const auto& one_of(RandomStream& random, const Choices& choices) {
    return choices[static_cast<std::size_t>(random.below(choices.size()))];
  }

  StreamSize size_;
  std::vector<Stream> streams_;
  std::array<std::uint64_t, usual_deeds.size()> deeds_{};
  std::array<std::uint64_t, usual_faults.size()> faults_{};
};

void add_member(std::string& json, std::string_view name, std::uint64_t value) {
  json.append(",\"").append(name).append("\":").append(number_text(value));
}

void Drawer::draw_world() {
  Knobs& knobs = scenario_.knobs;
  knobs.streams = 1;
  knobs.disk_us =
      knob("disk", 0, 1) == 0 ? knob("fast disk", 10, 500) : knob("slow disk", 500, 20'000);
  knobs.store_mb = chance("small store", 60) ? knob("store room", 4, 50) : knobs.store_mb;
  knobs.append_only = chance("append only", 33) ? 1 : 0;
  knobs.index_cache = chance("no index cache", 33) ? 0 : 1;
  knobs.turn_us = knob("turn", 0, 300);
  knobs.batch_inputs = knob("batch inputs", 1, 64);
  if (size_.nodes > 1) {
    knobs.peer_ping_ms = chance("default pings", 70) ? 30'000 : knobs.peer_ping_ms;
    scenario_.nodes.resize(size_.nodes);
    for (std::uint32_t one = 0; one < size_.nodes; ++one) {
      for (std::uint32_t other = 0; other < one; ++other) {
        scenario_.nodes[one].routes.push_back("node" + number_text(std::uint64_t{other}));
      }
    }
  } else if (number("shards", 0, 99) < 15) {
    scenario_.nodes.front().shards = knob("shard count", 1, size_.shards_max);
  }
  const std::uint64_t clients = number("clients", 1, size_.clients_max);
  RandomStream random(seed_, "links");
  for (std::uint64_t client = 0; client < clients; ++client) {
    LinkShape link;
    link.latency_us = static_cast<std::int64_t>(random.below(1500));
    link.jitter_us = static_cast<std::int64_t>(random.below(300));
    link.split = random.below(10) < 7 ? SplitMode::whole : SplitMode::random;
    link.returns = true;
    link.home = static_cast<std::uint32_t>(client % size_.nodes);
    scenario_.links.push_back(link);
  }
}

void Drawer::draw_stream(std::uint64_t number) {
  RandomStream random(seed_, "stream " + number_text(number));
  Stream stream;
  stream.name = "S" + number_text(number);
  stream.prefix = "s" + number_text(number) + ".";
  std::string& config = stream.config;
  config = "{\"name\":\"" + stream.name + "\",\"subjects\":[\"" + stream.prefix +
           ">\"],\"storage\":\"file\"";
  const std::uint64_t kind = random.below(100);
  const std::uint64_t on_subject = 1 + random.below(5);
  const std::uint64_t most = 3 + random.below(40);
  if (kind < 25) {
    stream.is_queue = true;
    config += ",\"retention\":\"workqueue\"";
  } else if (kind < 45) {  // as a bucket of keys and values is made
    stream.may_roll_up = true;
    config += ",\"discard\":\"new\",\"allow_rollup_hdrs\":true";
    add_member(config, "max_msgs_per_subject", on_subject);
  } else if (kind < 60) {
    config += random.below(2) == 0 ? ",\"discard\":\"new\"" : "";
    add_member(config, "max_msgs", most);
  } else if (kind < 65) {
    config += ",\"discard\":\"new\",\"discard_new_per_subject\":true";
    add_member(config, "max_msgs_per_subject", on_subject);
  }
  if (random.below(100) < 15) {
    add_member(config, "duplicate_window", (100 + random.below(3'000)) * 1'000'000);
  }
  if (chance("compressed " + stream.name, 30)) {
    config += ",\"compression\":\"s2\"";
  }
  if (size_.nodes > 1) {
    add_member(config, "num_replicas", replicas());
  }
  config += "}";
  const std::uint64_t consumers = random.below(3);
  for (std::uint64_t at = 0; at < consumers; ++at) {
    draw_consumer(random, stream, at);
  }
  streams_.push_back(std::move(stream));
}

void Drawer::draw_consumer(RandomStream& random, Stream& stream, std::uint64_t number) {
  const std::string name = "C" + number_text(number);
  const bool takes_all = random.below(100) < 15 && !stream.is_queue;
  std::string request = "{\"stream_name\":\"" + stream.name + "\",\"config\":{\"durable_name\":\"" +
                        name + "\",\"ack_policy\":\"" + (takes_all ? "all" : "explicit") + "\"";
  add_member(request, "ack_wait", (200 + random.below(2'000)) * 1'000'000);
  if (random.below(100) < 25) {
    add_member(request, "max_deliver", 1 + random.below(4));
  }
  if (random.below(100) < 40) {
    add_member(request, "max_ack_pending", 1 + random.below(20));
  }
  // Workers of one queue share no message.
  if (random.below(100) < 30 || stream.is_queue) {
    request += ",\"filter_subject\":\"" + stream.prefix + std::string(endings[number]) + "\"";
  }
  stream.consumers.emplace_back(name, request + "}}");
}

void Drawer::draw_weights() {
  RandomStream deeds(seed_, "deed weights");
  for (std::size_t at = 0; at < deeds_.size(); ++at) {
    const bool is_on = deeds.below(100) < 60 || at < 2;
    deeds_[at] = is_on ? usual_deeds[at] * (1 + deeds.below(3)) : 0;
  }
  if (size_.nodes == 1) {
    deeds_.back() = 0;
  }
  RandomStream faults(seed_, "fault weights");
  for (std::size_t at = 0; at < faults_.size(); ++at) {
    const bool is_on = faults.below(100) < 50 || at == 0;
    faults_[at] = is_on ? usual_faults[at].weight * (1 + faults.below(3)) : 0;
  }
}

void Drawer::add_request(std::uint32_t client, std::string what, std::string body) {
  ScenarioStep step;
  step.client = client;
  step.kind = StepKind::api;
  step.subject = std::move(what);
  step.body = std::move(body);
  add(std::move(step));
}

void Drawer::make_streams(std::uint32_t client) {
  for (const Stream& stream : streams_) {
    add_request(client, "STREAM.CREATE." + stream.name, stream.config);
    for (const auto& [name, request] : stream.consumers) {
      add_request(client, "CONSUMER.CREATE." + stream.name + "." + name, request);
    }
  }
}

void Drawer::fill_store(RandomStream& random, const Stream& stream, ScenarioStep& step) {
  step.kind = StepKind::store;
  step.subject = stream.prefix + std::string(one_of(random, endings));
  const std::uint64_t size = random.below(100);
  step.number = static_cast<std::int64_t>(size < 80   ? random.below(200)
                                          : size < 98 ? random.below(6'000)
                                                      : random.below(200'000));
  const std::uint64_t id = random.below(100);
  const std::uint64_t earlier = 1 + random.below(drawn_);
  if (id < 75) {
    step.message_id = "i" + number_text(id < 68 ? drawn_ : earlier);
  }
  // What is the last on a subject of a queue depends on its workers.
  step.is_conditional = random.below(100) < (stream.may_roll_up ? 40 : 5) && !stream.is_queue;
  step.rolls_up = random.below(100) < 8 && stream.may_roll_up;
}

void Drawer::fill_pull(RandomStream& random, ScenarioStep& step) {
  constexpr std::array<AckWish, 10> wishes = {
      AckWish::sync,  AckWish::sync, AckWish::sync,   AckWish::plain, AckWish::plain,
      AckWish::plain, AckWish::none, AckWish::refuse, AckWish::end,   AckWish::progress};
  const Stream& stream = one_of(random, streams_);
  step.kind = StepKind::pull;
  step.subject = stream.name + "." +
                 (stream.consumers.empty() ? "C0" : one_of(random, stream.consumers).first);
  step.number = static_cast<std::int64_t>(1 + random.below(random.below(2) == 0 ? 3 : 50));
  step.expires_ms = static_cast<std::int64_t>(random.below(100) < 30 ? 0 : 1 + random.below(3'000));
  step.ack = one_of(random, wishes);
}

void Drawer::add_deed(RandomStream& random) {
  ScenarioStep step;
  step.client = static_cast<std::uint32_t>(random.below(scenario_.links.size()));
  const Stream& stream = one_of(random, streams_);
  const std::uint64_t sequence = 1 + random.below(40);
  const std::uint64_t keep = 1 + random.below(5);
  const std::uint64_t way = random.below(3);
  const std::string subject = stream.prefix + std::string(one_of(random, endings));
  switch (static_cast<Deed>(draw_weighted(random, deeds_))) {
    case Deed::store:
      fill_store(random, stream, step);
      break;
    case Deed::pull:
      fill_pull(random, step);
      break;
    case Deed::info:
      return stream.is_queue ? void() : add_request(step.client, "STREAM.INFO." + stream.name, "");
    case Deed::purge:
      if (!stream.is_queue && way == 1 && sequence % 2 == 0) {
        return add_request(step.client, "STREAM.PURGE." + stream.name,
                           "{\"filter\":\"*.*\",\"keep\":" + number_text(keep) + "}");
      }
      return stream.is_queue ? void()
                             : add_request(step.client, "STREAM.PURGE." + stream.name,
                                           way == 0   ? "{\"seq\":" + number_text(sequence) + "}"
                                           : way == 1 ? "{\"keep\":" + number_text(keep) + "}"
                                                      : "{\"filter\":\"" + subject + "\"}");
    case Deed::erase:
      return stream.is_queue ? void()
                             : add_request(step.client, "STREAM.MSG.DELETE." + stream.name,
                                           "{\"seq\":" + number_text(sequence) + "}");
    case Deed::renew:
      if (way == 0) {
        add_request(step.client, "STREAM.DELETE." + stream.name, "");
      }
      return add_request(step.client, "STREAM.CREATE." + stream.name, stream.config);
    case Deed::reset:
      step.kind = StepKind::reset;
      break;
    case Deed::stall:
      step.kind = StepKind::stall;
      step.number = static_cast<std::int64_t>(random.below(1'000'000));
      break;
    case Deed::half_open:
      step.kind = StepKind::half_open;
      break;
    case Deed::move:
      return size_.nodes == 1 ? void() : add_move(random, step.client, stream);
  }
  add(std::move(step));
}

void Drawer::add_move(RandomStream& random, std::uint32_t client, const Stream& stream) {
  if (random.below(3) > 0) {
    return add_request(client, "STREAM.LEADER.STEPDOWN." + stream.name, "");
  }
  add_request(client, "STREAM.PEER.REMOVE." + stream.name,
              "{\"peer\":\"node" + number_text(random.below(size_.nodes)) + "\"}");
}

// A server is away for longer than others wait for a leader. If it led, it does not know for a
// moment that it is none any more: then it must neither answer from what it knows nor keep what it
// is told.
void Drawer::add_coup(RandomStream& random) {
  constexpr std::uint64_t deeds = 16;
  constexpr std::uint64_t patience_us = 500'000;  // of others with a leader
  const Stream& stream = one_of(random, streams_);
  const std::uint64_t clients = scenario_.links.size();
  const std::uint64_t lonely = random.below(clients);  // with that server
  ScenarioStep away;
  away.kind = StepKind::fault;
  away.fault.kind = random.below(2) == 0 ? FaultKind::partition : FaultKind::freeze;
  away.fault.nodes = {scenario_.links[static_cast<std::size_t>(lonely)].home};
  away.fault.us = static_cast<std::int64_t>(2 * patience_us + random.below(1'500'000));
  add(std::move(away));
  at_us_ += static_cast<std::int64_t>(patience_us);
  for (std::uint64_t count = 0; count < deeds; ++count) {
    at_us_ += static_cast<std::int64_t>(random.below(2 * patience_us / deeds));
    if (count % 2 == 1) {
      add_request(static_cast<std::uint32_t>(lonely), "STREAM.INFO." + stream.name, "");
      continue;
    }
    ++drawn_;
    ScenarioStep store;
    const std::uint64_t others = std::max<std::uint64_t>(clients, 2) - 1;
    store.client = static_cast<std::uint32_t>((lonely + 1 + random.below(others)) % clients);
    fill_store(random, stream, store);
    add(std::move(store));
  }
}

// One, some or all of them; or what lies between two.
void Drawer::add_cluster_fault(RandomStream& random) {
  if (random.below(100) < 20) {
    return add_coup(random);
  }
  ScenarioStep step;
  step.kind = StepKind::fault;
  std::uint64_t place = random.below(cluster_faults.size() * 3);
  place = place < cluster_faults.size() ? place : random.below(5);  // the first are the usual ones
  Fault& fault = step.fault;
  fault.kind = cluster_faults[static_cast<std::size_t>(place)];
  fault.us =
      static_cast<std::int64_t>(1'000 + random.below(random.below(100) < 60 ? 500'000 : 5'000'000));
  const auto first = static_cast<std::uint32_t>(random.below(size_.nodes));
  const std::uint64_t width = random.below(100);
  const bool is_between = fault.kind == FaultKind::clog || fault.kind == FaultKind::slow ||
                          fault.kind == FaultKind::cut || fault.kind == FaultKind::half_open;
  const std::uint32_t count = is_between ? 2 : width < 60 ? 1 : width < 80 ? 2 : size_.nodes;
  for (std::uint32_t at = 0; at < count; ++at) {
    fault.nodes.push_back((first + at) % size_.nodes);
  }
  if (fault.kind == FaultKind::slow) {
    fault.extra_us = static_cast<std::int64_t>(1'000 + random.below(100'000));
  } else if (count > 1 && random.below(100) < 70) {  // those who are back first may lead
    fault.extra_us = static_cast<std::int64_t>(random.below(4'000'000));
  }
  add(std::move(step));
}

void Drawer::add_misfortune() {
  RandomStream random(seed_, "misfortune");
  ScenarioStep step;
  step.kind = StepKind::fault;
  step.fault.kind = one_of(random, misfortunes);
  if (chance("loses a segment", 20)) {
    step.fault.kind = FaultKind::lost_segment;
  }
  step.fault.nodes = {static_cast<std::uint32_t>(random.below(size_.nodes))};
  step.fault.us = static_cast<std::int64_t>(1'000 + random.below(2'000'000));
  add(std::move(step));
}

// Shared storage fails for all nodes at once.
void Drawer::add_outage(std::uint64_t round) {
  RandomStream random(seed_, "outage " + number_text(round));
  if (!chance("has outages", 25) || random.below(2) == 0) {
    return;
  }
  ScenarioStep step;
  step.kind = StepKind::fault;
  step.fault.kind = random.below(5) == 0 ? FaultKind::dead_mount : FaultKind::outage;
  const std::uint64_t first = random.below(size_.nodes);
  for (std::uint64_t left = random.below(2) == 0 ? 1 : size_.nodes; left > 0; --left) {
    step.fault.nodes.push_back(static_cast<std::uint32_t>((first + left) % size_.nodes));
  }
  step.fault.us =
      static_cast<std::int64_t>(1'000 + random.below(random.below(2) == 0 ? 100'000 : 3'000'000));
  add(std::move(step));
}

// The round's other faults may hit the same nodes meanwhile.
void Drawer::add_stall(std::uint64_t round, FaultKind kind, const char* variant) {
  const std::string word(fault_name(kind));
  RandomStream random(seed_, word + " " + number_text(round));
  if (!chance("has " + word + "s", 25) || random.below(2) == 0) {
    return;
  }
  ScenarioStep step;
  step.kind = StepKind::fault;
  step.fault.kind = kind;
  step.fault.name = random.below(2) == 0 ? variant : "";
  const std::uint64_t first = random.below(size_.nodes);
  for (std::uint64_t left = random.below(2) == 0 ? 1 : size_.nodes; left > 0; --left) {
    step.fault.nodes.push_back(static_cast<std::uint32_t>((first + left) % size_.nodes));
  }
  step.fault.us = static_cast<std::int64_t>(1'000 + random.below(14'000'000));
  if (kind == FaultKind::unreadable && random.below(3) == 0) {
    step.fault.name = "short";
  } else if (kind == FaultKind::unreadable && scenario_.knobs.append_only != 0 &&
             random.below(3) > 0) {
    step.fault.name = "zeros";  // the in-place journal is for local disks
  }
  add(std::move(step));
}

// A client's server is cut off, and the client goes on asking it to publish, purge and delete. The
// stream is a separate one, so that the others keep all their messages for StreamSetCheck.
void Drawer::add_cut_off(std::uint64_t round) {
  RandomStream random(seed_, "cut-off " + number_text(round));
  if (size_.nodes < 3 || random.below(4) > 0) {
    return;
  }
  const Stream stream{.name = "V", .prefix = "v.", .config = {}, .consumers = {}};
  const auto client = static_cast<std::uint32_t>(random.below(scenario_.links.size()));
  add_request(client, "STREAM.CREATE.V", R"({"name":"V","subjects":["v.>"],"num_replicas":3})");
  at_us_ += 1'000'000;
  ScenarioStep away;
  away.kind = StepKind::fault;
  away.fault.kind = FaultKind::partition;
  away.fault.nodes = {scenario_.links[client].home};
  away.fault.us = static_cast<std::int64_t>(
      1'500'000 + random.below(random.below(2) == 0 ? 3'000'000 : 14'000'000));
  const std::int64_t end_us = at_us_ + away.fault.us;
  add(std::move(away));
  while ((at_us_ += static_cast<std::int64_t>(random.below(600'000))) < end_us) {
    ++drawn_;
    if (const std::uint64_t deed = random.below(8); deed < 4) {
      add_request(client, deed == 0 ? "STREAM.DELETE.V" : "STREAM.PURGE.V", "");
    } else {
      ScenarioStep store;
      store.client = client;
      fill_store(random, deed < 6 ? stream : one_of(random, streams_), store);
      add(std::move(store));
    }
  }
}

void Drawer::add_fault(RandomStream& random) {
  if (size_.nodes > 1) {
    return add_cluster_fault(random);
  }
  ScenarioStep step;
  step.kind = StepKind::fault;
  step.fault.kind = usual_faults[draw_weighted(random, faults_)].kind;
  step.fault.nodes = {0};
  step.fault.us =
      static_cast<std::int64_t>(1'000 + random.below(random.below(100) < 70 ? 300'000 : 3'000'000));
  if (step.fault.kind == FaultKind::clock) {
    step.fault.us = static_cast<std::int64_t>(random.below(576'000'000)) - 288'000'000;
  }
  const bool is_wipe = step.fault.kind == FaultKind::wipe;
  add(std::move(step));
  if (is_wipe) {
    make_streams(0);
  }
}

void Drawer::draw_round(std::uint64_t round) {
  RandomStream random(seed_, "round " + number_text(round));
  const std::uint64_t pace_us = std::uint64_t{1} << (4 + random.below(13));
  const std::uint64_t before = 5 + random.below(60);
  const std::uint64_t faults = random.below(100) < 15 ? 0 : 1 + random.below(3);
  const std::uint64_t behind = random.below(20);
  const std::uint64_t wait_us = random.below(random.below(2) == 0 ? 30'000 : 3'000'000);
  const auto deeds = [&](std::uint64_t count, std::uint64_t pace) {
    for (std::uint64_t at = 0; at < count; ++at) {
      RandomStream own(seed_, "deed " + number_text(++drawn_));
      at_us_ += static_cast<std::int64_t>(own.below(pace));
      add_deed(own);
    }
  };
  deeds(before, pace_us);
  for (std::uint64_t at = 0; at < faults; ++at) {
    RandomStream own(seed_, "fault " + number_text(++drawn_));
    at_us_ += static_cast<std::int64_t>(own.below(own.below(3) > 0 ? pace_us : 2'000'000));
    add_fault(own);
    // Some for as long as it lasts: when a server is back, others have led for a while.
    const auto lasts_us = static_cast<std::uint64_t>(
        size_.nodes > 1 && own.below(2) == 0 ? scenario_.steps.back().fault.us : 0);
    deeds(behind, std::max(pace_us, 2 * lasts_us / (behind + 1)));
  }
  at_us_ += static_cast<std::int64_t>(wait_us);
}

Scenario Drawer::draw() {
  draw_world();
  draw_weights();
  const std::uint64_t streams = number("streams", 1, 3);
  for (std::uint64_t at = 0; at < streams; ++at) {
    draw_stream(at);
  }
  for (std::uint32_t client = 0; client < scenario_.links.size(); ++client) {
    ScenarioStep open;
    open.client = client;
    open.kind = StepKind::open;
    open.connect.no_responders = number("no responders", 0, 1) == 1;
    add(open);
  }
  make_streams(0);
  at_us_ = static_cast<std::int64_t>(number("head start", 0, 500'000));
  const std::uint64_t rounds = number("rounds", 1, size_.rounds_max);
  const std::uint64_t unlucky =
      size_.nodes > 2 && chance("is unlucky", 50) ? number("unlucky round", 1, rounds) : 0;
  for (std::uint64_t round = 0; round < rounds; ++round) {
    add_outage(round);
    add_stall(round, FaultKind::hang, "crash");
    add_stall(round, FaultKind::unreadable, "missing");
    draw_round(round);
    add_cut_off(round);
    if (round + 1 == unlucky) {
      add_misfortune();
    }
  }
  return std::move(scenario_);
}

}  // namespace

Scenario stream_scenario(std::uint64_t seed, const StreamSize& size) {
  Scenario scenario = Drawer(seed, size).draw();
  // StreamCheck expects requests and publishes to take effect in the order of their arrival. When a
  // step's work is spent, they wait in separate queues.
  if (!is_cluster(scenario)) {
    scenario.knobs.work_per_step = 0;
  }
  if (size.nodes > 2 && seed % 10 == 9) {
    return with_growth(std::move(scenario));
  }
  return scenario;
}

}  // namespace rubus::sim
