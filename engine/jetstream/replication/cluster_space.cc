#include "engine/jetstream/replication/cluster_space.h"

#include <iterator>

#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/jetstream/catalogue/node_frames.h"
#include "engine/meta/feature_level.h"
#include "engine/raft/group_table.h"

namespace rubus {

namespace {

constexpr Duration report_lifetime = seconds(3);

}  // namespace

void ClusterSpace::update() {
  if (std::exchange(was_full_, context_.is_disk_full) || context_.is_disk_full) {
    report();
  }
  for (auto at = full_until_.begin(); at != full_until_.end();) {
    at = at->second <= context_.step.now ? full_until_.erase(at) : std::next(at);
  }
  inform_groups();
}

void ClusterSpace::report() {
  const std::string frame =
      begin_node_frame(context_.is_disk_full ? NodeFrame::disk_full : NodeFrame::disk_has_space);
  for (const auto& [member, session] : links_.all()) {
    if (context_.catalogue->peer_level(member) >= feature::disk_reports) {
      send_node_frame(links_, context_.step.pool, member, frame);
    }
  }
}

void ClusterSpace::on_report(MemberId from, bool is_full) {
  if (is_full) {
    full_until_[from] = context_.step.now + report_lifetime;
  } else {
    full_until_.erase(from);
  }
  inform_groups();
}

void ClusterSpace::inform_groups() {
  SortedSet<MemberId> members;
  for (const auto& [member, until] : full_until_) {
    members.insert(member);
  }
  if (context_.is_disk_full) {
    members.insert(groups_.self());
  }
  if (!members.empty()) {
    for (const MemberId member : context_.catalogue->group().membership().voters) {
      if (member != groups_.self() && links_.find(member) == nullptr) {
        members.insert(member);
      }
    }
  }
  groups_.set_without_space(std::move(members));
}

std::vector<std::pair<GroupId, MemberId>> ClusterSpace::transfers() const {
  std::vector<std::pair<GroupId, MemberId>> found;
  if (!context_.is_disk_full) {
    return found;
  }
  std::as_const(groups_).for_each([&](const RaftGroup& group) {
    if (!group.is_leading() || !group.has_quorum_with_space()) {
      return;
    }
    for (const FollowerProgress& follower : group.followers()) {
      if (follower.match >= group.commit() && !full_until_.contains(follower.id) &&
          group.has_heir(follower.id)) {
        found.emplace_back(group.id(), follower.id);
        return;
      }
    }
  });
  return found;
}

}  // namespace rubus
