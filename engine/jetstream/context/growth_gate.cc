#include "engine/jetstream/context/growth_gate.h"

#include <algorithm>
#include <utility>

#include "engine/raft/raft_group.h"

namespace rubus {

MemoryLoad GrowthGate::own_load() const {
  return {budget_.limit(), budget_.state(), consumer_bytes_, budget_.used(MemoryUse::message_ids)};
}

bool GrowthGate::admits(const RaftGroup* group, Growth growth, std::uint64_t bytes) const {
  if (!own_load().admits(growth, bytes)) {
    return false;
  }
  return group == nullptr ||
         std::ranges::all_of(group->followers(), [&](const FollowerProgress& follower) {
           const auto peer = peers_.find(follower.id);
           return peer == peers_.end() || peer->second.load.admits(growth, bytes) ||
                  !group->is_there(follower);
         });
}

bool GrowthGate::all_servers_admit(Growth growth, std::uint64_t bytes) const {
  return own_load().admits(growth, bytes) && std::ranges::all_of(peers_, [&](const auto& peer) {
           return peer.second.load.admits(growth, bytes);
         });
}

void GrowthGate::charge(const RaftGroup* group, std::uint64_t bytes) {
  charge_.add(bytes);
  charge_followers(group, bytes, false);
}

void GrowthGate::charge_consumer(const RaftGroup* group, std::uint64_t bytes) {
  charge_.add(bytes);
  consumer_bytes_ += bytes;
  charge_followers(group, bytes, true);
}

void GrowthGate::charge_followers(const RaftGroup* group, std::uint64_t bytes, bool is_consumer) {
  if (group == nullptr) {
    return;
  }
  for (const FollowerProgress& follower : group->followers()) {
    if (const auto peer = peers_.find(follower.id); peer != peers_.end()) {
      MemoryLoad& load = peer->second.load;
      load.state += bytes;
      load.consumers += is_consumer ? bytes : 0;
      are_peers_ample_ = are_peers_ample_ && load.is_ample();
    }
  }
}

void GrowthGate::set_counted(std::uint64_t total, std::uint64_t consumers, ReplicaSizes replicas) {
  charge_.set(total);
  consumer_bytes_ = consumers;
  replicas_ = std::move(replicas);
}

void GrowthGate::on_report(MemberId from, MemoryReport report) {
  peers_[from] = std::move(report);
  review_peers();
}

void GrowthGate::on_left(MemberId member) {
  peers_.erase(member);
  review_peers();
}

void GrowthGate::review_peers() {
  are_peers_ample_ =
      std::ranges::all_of(peers_, [](const auto& peer) { return peer.second.load.is_ample(); });
}

}  // namespace rubus
