#include "sim/world/errands.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "sim/check/json_form.h"
#include "sim/scenario/stand_ins.h"

namespace rubus::sim {

namespace {

// A signature is good if it is the one of a user, and what it is to sign looks like a nonce.
bool is_accepted(const Scenario& scenario, const Job& job) {
  constexpr std::size_t nonce_size = 15;
  if (job.kind == JobKind::bcrypt_check) {
    return stand_in_hash(job.secret) == job.hash;
  }
  return job.secret.size() == nonce_size &&
         std::any_of(
             scenario.users.begin(), scenario.users.end(), [&job](const ScenarioUser& user) {
               return is_nkey(user.name) && stand_in_signature(user.password) == job.signature;
             });
}

DialFailed dial_failed(DialTicket ticket, const std::string& why) {
  return {ticket, std::make_shared<const DialTrouble>(DialTrouble{why})};
}

}  // namespace

Errands::Errands(Stage& stage, Nodes& nodes)
    : stage_(stage),
      nodes_(nodes),
      checks_(stage.scenario.seed, "jobs"),
      answered_(stage.scenario.nodes.size(), 0) {}

void Errands::run(Node& node, std::uint32_t shard, const Output& output) {
  for (const ResolveHost& wish : output.resolves) {
    resolve(node, shard, wish);
  }
  for (const DialPeer& wish : output.dials) {
    dial(node, shard, wish);
  }
  for (const Job& job : output.jobs) {
    check(node, shard, job);
  }
  for (const MonitorReply& reply : output.replies) {
    take_reply(node, reply);
  }
  gather(node, shard, output);
  if (output.sample_process) {
    node.tell_later({}, shard, ProcessSampled{{1'000'000, 100, 2, 3}});
  }
}

void Errands::resolve(Node& node, std::uint32_t shard, const ResolveHost& wish) {
  stage_.agenda.add(
      stage_.now + stage_.resolver.delay(), [this, &node, shard, wish, epoch = node.epoch()] {
        if (!node.is_up(epoch)) {
          return;
        }
        std::vector<Resolver::Place> places;
        for (const Node& one : nodes_) {
          places.push_back({one.address_version(), one.is_up()});
        }
        const HostAddresses found = stage_.resolver.find(wish.host, places, stage_.now);
        node.tell(shard, HostResolved{wish.ticket, std::make_shared<const HostAddresses>(found)});
      });
}

// Who is refused again and again is to be dialed less often.
void Errands::count_dial(const Node& node, const Address& address) {
  constexpr std::size_t dials_max = 100;
  constexpr Duration window = seconds(20);
  std::deque<Instant>& times = dials_[{node.number(), host_text(address)}];
  times.push_back(stage_.now);
  if (times.size() > dials_max) {
    if (stage_.now - times.front() < window) {
      stage_.violate("node " + number_text(node.number()) + " dials " + host_text(address) +
                     " without pause");
    }
    times.pop_front();
  }
}

void Errands::dial(Node& node, std::uint32_t shard, const DialPeer& wish) {
  Network& network = stage_.network;
  if (stage_.trace.is_on) {
    stage_.note("node " + number_text(node.number()) + " dials " + host_text(wish.address));
  }
  count_dial(node, wish.address);
  const auto reused = stage_.reused_addresses.find(host_text(wish.address));
  Node* target = reused == stage_.reused_addresses.end() ? host_at(nodes_, wish.address)
                                                         : &nodes_[reused->second];
  if (target == nullptr || network.is_blocked(node.number(), target->number()) ||
      network.is_blocked(target->number(), node.number())) {
    const Duration patience =
        std::min(wish.patience, milliseconds(stage_.scenario.knobs.dial_timeout_ms));
    return node.tell_later(patience, shard, dial_failed(wish.ticket, "i/o timeout"));
  }
  const Duration round =
      target == &node ? microseconds(20) : network.latency(node.number(), target->number()) * 2;
  if (!target->is_listening() ||
      wish.address.port != (wish.kind == ConnectionKind::leaf ? leaf_port : cluster_port)) {
    return node.tell_later(round, shard, dial_failed(wish.ticket, "connection refused"));
  }
  stage_.agenda.add(stage_.now + round, [this, &node, shard, wish, target,
                                         epochs = std::pair(node.epoch(), target->epoch())] {
    if (!node.is_up(epochs.first)) {
      return;
    }
    if (!target->is_up(epochs.second) || !target->is_listening()) {
      return node.tell_later({}, shard, dial_failed(wish.ticket, "connection reset by peer"));
    }
    connect(node, shard, wish, *target);
  });
}

void Errands::connect(Node& node, std::uint32_t shard, const DialPeer& dialed, Node& target) {
  const WireEnd dialer{true, node.number(), node.epoch(), shard, true, false};
  const WireEnd acceptor{true, target.number(), target.epoch(), 0, true, false};
  Wire& wire = stage_.network.make(dialed.kind, dialer, acceptor);
  wire.ticket = dialed.ticket;
  wire.addresses[0] = node.address(static_cast<std::uint16_t>(30'000 + wire.number % 30'000));
  wire.addresses[1] = target.address(dialed.address.port);
  target.attach(wire, 1);
  node.attach(wire, 0);
}

void Errands::check(Node& node, std::uint32_t shard, const Job& job) {
  const std::uint64_t most = static_cast<std::uint64_t>(stage_.scenario.knobs.job_us) + 1;
  node.tell_later(microseconds(static_cast<std::int64_t>(checks_.below(most))), shard,
                  JobDone{job.ticket, is_accepted(stage_.scenario, job)});
}

// Shard 0 asks the others, which answer it, through the mailboxes of the process.
void Errands::gather(Node& node, std::uint32_t shard, const Output& output) {
  for (const SnapshotWish& wish : output.snapshot_wishes) {
    for (std::uint32_t other = 0; other < node.shards(); ++other) {
      if (other != shard) {
        node.tell_later({}, other, SnapshotAsked{wish.ticket, wish.question});
      }
    }
  }
  for (const SnapshotGiven& given : output.snapshots) {
    node.tell_later({}, 0, SnapshotTaken{given.ticket, shard, given.snapshot});
  }
}

void Errands::ask(Node& node, const std::string& path) {
  auto question = std::make_shared<MonitorQuestion>();
  const std::size_t mark = path.find('?');
  question->path = path.substr(0, mark);
  question->query = mark == std::string::npos ? "" : path.substr(mark + 1);
  node.tell(0, MonitorAsked{MonitorTicket{++questions_}, question});
  stage_.agenda.add(stage_.now + stage_.flight, [this, &node, epoch = node.epoch(), path,
                                                 number = questions_] {
    if (node.is_up(epoch) && answered_[node.number()] < number && !node.is_frozen() &&
        stage_.calm.is_calm(node.number(), node.number(), stage_.now - stage_.flight, stage_.now)) {
      stage_.violate("node " + number_text(node.number()) + " never answered " + path);
    }
  });
}

void Errands::probe(Node& node, const std::string& path, OnReply then) {
  if (node.is_up() && !node.is_leaving()) {
    ask(node, path);
    probes_.emplace(questions_, std::move(then));
  }
}

void Errands::take_reply(Node& node, const MonitorReply& reply) {
  if (const auto probe = probes_.extract(reply.ticket.value)) {
    probe.mapped()(reply);
  }
  answered_[node.number()] = std::max(answered_[node.number()], reply.ticket.value);
  ++stage_.result.answers;
  if (reply.status == 200 && reply.is_json && !is_well_formed_json(reply.body)) {
    stage_.violate("node " + number_text(node.number()) +
                   " answers a question with broken JSON: " + reply.body.substr(0, 200));
  }
}

}  // namespace rubus::sim
