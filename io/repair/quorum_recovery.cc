#include "io/repair/quorum_recovery.h"

#include <algorithm>
#include <variant>

#include "engine/base/text_number.h"
#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/jetstream/catalogue/stored_group.h"
#include "engine/meta/saved_catalogue.h"
#include "engine/raft/own_entry.h"
#include "engine/seam/memory_log_id.h"
#include "engine/text/go_text.h"

namespace rubus::io {

namespace {

constexpr std::string_view unreadable_metadata =
    "the cluster metadata in this store is corrupt or from a newer release; use 'rubus stream copy "
    "NAME --from-store DIR'";

// Zero and negative values mean no limit.
void widen_limit(std::int64_t& limit, std::int64_t other) {
  if (limit > 0 && (other <= 0 || other > limit)) {
    limit = other;
  }
}

void widen_limits(StreamConfig& config, const StreamConfig& other) {
  widen_limit(config.max_messages, other.max_messages);
  widen_limit(config.max_bytes, other.max_bytes);
  widen_limit(config.max_messages_per_subject, other.max_messages_per_subject);
  widen_limit(config.max_age.nanoseconds, other.max_age.nanoseconds);
  if (other.retention == Retention::limits) {
    config.retention = Retention::limits;
  }
}

}  // namespace

QuorumRecovery::QuorumRecovery(BlockPool& blocks, StoredLogs& store, WallTime now,
                               UnconfirmedDeletions deletions, bool has_lost_end)
    : blocks_(blocks), deletions_(deletions), has_lost_end_(has_lost_end) {
  store.open([this](const StoreEvent& event) {
    if (const auto* const log = std::get_if<LogFound>(&event)) {
      read(*log);
    } else if (const auto* const entries = std::get_if<EntriesFound>(&event)) {
      read(*entries);
    } else if (const auto* const failed = std::get_if<StoreFailed>(&event)) {
      error_ = failed->text;
    }
  });
  if (error_.empty()) {
    replay_metadata();
  }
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
    origin_term_ = std::max(origin_term_, found.vote.term);
  } else if (group != GroupId()) {
    groups_[found.log] = group;
    replicas_[group] = {found.log, std::max<std::uint64_t>(found.vote.term, 1), found.checkpoint,
                        found.vote.is_whole};
    replicas_[group].tail.add(found);
  }
  if (group == catalogue_group && !found.parts.empty() &&
      !read_catalogue_checkpoint(found.parts, catalogue_)) {
    error_ = unreadable_metadata;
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
    if (group->second != catalogue_group) {
      replica.tail.add(entry);
    } else if (!entry.bytes.view().starts_with('\0')) {
      metadata_entries_.push_back(entry);
    }
  }
}

// A server drops its replica when it learns that the deletion is committed. It creates one only for
// a committed assignment, whose index is the group's ID.
bool QuorumRecovery::is_unconfirmed_deletion(std::uint64_t index,
                                             const CatalogueCommand& command) const {
  const auto* const deletion = std::get_if<StreamUnwanted>(&command);
  return deletion != nullptr && replicas_.contains(deletion->group) &&
         replicas_.rbegin()->first.value < index;
}

// The log is truncated at the first unconfirmed deletion: this server has acted on nothing after
// it.
void QuorumRecovery::replay_metadata() {
  for (const StoredEntry& entry : metadata_entries_) {
    CatalogueCommand command;
    if (entry.index <= catalogue_.applied() || !read_catalogue_entry(entry.bytes.view(), command)) {
      error_ = unreadable_metadata;
      return;
    }
    if (deletions_ == UnconfirmedDeletions::undo && is_unconfirmed_deletion(entry.index, command)) {
      if (undeleted_.empty()) {
        Replica& meta = replicas_[catalogue_group];
        meta.last_index = entry.index - 1;
        rewrites_.emplace_back().emplace_back(DropSuffix{meta.log, meta.last_index, 1});
      }
      undeleted_.insert(std::get<StreamUnwanted>(command).group);
    } else if (undeleted_.empty()) {
      catalogue_.apply(entry.index, command);
    }
  }
}

// The identity is written first: after an interruption the former members are already refused, and
// a second run completes the rest.
std::string QuorumRecovery::write(const BlockingDisk& disk) const {
  StoreSettings settings;
  settings.append_only = true;  // safe on every file system
  StoreWriter writer(blocks_, settings, disk);
  writer.submit(OpenLog{cluster_identity_log, false}, 0);
  writer.submit(SaveVote{cluster_identity_log, origin_term_, cluster_id_}, 0);
  for (const std::vector<StoreWish>& rewrite : rewrites_) {
    writer.submit_atomically(rewrite);
  }
  for (const StoreWish& request : writes_) {
    writer.submit(request, 0);
  }
  writer.finish();
  return writer.error();
}

void QuorumRecovery::plan(StoredLogs& store, WallTime now) {
  cluster_id_ = std::max(cluster_id_ + 1, static_cast<std::uint64_t>(now.nanoseconds));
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
    report_ += plan_stream(store, group, *catalogue_.find(group));
    report_ += undeleted_.contains(group) ? "; its unconfirmed deletion is UNDONE\n" : "\n";
  }
  report_ +=
      "Changes that only the other servers had stored are undone: streams, consumers, acks and\n"
      "deletions. New messages reuse the sequences of missing ones.\n"
      "Other changes in this store are APPLIED even if they were never committed: publishes,\n"
      "acks, expiries and consumer updates, with the messages that they remove, and\n"
      "consumer deletions that are not named above.\n";
}

