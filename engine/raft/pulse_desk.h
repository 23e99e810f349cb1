// PulseDesk: how leaders of many groups show to their followers that they live, at the price of one
// small frame to each node.
//
// A pulse names the groups whose term or commit changed since the last one, and the sum over all
// that this node claims towards that peer. While the sums agree, one word stands for every group:
// idle groups cost nothing. When they differ (a lost frame, a restart) everything is told anew.
// Source: architecture.md section 6.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <utility>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/base/time.h"
#include "engine/raft/follower_progress.h"
#include "engine/raft/raft_frame.h"
#include "engine/raft/raft_types.h"

namespace rubus {

inline constexpr std::size_t claims_max = 1U << 17U;  // of one peer

class PulseDesk {
 public:
  // ---- towards followers ------------------------------------------------------------------------
  // What this node claims of a group from now on, towards its followers and nobody else; term 0:
  // nothing.
  void claim(const LeaderClaim& claim, std::span<const FollowerProgress> followers);
  bool speaks() const;
  // The next pulse to each peer that follows something. Nothing was heard of what was not taken.
  std::vector<std::pair<MemberId, Pulse>> next_pulses(std::uint64_t number);
  // False: nobody knows this peer.
  bool on(MemberId peer, const PulseReply& reply);

  // ---- towards leaders --------------------------------------------------------------------------
  // False: there is more than anybody leads.
  bool on(MemberId peer, const Pulse& pulse, Instant now, PulseReply& reply);
  // Bulk data arrived from the peer. Its next heartbeat may be queued behind more of it.
  void on_bulk_data(MemberId peer, Instant now);
  // Its earlier pulses no longer show that it is alive.
  void on_disconnected(MemberId peer);
  // Who says that it leads the group, and when it was last heard to.
  struct Heard {
    MemberId leader;  // 0: nobody
    LeaderClaim claim;
    Instant at;
  };
  Heard heard(GroupId group) const;
  // When the peer last said which groups it leads, and this node had got all of it.
  Instant heard_at(MemberId peer) const;

 private:
  using Claims = SortedMap<GroupId, LeaderClaim>;
  struct Peer {
    Claims said;                 // by us
    SortedSet<GroupId> changed;  // since the last pulse
    std::uint64_t said_sum = 0;
    bool is_new = true;  // the next pulse tells all

    Claims heard;  // by it
    std::uint64_t heard_sum = 0;
    Instant heard_at;  // when the sums agreed last, or bulk data arrived soon after
    Instant agreed_at;
  };
  static void put(Claims& claims, std::uint64_t& sum, const LeaderClaim& claim);

  SortedMap<MemberId, Peer> peers_;
};

}  // namespace rubus
