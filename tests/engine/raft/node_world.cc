#include "tests/engine/raft/node_world.h"

#include <array>
#include <utility>
#include <variant>

#include "engine/base/ensure.h"

namespace rubus::raft_test {

NodeWorld::NodeWorld(std::size_t nodes, std::size_t groups, bool has_full_disks)
    : groups_(groups), nodes_(nodes) {
  Membership members;
  for (std::size_t number = 0; number < nodes; ++number) {
    members.voters.push_back({number + 1});
  }
  for (Node& node : nodes_) {
    node.id = {static_cast<std::uint64_t>(&node - nodes_.data()) + 1};
    node.store = std::make_unique<MemoryStore>(pool_);
    node.table = std::make_unique<GroupTable>(RaftSettings(), pool_, node.id, node.id.value);
    node.inbox.resize(nodes);
    for (std::size_t sender = 0; sender < nodes; ++sender) {
      node.from.push_back(std::make_unique<FrameSplitter>(pool_, 1U << 20U));
    }
    StoreWishes wishes;
    node.table->begin_step(now_, wishes);
    node.table->on(SpaceChanged{has_full_disks});
    for (std::uint64_t group = 1; group <= groups; ++group) {
      RaftGroup& made = node.table->add({group}, {group + 5000});
      made.begin();
      made.found(members);
    }
    finish(node, wishes);
  }
}

void NodeWorld::finish(Node& node, StoreWishes& wishes) {
  bool goes_on = true;
  while (goes_on) {
    const std::vector<RaftNews> all = node.table->end_round();
    std::vector<StoreEvent> events;
    node.store->perform(wishes, events);
    wishes.clear();
    goes_on = !all.empty() || !events.empty();
    for (StoreEvent& event : events) {
      node.table->on(std::get<EntriesRead>(event));
    }
    for (const RaftNews& news : all) {
      if (const auto* const changed = std::get_if<LeaderChanged>(&news)) {
        if (changed->is_ours) {
          node.led.insert(changed->group.value);
        } else {
          node.led.erase(changed->group.value);
        }
      }
    }
  }
  node.table->end_step();
  for (const MemberId peer : node.table->peers_to_write()) {
    ByteQueue queue;
    node.table->write(peer, queue);
    ++writes;
    std::string& inbox = nodes_[peer.value - 1].inbox[node.id.value - 1];
    const bool is_lost = frames_lost > 0 && frames_lost-- > 0;
    std::array<ByteView, 16> views;
    while (!queue.empty()) {
      std::size_t size = 0;
      for (std::size_t at = 0, count = queue.gather(views); at < count; ++at) {
        inbox.append(is_lost ? std::string_view()
                             : std::string_view(views[at].data, views[at].size));
        size += views[at].size;
      }
      queue.consume(size);
      bytes_sent += size;
    }
  }
}

void NodeWorld::step(Node& node) {
  wakes += node.table->wake_at() <= now_ ? 1 : 0;
  StoreWishes wishes;
  node.table->begin_step(now_, wishes);
  std::vector<StoreEvent> events;
  node.store->flush(are_disks_stalled ? 0 : node.store->waiting(), events);
  for (const StoreEvent& event : events) {
    if (const auto* const entries = std::get_if<EntriesDurable>(&event)) {
      node.table->on(*entries);
    } else if (const auto* const vote = std::get_if<VoteDurable>(&event)) {
      node.table->on(*vote);
    }
  }
  for (std::size_t sender = 0; sender < node.inbox.size(); ++sender) {
    if (is_mid_frame && sender == 0 && node.id.value != 1) {
      if (nodes_[0].table != nullptr && now_.nanoseconds % milliseconds(100).nanoseconds == 0) {
        ensure(node.table->on_frame({1}, {}), "part of a frame is no error");
      }
      continue;
    }
    std::string all = std::exchange(node.inbox[sender], {});
    const std::size_t cut = all.empty() ? 0 : random_.below(all.size());
    for (const std::string& part : {all.substr(0, cut), all.substr(cut)}) {
      Slice bytes = Slice::copy_of(pool_, part);
      Slice frame;
      while (node.from[sender]->next(bytes, frame)) {
        ensure(node.table->on_frame({sender + 1}, frame), "nodes talk sense");
      }
    }
  }
  finish(node, wishes);
}

void NodeWorld::run(std::int64_t milliseconds_long) {
  for (; milliseconds_long > 0; --milliseconds_long) {
    now_ = now_ + milliseconds(1);
    for (Node& node : nodes_) {
      if (node.table != nullptr) {
        step(node);
      }
    }
  }
}

std::int64_t NodeWorld::run_until_led(std::int64_t limit) {
  std::int64_t elapsed = 0;
  for (; elapsed < limit && leaders() < groups_; ++elapsed) {
    run(1);
  }
  return elapsed;
}

std::size_t NodeWorld::propose(std::size_t number) {
  Node& node = nodes_[number];
  StoreWishes wishes;
  node.table->begin_step(now_, wishes);
  std::size_t taken = 0;
  for (std::uint64_t id = 1; id <= groups_; ++id) {
    RaftGroup* const group = node.table->use({id});
    if (group->may_propose()) {
      group->propose("an entry", {}, 0, true);
      ++taken;
    }
  }
  finish(node, wishes);
  return taken;
}

void NodeWorld::free_disks() {
  for (Node& node : nodes_) {
    StoreWishes wishes;
    node.table->begin_step(now_, wishes);
    node.table->on(SpaceChanged{false});
    finish(node, wishes);
  }
}

std::size_t NodeWorld::leave_half(std::size_t number) {
  Node& node = nodes_[number];
  const std::size_t count = node.led.size() / 2;
  for (std::size_t left = 0; left < count; ++left) {
    node.table->remove({*node.led.begin()});
    node.led.erase(node.led.begin());
  }
  return count;
}

std::size_t NodeWorld::leaders() const {
  std::size_t count = 0;
  for (const Node& node : nodes_) {
    count += node.table == nullptr ? 0 : node.led.size();
  }
  return count;
}

}  // namespace rubus::raft_test