std::string QuorumRecovery::plan_stream(StoredLogs& store, GroupId group,
                                        const CatalogueStream& stream) {
  const auto found = replicas_.find(group);
  if (found == replicas_.end() ||
      (found->second.last_index == 0 && !is_replicated_memory_log(found->second.log))) {
    return "LOST, this server has no copy; it stays offline until you delete it";
  }
  Replica& replica = found->second;
  if (const std::uint64_t index = replica.tail.remove_replaced_entries(store, replica.log)) {
    replica.last_index = index - 1;
    rewrites_.emplace_back().emplace_back(DropSuffix{replica.log, replica.last_index, 1});
  }
  assign(group, stream, replica);
  if (is_replicated_memory_log(replica.log)) {
    return "EMPTY, its messages were in memory";
  }
  const bool was_alone = stream.members == std::vector{self_} && stream.config.replicas == 1 &&
                         catalogue_.find_move(group) == nullptr;
  std::string remarks =
      was_alone || deletions_ == UnconfirmedDeletions::apply ? "" : undo_deletions(replica);
  if (const std::uint64_t rollups = was_alone ? 0 : replica.tail.unconfirmed_rollups();
      rollups > 0) {
    remarks += "; " + number_text(rollups) +
               (rollups == 1 ? " unconfirmed rollup is" : " unconfirmed rollups are") + " APPLIED";
  }
  if (!(replica.tail.config().value_or(stream.config) == stream.config)) {
    remarks += "; an update was in progress and the wider limits apply: CHECK its configuration";
  }
  make_only_voter(replica);
  if (!replica.is_complete) {
    return "INCOMPLETE, this replica was damaged or still catching up" + remarks;
  }
  if (const std::string damage = store.find_corrupt_message(replica.log); !damage.empty()) {
    remarks += "; INCOMPLETE, " + damage;
  }
  return describe_messages(*store.find(replica.log.value), replica) +
         (was_alone ? "; this was its only replica" : "; later messages may be missing") + remarks;
}

// A lost end can have held the copies or the checkpoint for which older segments were deleted.
// An interrupted snapshot has dropped messages of the old state, and added others.
std::string QuorumRecovery::describe_messages(const Log& log, const Replica& replica) const {
  if (!has_lost_end_ && !replica.tail.has_received_snapshot()) {
    return "kept up to sequence " + number_text(log.last_sequence);
  }
  const std::unique_ptr<OfflineStream> replayed = replica.tail.replay(blocks_);
  if (replayed == nullptr) {
    return "INCOMPLETE, its log is unreadable";
  }
  const MessageTable& messages = replayed->stream().messages();
  std::uint64_t missing = 0;
  std::uint64_t first_missing = 0;
  for (std::uint64_t at = messages.next(messages.first()); at < messages.end();
       at = messages.next(at + 1)) {
    if (!log.messages.holder(at).has_value() && missing++ == 0) {
      first_missing = at;
    }
  }
  return (missing == 0 ? "kept"
                       : "INCOMPLETE, it lacks " + number_text(missing) +
                             " of its messages, the first at sequence " +
                             number_text(first_missing) + "; kept") +
         " up to sequence " + number_text(replayed->stream().last_sequence());
}

// The metadata can be uncommitted, and either it or the replica can lag, so the wider limits count.
// Subjects follow the metadata, because they must not overlap with those of other streams.
void QuorumRecovery::assign(GroupId group, const CatalogueStream& stream, const Replica& replica) {
  StreamWanted assignment = current_assignment(group, stream);
  assignment.members = {self_};
  assignment.config = replica.tail.config().value_or(stream.config);
  assignment.config.subjects = stream.config.subjects;
  widen_limits(assignment.config, stream.config);
  if (stream.config.is_restoring && !assignment.config.is_restoring) {
    append(replicas_[catalogue_group], catalogue_entry(RestoreEnded{group, true}));
  }
  append(replicas_[catalogue_group], catalogue_entry(assignment));
}

// Returns a remark for the report.
std::string QuorumRecovery::undo_deletions(Replica& replica) {
  const auto rewrite = replica.tail.without_unconfirmed_deletions(blocks_);
  if (!rewrite.has_value()) {
    return {};
  }
  if (!rewrite->is_harmless) {
    return "; an unconfirmed deletion is APPLIED, because later changes depend on it";
  }
  std::vector<StoreWish>& requests = rewrites_.emplace_back();
  replica.last_index = rewrite->after;
  requests.emplace_back(DropSuffix{replica.log, rewrite->after, 1});
  for (const StoredEntry& entry : rewrite->entries) {
    requests.emplace_back(AppendEntry{replica.log, ++replica.last_index, entry.term, entry.sequence,
                                      0, 0, entry.bytes, true});
  }
  std::string remark = "; the unconfirmed deletion of " + number_text(rewrite->kept_messages) +
                       (rewrite->kept_messages == 1 ? " message" : " messages") + " is UNDONE";
  for (const std::string& name : rewrite->kept_consumers) {
    remark += "; consumer '" + visible_text(name) + "' is back";
  }
  return remark;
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
