#include "engine/jetstream/replication/orphaned_replies.h"

#include <algorithm>
#include <utility>

#include "engine/accounts/accounts.h"
#include "engine/jetstream/host/stream_host.h"
#include "engine/jetstream/readers/status_block.h"

namespace rubus {

void OrphanedReplies::adopt(StreamHost& host) {
  host.dismiss_publishers();
  PendingReplies& replies = host.replica().replies();
  if (replies.empty()) {
    return;
  }
  const RaftGroup& group = host.log().group();
  forget(group.id());
  memory_.add(replies.bytes());
  orphans_[group.id()] = {host.account().name(), replies.term(), replies.take_held()};
  on_commit(group);
}

OrphanedReplies::Orphans OrphanedReplies::take(GroupId group) {
  auto node = orphans_.extract(group);
  if (node.empty()) {
    return {};
  }
  memory_.set(memory_.bytes() - node.mapped().held.bytes());
  return std::move(node.mapped());
}

// A truncation alone proves nothing: a member that still has the entries can be elected. Once an
// entry of a later term is committed, no further entry of the earlier term can be.
void OrphanedReplies::on_commit(const RaftGroup& group) {
  const auto found = orphans_.find(group.id());
  const LogTail& log = group.log();
  const std::uint64_t commit = std::max(group.commit(), log.base().index);
  if (found == orphans_.end() || log.term_at(commit) <= found->second.term) {
    return;
  }
  const Orphans orphans = take(group.id());
  Account* const account = context_.accounts.find(orphans.account);
  if (account == nullptr || log.base().term > orphans.term) {
    return;  // a snapshot does not say which entries it stands for
  }
  const std::uint64_t last_kept = log.last_at_most(commit, orphans.term).index;
  orphans.held.for_each([&](const HeldAnswers::Answer& answer) {
    if (answer.index <= last_kept) {
      context_.post.send(*account, answer.subject, answer.payload);
    } else if (answer.wrote_after >= last_kept) {
      context_.post.send(*account, answer.subject, {}, no_responders_block, {});
    }
  });
}

}  // namespace rubus
