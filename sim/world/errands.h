// Errands: what shards want from outside, beyond their sockets: names, connections to other
// servers, password checks, what their siblings know, answers to monitoring.
//
// Each wish is answered later by an input, as the production shell does it; a process that has
// ended meanwhile gets no answer.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "engine/base/random.h"
#include "sim/world/node.h"
#include "sim/world/stage.h"

namespace rubus::sim {

class Errands {
 public:
  Errands(Stage& stage, Nodes& nodes);

  void run(Node& node, std::uint32_t shard, const Output& output);
  // A monitoring question; an undisturbed node has to answer it.
  void ask(Node& node, const std::string& path);
  // The same with a callback, which is dropped if the node is down or ends first.
  using OnReply = std::function<void(const MonitorReply&)>;
  void probe(Node& node, const std::string& path, OnReply then);

 private:
  void resolve(Node& node, std::uint32_t shard, const ResolveHost& wish);
  void dial(Node& node, std::uint32_t shard, const DialPeer& wish);
  void count_dial(const Node& node, const Address& address);
  void connect(Node& node, std::uint32_t shard, const DialPeer& dialed, Node& target);
  void check(Node& node, std::uint32_t shard, const Job& job);
  void gather(Node& node, std::uint32_t shard, const Output& output);
  void take_reply(Node& node, const MonitorReply& reply);

  Stage& stage_;
  Nodes& nodes_;
  RandomStream checks_;
  std::map<std::pair<std::uint32_t, std::string>, std::deque<Instant>> dials_;  // by node and host
  std::uint64_t questions_ = 0;
  std::map<std::uint64_t, OnReply> probes_;  // by ticket
  std::vector<std::uint64_t> answered_;      // by node: the newest question that was
};

}  // namespace rubus::sim
