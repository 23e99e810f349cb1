#include "io/repair/stream_salvage.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/consumer/consumer_config_json.h"
#include "engine/consumer/progress_steps.h"
#include "engine/stream/stream_config_json.h"

namespace rubus::io {

namespace {

EntryKind entry_kind_of(const StoredEntry& entry) {
  return static_cast<EntryKind>(PackReader(entry.bytes.view()).byte());
}

StreamIdentity placeholder_identity(const AccountChoices& accounts, std::uint64_t log) {
  const std::string name = "RECOVERED_" + number_text(log);
  StreamIdentity identity{
      accounts.account_of(name).value_or(std::string(global_account_name)), {}, {}};
  identity.config.name = name;
  identity.config.subjects = {identity.config.name};
  return identity;
}

}  // namespace

std::optional<StreamIdentity> StreamSalvage::find_identity() {
  if (const auto root = log_.parts.find(0); root != log_.parts.end()) {
    root_ = journal_.read_part(root->second);
  }
  std::optional<StreamIdentity> identity = read_stream_identity(root_);
  SalvageCursor entries(journal_, log_, SalvageCursor::Of::entries);
  for (const StoredEntry* entry = entries.seek(1); entry != nullptr && !identity.has_value();
       entry = entries.seek(entry->index + 1)) {
    identity = read_stream_identity(entry->bytes.view());
  }
  return identity;
}

bool StreamSalvage::rebuild(const AccountChoices& accounts) {
  const std::optional<StreamIdentity> found = find_identity();
  const StreamIdentity identity = found.value_or(placeholder_identity(accounts, log_.id));
  report_.account = identity.account;
  report_.name = identity.config.name;
  report_.is_config_lost = !found.has_value();
  if (!restore_checkpoint(identity)) {
    report_.is_checkpoint_lost = !log_.parts.empty() || log_.parts_sum != 0;
    start_from_messages(identity);
    restore_consumers(identity);
  }
  replay();
  fill_to(log_.last_sequence);
  return !stream_->host().is_ended() &&
         (found.has_value() || log_.last_index > 0 || !stream_->stream().messages().empty());
}

bool StreamSalvage::restore_checkpoint(const StreamIdentity& identity) {
  if (!log_.has_whole_checkpoint()) {
    return false;
  }
  std::vector<CheckpointPart> parts;
  parts.reserve(log_.parts.size());
  for (const auto& [key, part] : log_.parts) {
    parts.push_back({key, journal_.read_part(part)});
  }
  stream_ = std::make_unique<OfflineStream>(blocks_, identity);
  return stream_->restore(std::move(parts));
}

void StreamSalvage::start_from_messages(const StreamIdentity& identity) {
  StreamIdentity start = identity;
  start.config.first_sequence =
      log_.dropped.next_missing(std::max<std::uint64_t>(identity.config.first_sequence, 1));
  stream_ = std::make_unique<OfflineStream>(blocks_, start);
  stream_->apply_new(EntryKind::stream_config, [&identity](PackWriter& writer) {
    writer.text(identity.account);
    writer.signed_number(identity.created.nanoseconds);
    writer.text(stored_text(identity.config));
  });
}

// Without its index a checkpoint restores as a stream without messages, which has its consumers.
void StreamSalvage::restore_consumers(const StreamIdentity& identity) {
  OfflineStream saved(blocks_, identity);
  std::vector<CheckpointPart> parts{{0, root_}};
  for (const auto& [key, part] : log_.parts) {
    if (ConsumerCheckpoint::is_chain_part(key)) {
      parts.push_back({key, journal_.read_part(part)});
    }
  }
  if (root_.empty() || !saved.restore(std::move(parts))) {
    return;
  }
  fill_to(saved.stream().last_sequence());
  for (const auto& each : saved.host().consumers()) {
    const Consumer& state = each.second->state();
    stream_->apply_new(EntryKind::consumer_config, [&state](PackWriter& writer) {
      writer.number(state.number());
      writer.text(state.name());
      writer.signed_number(state.created().nanoseconds);
      writer.text(stored_text(state.config()));
    });
    std::string progress;
    PackWriter writer(progress);
    state.write(writer);
    PackReader reader(progress);
    ConsumerHost* const copy = stream_->host().find_consumer(state.number());
    ensure(copy != nullptr && copy->state().read(reader, {}), "a consumer reads what it wrote");
    copy->state().reconcile();
  }
}

void StreamSalvage::replay() {
  SalvageCursor entries(journal_, log_, SalvageCursor::Of::entries);
  SalvageCursor ahead(journal_, log_, SalvageCursor::Of::entries);
  std::uint64_t next = log_.root_index + 1;
  for (const StoredEntry* entry = entries.seek(next); entry != nullptr;
       entry = entries.seek(next)) {
    report_.lost_entries += entry->index - next;
    next = entry->index + 1;
    const EntryKind kind = entry_kind_of(*entry);
    if (kind == EntryKind::message) {
      fill_to(entry->sequence);
    } else if (kind == EntryKind::progress) {
      apply_progress(entry->bytes.view());
    } else if (kind == EntryKind::batch) {
      skip_batch_if_incomplete(*entry, ahead);
    } else if (kind == EntryKind::skipped) {
      // After a gap its sequence is unknown, and it must not take that of a readable message.
      const std::uint64_t sequence = stream_->stream().last_sequence() + 1;
      const StoredEntry* const message = messages_.seek(sequence);
      if (sequence > log_.last_sequence && message == nullptr) {
        stream_->skip();
      }
    } else {
      stream_->apply(entry->bytes, 0);
    }
  }
  report_.lost_entries += log_.last_index + 1 - std::min(next, log_.last_index + 1);
}

// An atomic batch is stored whole or not at all.
void StreamSalvage::skip_batch_if_incomplete(const StoredEntry& start, SalvageCursor& ahead) {
  PackReader reader(start.bytes.view());
  reader.byte();
  std::uint64_t missing = reader.number();
  const std::uint64_t last = start.index + missing;
  std::vector<std::uint64_t> sequences;
  bool was_dropped = false;  // by an earlier start, after a crash
  for (const StoredEntry* entry = ahead.seek(start.index + 1);
       entry != nullptr && entry->index <= last; entry = ahead.seek(entry->index + 1)) {
    was_dropped = entry_kind_of(*entry) == EntryKind::batch_dropped;
    if (was_dropped) {
      break;
    }
    --missing;
    sequences.push_back(entry->sequence);
  }
  for (const std::uint64_t sequence : sequences) {
    if (missing > 0 && sequence != 0) {
      incomplete_batches_.add(sequence, sequence);
      if (!was_dropped) {
        report_.lost_messages.add(sequence, sequence);
      }
    }
  }
}

void StreamSalvage::apply_progress(std::string_view bytes) {
  PackReader reader(bytes);
  reader.byte();
  const WallTime wall{reader.signed_number()};
  for (ProgressReader steps(reader.text()); steps.next();) {
    ConsumerHost* const consumer = stream_->host().find_consumer(steps.consumer());
    fill_to(steps.sequence());
    if (consumer == nullptr) {
      lost_consumers_.insert(steps.consumer());
    } else if (const ConsumerEvent* const event = steps.event()) {
      stream_->record(*consumer, *event, wall);
    } else if (steps.is_delivery()) {
      stream_->deliver(*consumer, steps.sequence(), wall);
    } else {
      stream_->acknowledge(*consumer, steps.sequence(), wall);
    }
  }
}

// Stores the messages up to `sequence`, from their entries or from copies made by compaction.
void StreamSalvage::fill_to(std::uint64_t sequence) {
  for (std::uint64_t next = stream_->stream().last_sequence() + 1; next <= sequence; ++next) {
    if (!log_.dropped.has(next) && !incomplete_batches_.has(next)) {
      const StoredEntry* const message = messages_.seek(next);
      if (message != nullptr && message->sequence == next && stream_->apply(message->bytes, next)) {
        continue;
      }
      report_.lost_messages.add(next, next);
    }
    stream_->skip();
  }
}

SaveCheckpoint StreamSalvage::finish(const std::function<void(const StoredEntry&)>& keep) {
  if (StreamConfig config = stream_->stream().config();
      std::exchange(config.is_restoring, false) && report_.lost_entries > 0) {
    // The entry that completed its restore may be lost, and the server would then delete it.
    const StreamIdentity identity{stream_->host().account().name(), stream_->stream().created(),
                                  config};
    stream_->apply_new(StreamIdentity::kind,
                       [&identity](PackWriter& writer) { identity.write(writer); });
  }
  const MessageTable& table = stream_->stream().messages();
  SalvageCursor messages(journal_, log_, SalvageCursor::Of::messages);
  for (std::uint64_t at = table.first(); at < table.end(); at = table.next(at + 1)) {
    const StoredEntry* const message = messages.seek(at);
    if (log_.dropped.has(at)) {
      stream_->remove(at);
    } else if (message == nullptr || message->sequence != at) {
      report_.lost_messages.add(at, at);
      stream_->remove(at);
    } else {
      if (report_.is_config_lost && report_.first_subject.empty()) {
        report_.first_subject = read_message(message->bytes.view()).value_or(MessageView()).subject;
      }
      keep(*message);
    }
  }
  report_.messages = table.messages();
  report_.last_sequence = stream_->stream().last_sequence();
  report_.consumers = stream_->host().state().consumers().counts().listed;
  report_.lost_consumers = lost_consumers_.size();
  return stream_->checkpoint();
}

}  // namespace rubus::io
