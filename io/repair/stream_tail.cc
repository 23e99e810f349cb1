#include "io/repair/stream_tail.h"

#include <algorithm>
#include <functional>
#include <iterator>
#include <map>

#include "engine/consumer/progress_steps.h"
#include "engine/jetstream/replication/transfer_progress.h"
#include "engine/mqtt_state/protocol.h"
#include "engine/stream/message_view.h"
#include "engine/stream/publish_headers.h"
#include "io/disk/stored_logs.h"

namespace rubus::io {

namespace {

bool has_kind(const StoredEntry& entry, EntryKind kind) {
  return EntryKind{PackReader(entry.bytes.view()).byte()} == kind;
}

bool is_rollup(const StoredEntry& entry) {
  if (!has_kind(entry, EntryKind::message)) {
    return false;
  }
  const std::optional<MessageView> message = read_message(entry.bytes.view());
  return message.has_value() && message->header_size != 0 &&
         !read_publish_headers(message->headers()).rollup.empty();
}

bool replay_entry(OfflineStream& stream, const StoredEntry& entry) {
  const bool belongs_to_raft = entry.bytes.view().starts_with('\0');
  return belongs_to_raft || stream.apply(entry.bytes, entry.sequence);
}

SequenceSet sequences_of(const MessageTable& messages) {
  SequenceSet sequences;
  for (std::uint64_t at = messages.next(messages.first()); at < messages.end();
       at = messages.next(at + 1)) {
    sequences.add(at, at);
  }
  return sequences;
}

bool contains_all(const MessageTable& all, const SequenceSet& some) {
  for (const auto [first, last] : some.ranges()) {
    for (std::uint64_t at = first; at <= last; ++at) {
      if (!all.has(at)) {
        return false;
      }
    }
  }
  return true;
}

// Null unless the entry deletes one.
const Consumer* deleted_consumer(const StoredEntry& entry, OfflineStream& stream) {
  PackReader reader(entry.bytes.view());
  return EntryKind{reader.byte()} == EntryKind::consumer_deleted
             ? stream.host().state().consumers().find(static_cast<std::uint32_t>(reader.number()))
             : nullptr;
}

}  // namespace

// Tells which entries are deletions that can be undone.
class StreamTail::Deletions {
 public:
  Deletions(const std::vector<StoredEntry>& entries, bool is_mqtt_state)
      : is_mqtt_state_(is_mqtt_state) {
    for (const StoredEntry& entry : entries) {
      PackReader reader(entry.bytes.view());
      const EntryKind kind{reader.byte()};
      ConsumerEntry created;
      if ((kind == EntryKind::consumer_config || kind == EntryKind::consumer_restored) &&
          created.read(reader)) {
        last_created_[created.name] = entry.index;
      }
    }
  }

  // In the MQTT state, a publish clears a retained message, and undoing that would repeat an old
  // command to its device.
  bool removes_messages(const StoredEntry& entry) const {
    return has_kind(entry, EntryKind::purged) ||
           (has_kind(entry, EntryKind::deleted) && !is_mqtt_state_);
  }

  // Deleting a consumer removes messages from an interest stream. It stands if another consumer
  // takes the name, because the stream would otherwise discard the messages for that one.
  bool can_undo(const StoredEntry& entry, OfflineStream& before) const {
    const Consumer* const consumer = deleted_consumer(entry, before);
    if (consumer == nullptr) {
      return removes_messages(entry);
    }
    const auto created = last_created_.find(consumer->name());
    return before.stream().config().retention == Retention::interest &&
           (created == last_created_.end() || created->second < entry.index);
  }

