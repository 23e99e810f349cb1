// NodeWorld: whole nodes with many groups, joined by streams of bytes as in the server.
//
// Frames are written, cut anywhere and read again. Wires and disks take a millisecond.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "engine/base/random.h"
#include "engine/raft/group_table.h"
#include "tests/engine/raft/memory_store.h"

namespace rubus::raft_test {

class NodeWorld {
  BlockPool pool_;

 public:
  struct Node {
    MemberId id;
    std::unique_ptr<MemoryStore> store;
    std::unique_ptr<GroupTable> table;                 // null: it is down
    std::vector<std::unique_ptr<FrameSplitter>> from;  // by sender
    std::vector<std::string> inbox;                    // by sender, arrives with the next step
    std::size_t leads = 0;                             // groups that say so by LeaderChanged
    std::set<std::uint64_t> led;
  };

  NodeWorld(std::size_t nodes, std::size_t groups, bool has_full_disks = false);

  // Every node steps once a millisecond.
  void run(std::int64_t milliseconds_long);
  // Time goes by and nobody does anything, as when a machine was suspended.
  void suspend(Duration duration) { now_ = now_ + duration; }
  void free_disks();
  void stop(std::size_t node) { nodes_[node].table.reset(); }
  void disconnect(std::size_t node, std::size_t peer) {
    nodes_[node].table->on_disconnected(nodes_[peer].id);
  }
  // Returns how many milliseconds pass until every group has a leader, or `limit`.
  std::int64_t run_until_led(std::int64_t limit);
  // Proposes to every group that the node leads; returns how many took it.
  std::size_t propose(std::size_t node);
  // The node drops half of the groups that it leads; returns how many.
  std::size_t leave_half(std::size_t node);
  std::size_t leaders() const;  // groups that are led by somebody who is ready
  Node& node(std::size_t number) { return nodes_[number]; }

  std::uint64_t bytes_sent = 0;
  std::uint64_t writes = 0;
  bool are_disks_stalled = false;
  std::uint64_t frames_lost = 0;  // of the next that are sent: so many are dropped
  bool is_mid_frame = false;      // frames stay queued behind a large one from the first node
  std::uint64_t wakes = 0;        // steps that a node had asked for

 private:
  void step(Node& node);
  void finish(Node& node, StoreWishes& wishes);

  const std::size_t groups_;
  Instant now_{seconds(50).nanoseconds};
  RandomStream random_{1, "cuts"};
  std::vector<Node> nodes_;
};

}  // namespace rubus::raft_test
