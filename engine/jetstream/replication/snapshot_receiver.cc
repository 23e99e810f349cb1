#include "engine/jetstream/replication/snapshot_receiver.h"

#include <algorithm>
#include <utility>

#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/jetstream/catalogue/node_frames.h"
#include "engine/jetstream/host/stream_label.h"
#include "engine/jetstream/host/stream_table.h"
#include "engine/seam/memory_log_id.h"
#include "engine/stream/index/table_gaps.h"

namespace rubus {

namespace {

constexpr std::uint64_t resident_part_bytes_max = std::uint64_t{512} << 20U;
constexpr std::uint64_t work_per_adopted_message = 40;

// The follower has to know which sequences the snapshot has before it has read the staged rows.
void complete_old_summaries(const SortedMap<std::uint64_t, std::uint16_t>& row_counts,
                            std::vector<CheckpointPart>& parts) {
  if (std::ranges::any_of(parts, index_keys::is_summary_block, &CheckpointPart::key)) {
    return;  // the checkpoint that writes the first block completes every summary
  }
  std::ranges::sort(parts, {}, &CheckpointPart::key);
  std::vector<CheckpointPart> added;
  for (const auto& [first, row_count] : row_counts) {
    const std::uint64_t key = index_keys::summary(first);
    const auto found = std::ranges::lower_bound(parts, key, {}, &CheckpointPart::key);
    CheckpointPart& summary = found != parts.end() && found->key == key
                                  ? *found
                                  : added.emplace_back(CheckpointPart{key, {}});
    if (!MessagePage::is_complete_summary(summary.bytes)) {
      MessagePage::complete_summary(summary.bytes, row_count);
    }
  }
  parts.insert(parts.end(), added.begin(), added.end());
}

}  // namespace

void SnapshotReceiver::restore(LogId log, const TransferProgress& progress) {
  if (progress.sequence != 0 && !is_replicated_memory_log(log)) {
    saved_[log] = progress;
  }
}

void SnapshotReceiver::on(const BacklogChanged& changed) {
  groups_.set_store_behind(changed.is_high);
  for (const auto& [id, transfer] : transfers_) {
    if (RaftGroup* const group = groups_.use(id)) {
      group->ask_for_next_piece();
    }
  }
}

void SnapshotReceiver::forget(GroupId group) {
  transfers_.erase(group);
  charge_memory();
}

void SnapshotReceiver::sweep() {
  erase_if(transfers_, [this](const auto& each) {
    const RaftGroup* const group = groups_.find(each.first);
    return group == nullptr || group->commit() >= each.second.at.index;
  });
  erase_if(saved_, [this](const auto& each) {
    const RaftGroup* const group = groups_.find_by_log(each.first);
    return group == nullptr || group->commit() >= each.second.index;
  });
  charge_memory();
}

bool SnapshotReceiver::is_staging(GroupId group) const { return unloaded_.contains(group); }

std::vector<GroupId> SnapshotReceiver::take_unloaded() {
  std::vector<GroupId> groups;
  erase_if(unloaded_, [&](const auto& each) {
    if (!transfers_.contains(each.first)) {
      groups.push_back(each.first);
    }
    return !transfers_.contains(each.first);
  });
  return groups;
}

// The block pool counts the pieces.
void SnapshotReceiver::charge_memory() {
  std::uint64_t bytes = 0;
  for (const auto& [group, transfer] : transfers_) {
    bytes += transfer.head.memory_bytes() + transfer.part_bytes + transfer.stream_bytes +
             transfer.staged.size() * 2 * sizeof(DeferredPart);
  }
  memory_.set(bytes);
}

std::uint64_t SnapshotReceiver::known_until(GroupId group) const {
  const StreamHost* const host = streams_.find(groups_.log_of(group));
  const auto unloaded = unloaded_.find(group);
  return host != nullptr ? host->committed() : unloaded != unloaded_.end() ? unloaded->second : 0;
}

// Up to the last message written, a later checkpoint of the same leader has no message that the
// earlier one lacked.
void SnapshotReceiver::begin(const SnapshotArrived& arrived, Transfer& transfer) {
  const Transfer earlier = std::exchange(transfer, {});
  transfer.at = arrived.at;
  transfer.adopted = arrived.at.index >= earlier.at.index ? earlier.adopted : 0;
  transfer.unsaved_gaps = earlier.unsaved_gaps;
  const RaftGroup& group = *groups_.find(arrived.group);
  if (const auto saved = saved_.find(group.log_id());
      saved != saved_.end() && saved->second.term == group.term() &&
      saved->second.index <= arrived.at.index &&
      saved->second.log_end <= group.log().last().index) {
    transfer.adopted = std::max(transfer.adopted, saved->second.sequence);
  }
}

void SnapshotReceiver::on(SnapshotArrived& arrived) {
  Transfer& transfer = transfers_[arrived.group];
  if (arrived.offset == 0) {
    begin(arrived, transfer);
  }
  bool is_valid = transfer.at == arrived.at && transfer.offset == arrived.offset;
  transfer.offset += arrived.bytes.size();
  const bool has_messages = transfer.stream != nullptr;
  if (is_valid) {
    is_valid = has_messages ? take_messages(arrived.group, transfer, arrived.bytes)
                            : take_head(arrived.group, transfer, arrived.bytes);
  }
  if (!is_valid) {
    context_.step.log(LogLevel::error,
                      "JetStream " + stream_label(streams_, groups_.log_of(arrived.group)) +
                          ": rejected an invalid snapshot from the leader; if this repeats, "
                          "compare the versions and accounts of the servers");
  } else if (arrived.is_last) {
    install(arrived.group, transfer);
  } else if (has_messages && saves_after_piece(arrived.group, transfer)) {
    save_progress(arrived.group, transfer);
  }
  if (!is_valid || arrived.is_last) {
    transfers_.erase(arrived.group);
  }
  charge_memory();
}

bool SnapshotReceiver::take_head(GroupId group, Transfer& transfer, const Slice& bytes) {
  std::vector<CheckpointPart> parts;
  if (!transfer.head.add(bytes.view(), parts) ||
      std::ranges::any_of(parts, [](const CheckpointPart& part) {
        return part.key == index_keys::generation ||
               (is_deferrable_part(part.key) && part.key >= index_keys::second_generation);
      })) {
    return false;
  }
  const LogId log = groups_.log_of(group);
  if (!transfer.generation.has_value() && !is_replicated_memory_log(log) &&
      transfer.head.size() > context_.step.memory.cap(shares::window, std::uint64_t{4} << 20U)) {
    transfer.generation = streams_.index_generation(log) ^ index_keys::second_generation;
    unload(group);
  }
  if (transfer.generation.has_value()) {
    stage_rows(group, transfer, parts);
  }
  for (CheckpointPart& part : parts) {
    transfer.part_bytes += 2 * sizeof(CheckpointPart) + part.bytes.size();
    transfer.parts.push_back(std::move(part));
  }
  return transfer.head.is_done()
             ? build(group, transfer)
             : transfer.part_bytes + transfer.head.memory_bytes() <= resident_part_bytes_max;
}

void SnapshotReceiver::unload(GroupId group) {
  const std::uint64_t committed = known_until(group);
  unloaded_[group] = committed;
  streams_.drop(groups_.log_of(group));
  groups_.use(group)->pause_applying();
}

// Moves the rows out of `parts`, into the current checkpoint.
void SnapshotReceiver::stage_rows(GroupId group, Transfer& transfer,
                                  std::vector<CheckpointPart>& parts) {
  SaveCheckpoint staging{groups_.log_of(group), groups_.find(group)->checkpoint().at.index, {}};
  std::vector<CheckpointPart> others;
  for (CheckpointPart& part : parts) {
    if (!is_deferrable_part(part.key)) {
      others.push_back(std::move(part));
      continue;
    }
    const std::uint64_t row_count = PackReader(part.bytes).number();
    transfer.row_counts[part.key >> 1U] =
        static_cast<std::uint16_t>(std::min<std::uint64_t>(row_count, MessagePage::rows_max));
    part.key |= *transfer.generation;
    transfer.staged.push_back({part.key, static_cast<std::uint32_t>(part.bytes.size())});
    staging.parts.push_back(std::move(part));
  }
  parts = std::move(others);
  if (!staging.parts.empty()) {
    context_.step.store->list.emplace_back(std::move(staging));
  }
}

bool SnapshotReceiver::build(GroupId group, Transfer& transfer) {
  if (transfer.generation.has_value()) {
    complete_old_summaries(std::exchange(transfer.row_counts, {}), transfer.parts);
    std::ranges::sort(transfer.staged, {}, &DeferredPart::key);
    if (transfer.generation != 0) {
      transfer.parts.push_back({index_keys::generation, "2"});
    }
  }
  transfer.stream =
      streams_.build(groups_.log_of(group), transfer.at.index, transfer.parts, transfer.staged);
  if (transfer.stream == nullptr) {
    return false;
  }
  transfer.stream_bytes = transfer.stream->stream().memory_bytes();
  transfer.known_until = known_until(group);
  if (const StreamHost* const host = streams_.find(groups_.log_of(group))) {
    transfer.known_until =
        std::min(transfer.known_until,
                 last_shared(host->stream().messages(), transfer.stream->stream().messages()));
  }
  transfer.known_until = std::max(transfer.known_until, transfer.adopted);
  make_space(group, transfer);
  tell_known_messages(group, transfer);
  return true;
}

// What the snapshot lacks was deleted by committed entries. The follower frees that space first,
// because its disk or memory may not hold the old and the new messages together.
void SnapshotReceiver::make_space(GroupId id, Transfer& transfer) {
  RaftGroup& group = *groups_.use(id);
  const MessageTable& kept = transfer.stream->stream().messages();
  if (kept.next(transfer.known_until + 1) < kept.end()) {
    group.expect_snapshot_messages();
  }
  if (!group.is_whole() && group.can_store_messages() &&
      !is_replicated_memory_log(group.log_id())) {
    return;  // a damaged log stays untouched as long as possible
  }
  drop_all_but(kept, group.log_id(), *context_.step.store);
  save_progress(id, transfer);
}

void SnapshotReceiver::tell_known_messages(GroupId group, const Transfer& transfer) {
  const MemberId leader = groups_.find(group)->leader();
  if (transfer.known_until > 0 &&
      context_.catalogue->peer_level(leader) >= feature::snapshot_skips) {
    std::string index;
    PackWriter(index).number(transfer.at.index);
    send_node_frame(links_, context_.step.pool, leader,
                    stream_note(NodeFrame::snapshot_skip, {transfer.known_until, group, index}));
  }
}

// A committed message that the snapshot still has was never removed here, so it is not written
// again.
bool SnapshotReceiver::take_messages(GroupId group, Transfer& transfer, const Slice& bytes) {
  const MessageTable& wanted = transfer.stream->stream().messages();
  const LogId log = groups_.log_of(group);
  StoreWishes& store = *context_.step.store;
  PackReader reader(bytes.view());
  while (!reader.failed() && !reader.is_done()) {
    const std::uint64_t sequence = reader.number();
    const std::string_view text = reader.text();
    if (!reader.failed() && sequence > transfer.known_until && wanted.has(sequence)) {
      const auto at = static_cast<std::size_t>(text.data() - bytes.data());
      store.list.emplace_back(AdoptMessage{log, sequence, bytes.part(at, text.size())});
      transfer.unsaved_gaps += std::exchange(transfer.adopted, sequence) + 1 == sequence ? 0U : 1U;
      context_.step.work.charge(work_per_adopted_message);
    }
  }
  return !reader.failed();
}

// The store records each gap as a drop, and the last checkpoint must not be left with them all.
// That is the only reason to touch a damaged log.
bool SnapshotReceiver::saves_after_piece(GroupId id, const Transfer& transfer) const {
  const RaftGroup& group = *groups_.find(id);
  return !is_replicated_memory_log(group.log_id()) &&
         (!is_store_damaged_ || group.is_whole() ||
          transfer.unsaved_gaps > context_.step.options->work_per_step / 16);
}

// Repeats the current checkpoint, with which drops take effect.
void SnapshotReceiver::save_progress(GroupId id, Transfer& transfer) {
  const RaftGroup& group = *groups_.find(id);
  SaveCheckpoint unchanged{group.log_id(), group.checkpoint().at.index, {}};
  unchanged.is_compressed = transfer.stream->stream().config().compression != Compression::none;
  if (!is_replicated_memory_log(group.log_id())) {
    TransferProgress& progress = saved_[group.log_id()];
    progress = {group.term(), transfer.at.index, transfer.adopted, group.log().last().index};
    unchanged.parts.push_back(progress.encode());
  }
  context_.step.store->list.emplace_back(std::move(unchanged));
  transfer.unsaved_gaps = 0;
}

void SnapshotReceiver::install(GroupId group, Transfer& transfer) {
  if (transfer.stream == nullptr || !groups_.use(group)->install_snapshot(transfer.at)) {
    return;
  }
  const LogId log = groups_.log_of(group);
  SaveCheckpoint checkpoint{log, transfer.at.index, std::move(transfer.parts), true};
  groups_.find(group)->write_state(
      checkpoint.parts.emplace_back(CheckpointPart{raft_state_key, {}}).bytes, transfer.at.index);
  checkpoint.spared.reserve(transfer.staged.size());
  for (const DeferredPart& part : transfer.staged) {
    checkpoint.spared.push_back(part.key);
  }
  // Before the checkpoint, which makes the drops permanent.
  drop_all_but(transfer.stream->stream().messages(), log, *context_.step.store);
  context_.step.store->list.emplace_back(std::move(checkpoint));
  streams_.install(std::move(transfer.stream));
  unloaded_.erase(group);
}

}  // namespace rubus
