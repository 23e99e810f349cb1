#include "engine/jetstream/replication/snapshot_desk.h"

#include <algorithm>
#include <tuple>

#include "engine/base/ensure.h"
#include "engine/base/text_number.h"
#include "engine/jetstream/host/stream_label.h"
#include "engine/jetstream/host/stream_table.h"

namespace rubus {

namespace {

constexpr std::size_t piece_bytes = std::size_t{256} << 10U;
constexpr std::size_t size_bytes = 8;
constexpr Duration patience = seconds(5);  // with a node that asks for nothing more
constexpr std::uint64_t head_bytes_max = std::uint64_t{512} << 20U;

std::string head_of(const std::vector<CheckpointPart>& parts) {
  std::string head(size_bytes, '\0');
  PackWriter writer(head);
  writer.number(parts.size());
  for (const CheckpointPart& part : parts) {
    writer.number(part.key);
    writer.text(part.bytes);
  }
  for (std::size_t at = 0; at < size_bytes; ++at) {
    head[at] = static_cast<char>(head.size() >> (8 * at) & 0xFFU);
  }
  return head;
}

std::uint64_t size_in(std::string_view head) {
  std::uint64_t size = 0;
  for (std::size_t at = 0; at < size_bytes; ++at) {
    size |= std::uint64_t{static_cast<unsigned char>(head[at])} << (8 * at);
  }
  return size;
}

// Drops every message before `end` that is not in `kept`.
void drop_all_but(const MessageTable& kept, std::uint64_t end, LogId log, StoreWishes& store) {
  for (std::uint64_t at = 1; at < end;) {
    const std::uint64_t next = std::min(kept.next(at), end);
    if (next > at) {
      store.list.emplace_back(DropMessages{log, at, next - 1});
    }
    for (at = next; at < end && kept.has(at); ++at) {
    }
  }
}

// What the snapshot lacks was deleted by committed entries. The follower frees that space first,
// because its disk may not hold the old and the new messages together.
void make_space(const StreamHost* before, const StreamHost& incoming, RaftGroup& group,
                StoreWishes& store) {
  const MessageTable& kept = incoming.stream().messages();
  const std::uint64_t first_new = before == nullptr ? 1 : before->committed() + 1;
  if (first_new < kept.end() && kept.next(first_new) < kept.end()) {
    group.expect_snapshot_messages();
  }
  if (!group.is_whole() && group.can_store_messages()) {
    return;  // a damaged log stays untouched as long as possible
  }
  drop_all_but(kept, kept.end(), group.log_id(), store);
  // Drops take effect with a checkpoint. This one repeats the current state.
  SaveCheckpoint unchanged{group.log_id(), group.checkpoint().at.index, {}};
  unchanged.is_compressed = incoming.stream().config().compression != Compression::none;
  store.list.emplace_back(std::move(unchanged));
}

}  // namespace

void SnapshotDesk::forget(GroupId group) {
  for (auto at = sending_.begin(); at != sending_.end();) {
    at = at->first.first == group ? sending_.erase(at) : std::next(at);
  }
  receiving_.erase(group);
  catching_up_.erase(group);
}

void SnapshotDesk::sweep() {
  for (auto at = sending_.begin(); at != sending_.end();) {
    const bool has_ended = !at->second.is_reading && !is_wanted(at->first);
    if (has_ended) {
      catching_up_[at->first.first] = at->second.made_at + patience;
    }
    at = has_ended ? sending_.erase(at) : std::next(at);
  }
  for (auto at = catching_up_.begin(); at != catching_up_.end();) {
    at = at->second <= context_.step.now ? catching_up_.erase(at) : std::next(at);
  }
  for (auto at = receiving_.begin(); at != receiving_.end();) {
    const RaftGroup* const group = groups_.find(at->first);
    const bool is_obsolete = group == nullptr || group->commit() >= at->second.at.index;
    at = is_obsolete ? receiving_.erase(at) : std::next(at);
  }
  start_waiting();
}

// The block pool counts the pieces.
void SnapshotDesk::charge_memory() {
  std::uint64_t bytes = 0;
  for (const auto& [way, sending] : sending_) {
    bytes += sending.head_bytes;
  }
  for (const auto& [group, receiving] : receiving_) {
    bytes += receiving.head.size() + receiving.stream_bytes;
  }
  memory_.set(bytes);
}

// ---- the node that leads ------------------------------------------------------------------------

bool SnapshotDesk::is_wanted(const Way& way) const {
  const RaftGroup* const group = groups_.find(way.first);
  return group != nullptr && group->role() == RaftRole::leader &&
         std::ranges::any_of(group->followers(), [&way](const FollowerProgress& each) {
           return each.id == way.second && each.state == FollowerProgress::State::snapshot;
         });
}

// Stalled transfers have a share of their own: a follower with a full disk may need a later
// snapshot to free space.
bool SnapshotDesk::has_capacity(MemberId follower) const {
  std::uint64_t active = 0;
  std::uint64_t stalled = 0;
  for (const auto& [way, sending] : sending_) {
    if (way.second == follower && sending.made_at + patience > context_.step.now) {
      active += sending.head_bytes + (sending.is_last ? sending.piece.size() : piece_bytes);
    } else if (way.second == follower) {
      stalled += sending.head_bytes + sending.piece.size();
    }
  }
  const MemoryBudget& memory = context_.step.memory;
  return active < memory.share(32, 32U << 20U) && stalled < memory.limit() / 8;
}

void SnapshotDesk::start_waiting() {
  for (auto at = waiting_.begin(); at != waiting_.end();) {
    const Way way{at->second, at->first};
    if (!is_wanted(way)) {
      at = waiting_.erase(at);
    } else if (has_capacity(way.second)) {
      at = waiting_.erase(at);
      begin(way);
    } else {
      at = waiting_.upper_bound({way.second, GroupId{UINT64_MAX}});
    }
  }
  charge_memory();
}

void SnapshotDesk::on(const SnapshotWanted& wanted) {
  const Way way{wanted.group, wanted.to};
  const auto found = sending_.find(way);
  if (found == sending_.end()) {
    waiting_.insert({wanted.to, wanted.group});
    start_waiting();
    return;
  }
  if ((wanted.offset == 0 && found->second.offset != 0) ||
      found->second.at != groups_.find(wanted.group)->checkpoint().at) {
    begin(way);
    return;
  }
  Sending& sending = found->second;
  if (sending.is_reading) {
    return;
  }
  if (wanted.offset == sending.offset + sending.piece.size() && !sending.is_last) {
    sending.offset = wanted.offset;
    make_piece(way, sending);
  } else if (wanted.offset == sending.offset) {
    send(way, sending);
  } else {
    sending_.erase(found);  // nobody knows any more what stood there: it begins anew
  }
}

bool SnapshotDesk::needs_checkpoint(GroupId group) const {
  const auto first = sending_.lower_bound({group, {}});
  return catching_up_.contains(group) || std::any_of(first, sending_.end(), [&](const auto& each) {
           return each.first.first == group && each.second.made_at + patience > context_.step.now;
         });
}

void SnapshotDesk::begin(const Way& way) {
  const LogId log = groups_.log_of(way.first);
  const StreamHost* const host = streams_.find(log);
  const ReadTicket ticket{++context_.reads_made};
  reading_[ticket] = way;
  Sending& sending = sending_[way] = {};
  sending.head_bytes = host == nullptr ? 0 : host->stream().memory_bytes() / 2;
  sending.at = groups_.find(way.first)->checkpoint().at;
  sending.is_reading = true;
  sending.made_at = context_.step.now;
  context_.step.store->list.emplace_back(ReadCheckpoint{ticket, log});
}

bool SnapshotDesk::on(CheckpointRead& read) {
  const auto asked = reading_.find(read.ticket);
  if (asked == reading_.end()) {
    return false;
  }
  const Way way = asked->second;
  reading_.erase(asked);
  const auto found = sending_.find(way);
  if (found != sending_.end() && (!found->second.is_reading || found->second.offset != 0)) {
    return true;  // the transfer was restarted, and the other read has answered
  }
  const StreamHost* const home = streams_.find(read.log);
  if (found == sending_.end() || home == nullptr || read.is_damaged ||
      read.index != found->second.at.index) {
    sending_.erase(way);  // there is a newer one, and the other will ask again
    return true;
  }
  Sending& sending = found->second;
  sending.is_reading = false;
  std::erase_if(read.parts, [](const CheckpointPart& part) { return part.key == raft_state_key; });
  sending.head = head_of(read.parts);
  sending.head_bytes = sending.head.size();
  sending.last = home->committed();
  make_piece(way, sending);
  return true;
}

void SnapshotDesk::make_piece(const Way& way, Sending& sending) {
  sending.made_at = context_.step.now;
  if (sending.offset < sending.head.size()) {
    sending.piece = Slice::copy_of(
        context_.step.pool, std::string_view(sending.head).substr(sending.offset, piece_bytes));
    send(way, sending);
    return;
  }
  std::string().swap(sending.head);
  sending.head_bytes = 0;
  sending.is_reading = true;
  const auto position = [](const Sending& of) {
    return std::tuple(of.at, of.offset, of.next, of.last);
  };
  context_.read(groups_.log_of(way.first), sending.next, sending.last, piece_bytes,
                [this, way, position, asked_at = position(sending)](MessagesRead& read) {
                  // A transfer that was restarted meanwhile needs other bytes.
                  const auto found = sending_.find(way);
                  if (found != sending_.end() && position(found->second) == asked_at) {
                    on_messages(way, read);
                  }
                });
}

void SnapshotDesk::on_messages(const Way& way, MessagesRead& read) {
  const auto found = sending_.find(way);
  if (found == sending_.end() || !found->second.is_reading) {
    return;
  }
  Sending& sending = found->second;
  sending.is_reading = false;
  std::string bytes;
  PackWriter writer(bytes);
  for (const StoredMessage& message : read.messages) {
    writer.number(message.sequence);
    writer.text(message.bytes.view());
    sending.next = message.sequence + 1;
  }
  sending.next = std::max(sending.next, read.damaged + 1);
  sending.is_last = (read.messages.empty() && read.damaged == 0) || sending.next > sending.last;
  sending.piece = Slice::copy_of(context_.step.pool, bytes);
  send(way, sending);
  if (sending.is_last) {
    start_waiting();
  }
}

void SnapshotDesk::send(const Way& way, const Sending& sending) {
  if (RaftGroup* const group = groups_.use(way.first)) {
    group->send_snapshot(way.second, sending.at, sending.offset, sending.piece, sending.is_last);
  }
}

// ---- the node that lags -------------------------------------------------------------------------

void SnapshotDesk::on(SnapshotArrived& arrived) {
  Receiving& receiving = receiving_[arrived.group];
  if (arrived.offset == 0) {
    receiving = {};
    receiving.at = arrived.at;
  }
  bool is_right = receiving.at == arrived.at && receiving.offset == arrived.offset;
  receiving.offset += arrived.bytes.size();
  if (is_right && receiving.stream == nullptr) {
    receiving.head.append(arrived.bytes.view());
    is_right = take_head(arrived.group, receiving);
  } else if (is_right) {
    is_right = take_messages(arrived.group, receiving, arrived.bytes);
  }
  if (!is_right) {
    context_.step.log(LogLevel::error,
                      "JetStream " + stream_label(streams_, groups_.log_of(arrived.group)) +
                          ": rejected an invalid snapshot from the leader; if this repeats, "
                          "compare the versions and accounts of the servers");
    receiving_.erase(arrived.group);
  } else if (arrived.is_last) {
    install(arrived.group, receiving);
    receiving_.erase(arrived.group);
  }
  charge_memory();
}

// False: the bytes are wrong.
bool SnapshotDesk::take_head(GroupId group, Receiving& receiving) {
  if (receiving.head_size == 0 && receiving.head.size() >= size_bytes) {
    receiving.head_size = size_in(receiving.head);
  }
  if (receiving.head.size() < size_bytes || receiving.head.size() < receiving.head_size) {
    return receiving.head_size <= head_bytes_max;
  }
  PackReader reader(std::string_view(receiving.head).substr(size_bytes));
  for (std::uint64_t left = reader.count(); left > 0; --left) {
    const std::uint64_t key = reader.number();
    receiving.parts.push_back({key, std::string(reader.text())});
  }
  if (!reader.is_done()) {
    return false;
  }
  std::string().swap(receiving.head);
  receiving.stream = streams_.build(groups_.log_of(group), receiving.at.index, receiving.parts);
  if (receiving.stream == nullptr) {
    return false;
  }
  receiving.stream_bytes = receiving.head_size + receiving.stream->stream().memory_bytes();
  make_space(streams_.find(groups_.log_of(group)), *receiving.stream, *groups_.use(group),
             *context_.step.store);
  return true;
}

// What the stream has here already, and is certain, need not be written again.
bool SnapshotDesk::take_messages(GroupId group, Receiving& receiving, const Slice& bytes) {
  const StreamHost* const before = streams_.find(groups_.log_of(group));
  const MessageTable& wanted = receiving.stream->stream().messages();
  PackReader reader(bytes.view());
  while (!reader.failed() && !reader.is_done()) {
    const std::uint64_t sequence = reader.number();
    const std::string_view text = reader.text();
    const bool is_here = before != nullptr && sequence <= before->committed() &&
                         before->stream().messages().has(sequence);
    if (!reader.failed() && wanted.has(sequence) && !is_here) {
      const auto at = static_cast<std::size_t>(text.data() - bytes.data());
      context_.step.store->list.emplace_back(
          AdoptMessage{groups_.log_of(group), sequence, bytes.part(at, text.size())});
    }
  }
  return !reader.failed();
}

void SnapshotDesk::install(GroupId group, Receiving& receiving) {
  if (receiving.stream == nullptr || !groups_.use(group)->install_snapshot()) {
    return;
  }
  const LogId log = groups_.log_of(group);
  SaveCheckpoint checkpoint{log, receiving.at.index, std::move(receiving.parts), true};
  groups_.find(group)->write_state(
      checkpoint.parts.emplace_back(CheckpointPart{raft_state_key, {}}).bytes, receiving.at.index);
  // Before the checkpoint, which makes the drops permanent.
  const MessageTable& kept = receiving.stream->stream().messages();
  drop_all_but(kept, kept.end(), log, *context_.step.store);
  context_.step.store->list.emplace_back(std::move(checkpoint));
  streams_.install(std::move(receiving.stream));
}

}  // namespace rubus
