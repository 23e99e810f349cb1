// Check: looks on while a scenario is played and says what may not be.
//
// The world tells every check the same: what clients said and read, what each step of each shard
// was given and wanted, which processes came and went. A check takes what it needs, keeps its own
// books, and shares no code with engine/. A new one is a new file here and a line in world.cc.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/seam/input.h"
#include "engine/seam/output.h"
#include "sim/client/server_frames.h"
#include "sim/client/speech.h"
#include "sim/network/wire.h"

namespace rubus {
class DurableShard;
}

namespace rubus::sim {

// Bytes that newly wait to leave on a wire.
struct FreshBytes {
  const Wire* wire = nullptr;
  std::string_view bytes;
  std::uint64_t waiting = 0;  // with those that waited before
};

struct StepCost;

// One step of one shard, seen from its shell.
struct ShardStep {
  const InputBatch& batch;
  const Output& output;
  std::span<const FreshBytes> fresh;
  std::span<const Wire* const> wires;   // by slot; null: the shell has closed it before
  std::optional<std::uint64_t> digest;  // if it was asked for at this step
  const StepCost* cost = nullptr;       // set in a metered run
  const DurableShard* shard = nullptr;  // after the step
  std::uint64_t wrong_reads = 0;        // that its disk has ended early or filled with zeros so far

  const Wire* wire_of(ConnectionId id) const {
    return id.slot < wires.size() ? wires[id.slot] : nullptr;
  }
};

class Check {
 public:
  virtual ~Check() = default;

  virtual void on_node_started(std::uint32_t /*node*/, const Address& /*for_clients*/) {}
  virtual void on_node_gone(std::uint32_t /*node*/, Instant /*now*/) {}
  // Its files are gone with it.
  virtual void on_wiped(std::uint32_t /*node*/) {}
  virtual void on_step(std::uint32_t /*node*/, const ShardStep& /*step*/) {}

  // Of clients. A wire belongs to one connection and is never used again.
  virtual void on_connected(const Wire& /*wire*/, const ConnectWish& /*wish*/, Instant /*now*/) {}
  virtual void on_said(const Wire& /*wire*/, const ClientOperation& /*what*/, Instant /*now*/) {}
  virtual void on_read(const Wire& /*wire*/, const Frame& /*frame*/, Instant /*now*/) {}
  virtual void on_lost(const Wire& /*wire*/, Instant /*now*/) {}
  // The client does not read, or its link does not carry, in this time.
  virtual void on_unsteady(const Wire& /*wire*/, Instant /*from*/, Instant /*to*/) {}

  // Everything has come to rest, and everybody reads.
  virtual void judge(Instant /*now*/) {}

  std::vector<std::string> violations;
};

// A check that brings its own clients, and polls their connections.
class PollingWorkload : public Check {
 public:
  virtual bool is_done() const = 0;
};

}  // namespace rubus::sim
