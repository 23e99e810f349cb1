#include "engine/jetstream/catalogue/cluster_identity.h"

#include <algorithm>

#include "engine/jetstream/catalogue/stored_group.h"
#include "engine/jetstream/context/jetstream_context.h"

namespace rubus {

namespace {

// The vote's term holds the origin. It has 56 bits, and earlier releases write 1.
constexpr std::uint64_t no_origin_term = 1;
constexpr unsigned unused_bits = 9;

}  // namespace

std::uint64_t ClusterIdentity::new_origin(MemberId member) {
  return member.value % (std::uint64_t{1} << (64 - unused_bits)) + no_origin_term + 1;
}

void ClusterIdentity::restore(const SaveVote& stored) {
  cluster_id_ = static_cast<std::int64_t>(stored.vote);
  origin_ = stored.term > no_origin_term ? stored.term : 0;
}

void ClusterIdentity::set_origin(std::uint64_t origin) {
  if (origin != 0 && origin != origin_) {
    origin_ = origin;
    save();
  }
}

bool ClusterIdentity::is_succeeded_by(const Greeting& peer) const {
  return peer.cluster_id > cluster_id_ && !has_other_origin(peer);
}

void ClusterIdentity::join(const Greeting& peer) {
  cluster_id_ = peer.cluster_id;
  save();
}

void ClusterIdentity::describe(Greeting& own) const {
  own.cluster_id = cluster_id_;
  own.origin = origin_;
}

std::string_view ClusterIdentity::difference(const Greeting& peer) const {
  if (has_other_origin(peer)) {
    return "its store belongs to a cluster that bootstrapped separately; check that every server "
           "has its volume, and see 'Two clusters' in docs/recovery.md";
  }
  return peer.is_founded && peer.cluster_id != cluster_id_
             ? "its store has another cluster identity because of 'rubus recover'"
             : "";
}

bool ClusterIdentity::has_other_origin(const Greeting& peer) const {
  return origin_ != 0 && peer.origin != 0 && peer.origin != origin_;
}

void ClusterIdentity::save() {
  step_.store->list.emplace_back(OpenLog{cluster_identity_log, false});
  step_.store->list.emplace_back(SaveVote{cluster_identity_log, std::max(origin_, no_origin_term),
                                          static_cast<std::uint64_t>(cluster_id_)});
}

}  // namespace rubus
