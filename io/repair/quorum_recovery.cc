#include "io/repair/quorum_recovery.h"

#include <algorithm>
#include <variant>

#include "engine/base/text_number.h"
#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/jetstream/catalogue/stored_group.h"
#include "engine/raft/own_entry.h"
#include "engine/seam/memory_log_id.h"
#include "engine/text/go_text.h"

namespace rubus::io {

namespace {

constexpr std::string_view unreadable_metadata =
    "the cluster metadata in this store is corrupt or from a newer release; use 'rubus stream copy "
    "NAME --from-store DIR'";

}  // namespace

QuorumRecovery::QuorumRecovery(BlockPool& blocks, StoredLogs& store, WallTime now)
    : blocks_(blocks) {
  store.open([this](const StoreEvent& event) {
    if (const auto* const log = std::get_if<LogFound>(&event)) {
      read(*log);
    } else if (const auto* const entries = std::get_if<EntriesFound>(&event)) {
      read(*entries);
    } else if (const auto* const failed = std::get_if<StoreFailed>(&event)) {
      error_ = failed->text;
    }
  });
  if (!error_.empty()) {
    return;
  }
  self_ = {store.identity()};
  if (!replicas_[catalogue_group].is_complete) {
    error_ = unreadable_metadata;
  } else if (catalogue_.find(self_) == nullptr) {
    error_ = "this is not the store of a cluster member";
  } else {
    plan(store, now);
  }
}

void QuorumRecovery::read(const LogFound& found) {
  const GroupId group = stored_group(found);
  if (found.log == cluster_identity_log) {
    cluster_id_ = found.vote.vote;
  } else if (group != GroupId()) {
    groups_[found.log] = group;
    replicas_[group] = {found.log, std::max<std::uint64_t>(found.vote.term, 1), found.checkpoint,
                        found.vote.is_whole};
  }
  for (const CheckpointPart& part : found.parts) {
    if (PackReader reader(part.bytes);
        group == catalogue_group && part.key == 0 && !catalogue_.read(reader)) {
      error_ = unreadable_metadata;
    }
  }
}

void QuorumRecovery::read(const EntriesFound& found) {
  const auto group = groups_.find(found.log);
  if (group == groups_.end()) {
    return;
  }
  Replica& replica = replicas_[group->second];
  for (const StoredEntry& entry : found.entries) {
    replica.term = std::max(replica.term, entry.term);
    replica.last_index = entry.index;
    if (group->second != catalogue_group || entry.bytes.view().starts_with('\0')) {
      continue;
    }
    if (CatalogueCommand command;
        entry.index > catalogue_.applied() && read_catalogue_entry(entry.bytes.view(), command)) {
      catalogue_.apply(entry.index, command);
    } else {
      error_ = unreadable_metadata;
    }
  }
}

// The identity is written first: after an interruption the former members are already refused, and
// a second run completes the rest.
void QuorumRecovery::plan(StoredLogs& store, WallTime now) {
  writes_.emplace_back(OpenLog{cluster_identity_log, false});
  writes_.emplace_back(
      SaveVote{cluster_identity_log, 1,
               std::max(cluster_id_ + 1, static_cast<std::uint64_t>(now.nanoseconds))});
  Replica& meta = replicas_[catalogue_group];
  make_only_voter(meta);
  for (const auto& [member, node] : catalogue_.nodes()) {
    report_ += "Server '" + visible_text(node.server_name) + "': ";
    report_ += member == self_ ? "the only member\n" : "refused until its store is emptied\n";
    if (member != self_) {
      append(meta, catalogue_entry(NodeGone{member, {}}));
    }
  }
  for (const auto& [name, group] : catalogue_.names()) {
    report_ += "Stream '" + visible_text(name.first + " > " + name.second) + "': ";
    report_ += plan_stream(store, group, *catalogue_.find(group)) + "\n";
  }
  report_ +=
      "Changes that only the other servers had stored are undone: streams, consumers, acks and\n"
      "deletions. New messages reuse the sequences of missing ones.\n";
}

std::string QuorumRecovery::plan_stream(StoredLogs& store, GroupId group,
                                        const CatalogueStream& stream) {
  const auto found = replicas_.find(group);
  if (found == replicas_.end() ||
      (found->second.last_index == 0 && !is_replicated_memory_log(found->second.log))) {
    return "LOST, this server has no copy; it stays offline until you delete it";
  }
  Replica& replica = found->second;
  StreamWanted assignment = current_assignment(group, stream);
  assignment.members = {self_};
  append(replicas_[catalogue_group], catalogue_entry(assignment));
  if (is_replicated_memory_log(replica.log)) {
    return "EMPTY, its messages and consumers were in memory";
  }
  make_only_voter(replica);
  if (!replica.is_complete) {
    return "INCOMPLETE, this replica was damaged or still catching up";
  }
  const bool was_alone = stream.members == assignment.members && stream.config.replicas == 1 &&
                         catalogue_.find_move(group) == nullptr;
  return "kept up to sequence " + number_text(store.find(replica.log.value)->last_sequence) +
         (was_alone ? "; this was its only replica" : "; later messages may be missing");
}

void QuorumRecovery::make_only_voter(Replica& replica) {
  writes_.emplace_back(SaveVote{replica.log, ++replica.term, self_.value});
  const Membership alone{{self_}, {}};
  append(replica, own_entry_bytes(&alone));
}

void QuorumRecovery::append(Replica& replica, const std::string& bytes) {
  writes_.emplace_back(AppendEntry{replica.log, ++replica.last_index, replica.term, 0, 0, 0,
                                   Slice::copy_of(blocks_, bytes), true});
}

}  // namespace rubus::io
