#include "sim/world/workloads.h"

#include <algorithm>
#include <array>

#include "engine/base/text_number.h"
#include "sim/client/stream_words.h"

namespace rubus::sim {

namespace {

constexpr Duration tick_interval = milliseconds(97);  // drifts through the CPU quota's period
constexpr Duration poll_interval = milliseconds(500);
constexpr Duration subscribe_time = seconds(1);  // for interest to reach the other nodes
constexpr Duration progress_timeout = seconds(20);
constexpr std::string_view admin_inbox = "_INBOX.admin.";

constexpr std::array<std::string_view, 4> disruptions = {
    "new stream leader", "JetStream cluster leader", "Router connection closed",
    "Replication connection closed"};

}  // namespace

Workloads::Workloads(Stage& stage, Nodes& nodes)
    : stage_(stage), nodes_(nodes), progress_at_(stage.now) {
  for (const Workload& workload : stage.scenario.workloads) {
    if (workload.uses_stream() && !streams_.contains(workload.name)) {
      streams_[workload.name].replicas = workload.replicas;
    }
  }
  stage_.agenda.add(stage_.now + tick_interval, [this] { tick(); });
}

void Workloads::tick() {
  if (phase_ == Phase::creating) {
    create_streams();
  } else if (stage_.now >= start_at_) {
    run_clients();
  }
  if (!is_done()) {
    poll_streams();
    check_progress();
    stage_.agenda.add(stage_.now + tick_interval, [this] { tick(); });
  }
}

void Workloads::create_streams() {
  if (!std::all_of(nodes_.begin(), nodes_.end(), [](const Node& node) { return node.is_up(); })) {
    return;
  }
  if (!admin_) {
    admin_.emplace(stage_, nodes_.front(), "the API client", std::string(admin_inbox) + "*");
  }
  if (unfinished(true).empty()) {
    connect_clients();
    start_at_ = stage_.now + subscribe_time;
    phase_ = Phase::running;
  }
}

void Workloads::connect_clients() {
  const std::vector<Workload>& workloads = stage_.scenario.workloads;
  const auto first = std::find_if(workloads.begin(), workloads.end(),
                                  [](const Workload& each) { return each.uses_stream(); });
  const std::size_t leader = first == workloads.end() ? 0 : streams_[first->name].leader;
  for (const Workload& workload : workloads) {
    Node& node = nodes_[(leader + static_cast<std::size_t>(workload.via)) % nodes_.size()];
    clients_.emplace_back(stage_, node, workload, clients_.size());
  }
}

void Workloads::run_clients() {
  for (LoadClient& client : clients_) {
    client.tick(phase_ == Phase::running);
  }
  if (phase_ == Phase::running && unfinished(false).empty()) {
    phase_ = Phase::verifying;
  } else if (phase_ == Phase::verifying && unfinished(true).empty()) {
    phase_ = Phase::done;
    for (LoadClient& client : clients_) {
      client.connection().close();
    }
  }
}

// Creation is idempotent and its response has the form of stream info.
void Workloads::poll_streams() {
  if (!admin_) {
    return;
  }
  for (auto& [name, stream] : streams_) {
    if (stage_.now < stream.next_request) {
      continue;
    }
    stream.next_request = stage_.now + poll_interval;
    const std::string reply = std::string(admin_inbox) + name;
    if (phase_ == Phase::creating) {
      std::string config = R"({"name":")" + name + R"(","storage":"file","num_replicas":)";
      append_number(config, stream.replicas);
      admin_->publish("$JS.API.STREAM.CREATE." + name, reply, config + "}");
    } else {
      admin_->publish("$JS.API.STREAM.INFO." + name, reply, "");
    }
  }
  admin_->flush();
}

void Workloads::on_response(const Frame& frame) {
  StreamState& stream = streams_.at(frame.subject.substr(admin_inbox.size()));
  const std::string_view state = json_member(frame.payload(), "state");
  const std::string_view cluster = json_member(frame.payload(), "cluster");
  const std::string_view leader = json_member(cluster, "leader");
  stream.last_response = state.empty() ? answer_of(frame) : std::string(cluster);
  stream.is_ready = !state.empty() && (nodes_.size() == 1 || !leader.empty()) &&
                    cluster.find(R"("current":false)") == std::string_view::npos;
  if (!state.empty()) {
    stream.messages = static_cast<std::uint64_t>(json_number(state, "messages"));
  }
  for (const Node& node : nodes_) {
    if (phase_ == Phase::creating && node.options(0).identity.server_name == leader) {
      stream.leader = node.number();
    }
  }
}

std::uint64_t Workloads::published_to(const std::string& stream) const {
  std::uint64_t total = 0;
  for (const LoadClient& client : clients_) {
    total += client.workload().name == stream ? client.sent() : 0;
  }
  return total;
}

std::string Workloads::unfinished(bool with_trickles) const {
  std::vector<std::string_view> growing;
  for (const LoadClient& client : clients_) {
    if (!with_trickles && client.workload().kind == WorkloadKind::trickle) {
      growing.emplace_back(client.workload().name);
    } else if (!client.is_done()) {
      return workload_text(client.workload()) + " has sent " + number_text(client.sent()) +
             " and received " + number_text(client.received());
    }
  }
  for (const auto& [name, stream] : streams_) {
    if (std::find(growing.begin(), growing.end(), name) != growing.end()) {
      continue;
    }
    if (stream.messages != published_to(name)) {
      return "stream " + name + " holds " + number_text(stream.messages) + " of " +
             number_text(published_to(name)) + " messages";
    }
    if (!stream.is_ready) {
      return "stream " + name + " is not ready: " + stream.last_response;
    }
  }
  return {};
}

// Trickles do not count as progress: they would hide a flood that is stuck.
void Workloads::check_progress() {
  auto progress = static_cast<std::uint64_t>(phase_);
  for (const LoadClient& client : clients_) {
    const Workload& workload = client.workload();
    if (workload.kind != WorkloadKind::trickle && !client.is_done()) {
      progress += client.sent() + client.received();
    }
    const auto is_trickling = [&](const LoadClient& other) {
      return other.workload().kind == WorkloadKind::trickle &&
             other.workload().name == workload.name;
    };
    if (workload.uses_stream() && std::none_of(clients_.begin(), clients_.end(), is_trickling)) {
      progress += streams_[workload.name].messages;
    }
  }
  if (progress != progress_) {
    progress_ = progress;
    progress_at_ = stage_.now;
  } else if (stage_.now - progress_at_ > progress_timeout) {
    stage_.violate("no progress: " + unfinished(phase_ != Phase::running));
  }
}

LoadClient* Workloads::client_of(const Wire& wire) {
  for (LoadClient& client : clients_) {
    if (&client.connection().wire() == &wire) {
      return &client;
    }
  }
  return nullptr;
}

void Workloads::on_readable(const Wire& wire) {
  if (is_done()) {
    return;
  }
  if (LoadClient* const client = client_of(wire)) {
    client->on_readable();
  } else if (admin_) {
    admin_->read([this](const Frame& frame) { on_response(frame); });
  }
}

void Workloads::on_writable(const Wire& wire) {
  if (LoadClient* const client = client_of(wire)) {
    client->on_writable();
  }
}

void Workloads::on_step(std::uint32_t node, const ShardStep& step) {
  if (phase_ == Phase::creating || is_done() || stage_.now < start_at_) {
    return;
  }
  for (const LogLine& line : step.output.logs) {
    const auto is_in_line = [&](std::string_view text) {
      return line.text.find(text) != std::string::npos;
    };
    if (std::any_of(disruptions.begin(), disruptions.end(), is_in_line)) {
      violations.push_back("the cluster is disrupted under load: node " + number_text(node) +
                           " logs: " + line.text);
    }
  }
}

}  // namespace rubus::sim