 private:
  const bool is_mqtt_state_;
  std::map<std::string, std::uint64_t, std::less<>> last_created_;  // index, by consumer name
};

void StreamTail::add(const LogFound& found) {
  std::ranges::copy_if(found.parts, std::back_inserter(parts_),
                       [](const CheckpointPart& part) { return part.key != raft_state_key; });
  has_received_snapshot_ = TransferProgress::take_from(parts_).index != 0;
  if (found.checkpoint == 0) {
    parts_.clear();  // the rows of an interrupted first snapshot
  }
}

std::uint64_t StreamTail::remove_replaced_entries(StoredLogs& store, LogId log) {
  StoredLogs::Messages stored;
  std::uint64_t next = 0;
  const auto replaced = std::ranges::find_if(entries_, [&](const StoredEntry& entry) {
    if (entry.sequence != 0 && entry.sequence >= next) {
      next = entry.sequence;
      stored = store.read(log, next);
    }
    const auto found = stored.find(entry.sequence);
    return found != stored.end() && found->second.view() != entry.bytes.view();
  });
  const std::uint64_t index = replaced == entries_.end() ? 0 : replaced->index;
  entries_.erase(replaced, entries_.end());
  return index;
}

std::optional<StreamIdentity> StreamTail::first_identity() const {
  if (!parts_.empty()) {
    const auto root = std::ranges::find(parts_, std::uint64_t{0}, &CheckpointPart::key);
    return root == parts_.end() ? std::nullopt : read_stream_identity(root->bytes);
  }
  const auto first = std::ranges::find_if(
      entries_, [](const StoredEntry& entry) { return has_kind(entry, EntryKind::stream_config); });
  return first == entries_.end() ? std::nullopt : read_stream_identity(first->bytes.view());
}

std::optional<StreamConfig> StreamTail::config() const {
  std::optional<StreamIdentity> identity = first_identity();
  for (const StoredEntry& entry : entries_) {
    if (has_kind(entry, EntryKind::stream_config)) {
      identity = read_stream_identity(entry.bytes.view());
    }
  }
  return identity.has_value() ? std::optional(identity->config) : std::nullopt;
}

// Null: the checkpoint is unreadable.
std::unique_ptr<OfflineStream> StreamTail::open(BlockPool& blocks) const {
  const std::optional<StreamIdentity> identity = first_identity();
  if (!identity.has_value()) {
    return nullptr;
  }
  auto stream = std::make_unique<OfflineStream>(blocks, *identity);
  return parts_.empty() || stream->restore_to_read(parts_) ? std::move(stream) : nullptr;
}

std::unique_ptr<OfflineStream> StreamTail::replay(BlockPool& blocks) const {
  std::unique_ptr<OfflineStream> stream = open(blocks);
  const auto applies = [&stream](const StoredEntry& entry) { return replay_entry(*stream, entry); };
  return stream != nullptr && std::ranges::all_of(entries_, applies) ? std::move(stream) : nullptr;
}

// Consumers receive only committed messages, so a logged delivery proves a commit.
std::uint64_t StreamTail::known_commit() const {
  std::uint64_t delivered = 0;
  for (auto entry = entries_.rbegin(); entry != entries_.rend(); ++entry) {
    if (entry->sequence != 0 && entry->sequence <= delivered) {
      return entry->index;
    }
    if (PackReader reader(entry->bytes.view()); EntryKind{reader.byte()} == EntryKind::progress) {
      reader.signed_number();
      for (ProgressReader steps(reader.text()); steps.next();) {
        if (steps.event() == nullptr && steps.is_delivery()) {
          delivered = std::max(delivered, steps.sequence());
        }
      }
    }
  }
  return 0;
}

std::uint64_t StreamTail::unconfirmed_rollups() const {
  const std::uint64_t commit = known_commit();
  std::optional<StreamIdentity> identity = first_identity();
  std::uint64_t count = 0;
  for (const StoredEntry& entry : entries_) {
    if (has_kind(entry, EntryKind::stream_config)) {
      identity = read_stream_identity(entry.bytes.view());
    } else if (entry.index > commit && identity.has_value() && identity->config.allow_rollup &&
               is_rollup(entry)) {
      ++count;
    }
  }
  return count;
}

std::optional<StreamTail::Logged> StreamTail::replay_as_logged(BlockPool& blocks,
                                                               const Deletions& deletions) const {
  const std::uint64_t commit = known_commit();
  const auto may_delete = [&](const StoredEntry& entry) {
    return entry.index > commit &&
           (deletions.removes_messages(entry) || has_kind(entry, EntryKind::consumer_deleted));
  };
  const std::unique_ptr<OfflineStream> stream =
      std::ranges::any_of(entries_, may_delete) ? open(blocks) : nullptr;
  if (stream == nullptr) {
    return std::nullopt;
  }
  const MessageTable& messages = stream->stream().messages();
  const TrimQueue& trims = stream->stream().trims();
  std::uint64_t first_deletion = 0;
  for (const StoredEntry& entry : entries_) {
    const std::uint64_t messages_before = messages.messages();
    const std::size_t trims_before = trims.size();
    const bool can_undo = entry.index > commit && deletions.can_undo(entry, *stream);
    if (!replay_entry(*stream, entry)) {
      return std::nullopt;  // the server will not serve this replica either
    }
    if (first_deletion == 0 && can_undo &&
        (messages.messages() < messages_before || trims.size() > trims_before)) {
      first_deletion = entry.index;
    }
  }
  if (first_deletion == 0) {
    return std::nullopt;
  }
  return Logged{first_deletion, sequences_of(messages), messages.end(), trims.size()};
}

// Replays the entries as logged, and then without the deletions. Only one index is in memory at a
// time, because the command runs within the server's memory limit.
std::optional<StreamTail::Rewrite> StreamTail::without_unconfirmed_deletions(
    BlockPool& blocks) const {
  const std::optional<StreamIdentity> identity = first_identity();
  const Deletions deletions(
      entries_, identity.has_value() && identity->config.name == mqtt_state::state_stream_name);
  const std::optional<Logged> logged = replay_as_logged(blocks, deletions);
  if (!logged.has_value()) {
    return std::nullopt;
  }
  const std::unique_ptr<OfflineStream> kept = open(blocks);
  Rewrite rewrite;
  rewrite.after = logged->first_deletion - 1;
  for (const StoredEntry& entry : entries_) {
    // Later progress would skip the kept messages, so consumers receive those deliveries again.
    // The next leader repeats the slices of the trims that remain.
    const bool is_omitted =
        has_kind(entry, EntryKind::progress) || has_kind(entry, EntryKind::trimmed);
    if (entry.index <= rewrite.after) {
      replay_entry(*kept, entry);
    } else if (deletions.can_undo(entry, *kept)) {
      if (const Consumer* const consumer = deleted_consumer(entry, *kept)) {
        rewrite.kept_consumers.emplace_back(consumer->name());
      }
    } else if (!is_omitted) {
      rewrite.is_harmless = rewrite.is_harmless && replay_entry(*kept, entry);
      rewrite.entries.push_back(entry);
    }
  }
  const MessageTable& all = kept->stream().messages();
  rewrite.is_harmless =
      rewrite.is_harmless && all.end() == logged->end && contains_all(all, logged->messages);
  rewrite.kept_messages = rewrite.is_harmless ? all.messages() - logged->messages.count() : 0;
  const bool undoes_trim = logged->trims > kept->stream().trims().size();
  if (rewrite.is_harmless && rewrite.kept_messages == 0 && !undoes_trim) {
    return std::nullopt;
  }
  return rewrite;
}

}  // namespace rubus::io
