// ClusterIdentity: which cluster a store belongs to. Servers of different clusters refuse each
// other, because a follower deletes the streams that its leader's metadata lacks (ADR 40).
//
// It is stored as the vote of a log of its own, so it is known before any entry has been applied.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/jetstream/catalogue/greeting.h"
#include "engine/seam/store.h"

namespace rubus {

struct StepContext;

class ClusterIdentity {
 public:
  explicit ClusterIdentity(StepContext& step) : step_(step) {}

  // What `member` proposes as the origin of a cluster that has none.
  static std::uint64_t new_origin(MemberId member);

  void restore(const SaveVote& stored);
  // `origin` is committed, or 0.
  void set_origin(std::uint64_t origin);
  // True if `rubus recover` has created the peer's cluster from this one, or from none.
  bool is_succeeded_by(const Greeting& peer) const;
  void join(const Greeting& peer);

  void describe(Greeting& own) const;
  // Why the peer belongs to another cluster; empty if it does not.
  std::string_view difference(const Greeting& peer) const;

 private:
  bool has_other_origin(const Greeting& peer) const;
  void save();

  StepContext& step_;
  std::int64_t cluster_id_ = 0;
  std::uint64_t origin_ = 0;
};

}  // namespace rubus
