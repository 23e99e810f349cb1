// When a cluster node may move its damaged store aside, and when it may delete that copy.
// Source: engine/decisions/0026-quarantine-and-repair.md.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/base/sorted.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/links/member_links.h"

namespace rubus {

// Requests a quarantine once a majority of the cluster, this node excluded, has announced that it
// holds the cluster metadata. Nodes that were damaged together therefore keep their stores instead
// of forming a new, empty cluster.
//
// The guard borrows the member links under a temporary id and only listens. Peers do not count a
// node that has not announced itself.
class QuarantineGuard {
 public:
  QuarantineGuard(JetStreamContext& context, MemberLinks& links);
  ~QuarantineGuard();
  QuarantineGuard(const QuarantineGuard&) = delete;
  QuarantineGuard& operator=(const QuarantineGuard&) = delete;

 private:
  void swap_handlers();
  void on_frame(MemberId from, std::string_view frame);

  JetStreamContext& context_;
  MemberLinks& links_;
  decltype(MemberLinks::on_joined) on_joined_;
  decltype(MemberLinks::on_left) on_left_;
  decltype(MemberLinks::on_frame) on_frame_;
  SortedSet<MemberId> intact_;
  std::uint64_t cluster_size_ = 0;
  bool has_requested_ = false;
};

// True if the cluster has removed this node's former member id and every stream lives on without
// it.
bool is_quarantine_redundant(const JetStreamContext& context);

}  // namespace rubus
