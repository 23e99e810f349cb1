// What a stream is made of again after a restart: its newest checkpoint, and the entries behind it.
#include <algorithm>

#include "engine/base/ensure.h"
#include "engine/consumer/consumer_config_json.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/host/stream_host.h"
#include "engine/stream/stream_config_json.h"

namespace rubus {

namespace {

// Keys of a checkpoint's parts: the root, and two for each page of messages.
constexpr std::uint64_t root_key = 0;
constexpr std::uint64_t rows_key(std::uint64_t first) { return first << 1U; }
constexpr std::uint64_t gone_key(std::uint64_t first) { return first << 1U | 1U; }
// Parts of the duplicate window count up from here, above the key of any page.
constexpr std::uint64_t first_ids_key = std::uint64_t{0xFF} << 56U;

std::string page_rows(const MessagePage& page, const SubjectTable& subjects) {
  std::string bytes;
  PackWriter writer(bytes);
  page.write_rows(writer, subjects);
  return bytes;
}

std::string page_gone(const MessagePage& page) {
  std::string bytes;
  PackWriter writer(bytes);
  page.write_gone(writer);
  return bytes;
}

// Of the two entries that hold only a time, exactly the clock correction lowers it.
bool apply_time(Stream& stream, PackReader& reader, EntryKind kind) {
  const WallTime time{reader.signed_number()};
  const bool is_earlier = time < stream.last_time();
  if (reader.failed() || is_earlier != (kind == EntryKind::clock_set_back)) {
    return false;
  }
  is_earlier ? stream.set_clock_back(time) : stream.skip(time);
  return true;
}

}  // namespace

std::optional<StreamIdentity> read_stream_identity(std::string_view bytes) {
  PackReader reader(bytes);
  StreamIdentity identity;
  const bool is_one = reader.byte() == static_cast<std::uint8_t>(EntryKind::stream_config);
  identity.account = reader.text();
  identity.created = {reader.signed_number()};
  const std::string_view config = reader.text();
  if (!is_one || reader.failed() || !read_stored(config, identity.config)) {
    return std::nullopt;
  }
  return identity;
}

// ---- checkpoints --------------------------------------------------------------------------------

void StreamHost::write_root(std::string& bytes) const {
  PackWriter writer(bytes);
  writer.byte(static_cast<std::uint8_t>(EntryKind::stream_config));
  writer.text(account().name());
  writer.signed_number(stream_.created().nanoseconds);
  writer.text(stored_text(stream_.config()));
  stream_.write(writer);
  writer.number(consumers_made_);
  writer.number(static_cast<std::uint64_t>(
      std::count_if(consumers_.begin(), consumers_.end(),
                    [this](const auto& each) { return is_logged(*each.second); })));
  for (const auto& [name, host] : consumers_) {
    if (is_logged(*host)) {
      const Consumer& state = host->state();
      writer.number(state.number());
      writer.text(name);
      writer.signed_number(state.created().nanoseconds);
      writer.text(stored_text(state.config()));
      std::string progress;
      PackWriter inner(progress);
      state.write(inner);
      writer.text(progress);
    }
  }
}

void StreamHost::save_checkpoint() {
  ensure(batch_left_ == 0, "a checkpoint has whole batches");
  if (group() != nullptr) {
    flush_lazy_entries();  // publishers wait until the log is committed
  }
  if (group() != nullptr && !log_.is_settled()) {
    is_settling_ = is_leading_;
    return;
  }
  is_settling_ = false;
  write_round();
  if (!log_.is_settled() && group() != nullptr) {
    is_settling_ = is_leading_;  // what consumers did was still to be written
    return;
  }
  SaveCheckpoint checkpoint{log_.id(), log_.last(), {}};
  const SubjectTable& subjects = stream_.messages().subjects();
  for (const MessageTable::Change& change : stream_.messages().changes()) {
    if (change.page == nullptr) {
      checkpoint.parts.push_back({rows_key(change.first), {}});
      checkpoint.parts.push_back({gone_key(change.first), {}});
      continue;
    }
    if (change.has_new_rows) {
      checkpoint.parts.push_back({rows_key(change.first), page_rows(*change.page, subjects)});
    }
    checkpoint.parts.push_back({gone_key(change.first), page_gone(*change.page)});
  }
  const bool allows_id_parts = feature_level(context_) >= feature::message_id_parts;
  for (DuplicateWindow::Part& part : stream_.message_ids().take_changed_parts(allows_id_parts)) {
    checkpoint.parts.push_back({first_ids_key + part.number, std::move(part.bytes)});
  }
  write_root(checkpoint.parts.emplace_back().bytes);
  saved_bytes_ = 0;
  for (const CheckpointPart& part : checkpoint.parts) {
    saved_bytes_ += part.bytes.size();
  }
  checkpoint.is_compressed = stream_.config().compression != Compression::none;
  stream_.saved_messages().forget_changes();
  saved_ = log_.last();
  if (const RaftGroup* const shared = group(); shared != nullptr) {
    shared->write_state(checkpoint.parts.emplace_back(CheckpointPart{raft_state_key, {}}).bytes,
                        saved_);
  }
  context_.step.store->list.emplace_back(std::move(checkpoint));
  if (group() != nullptr) {
    log_.use_group().on_checkpoint(saved_);
  }
}

bool StreamHost::restore_consumer(PackReader& reader) {
  const std::uint64_t number = reader.number();
  std::string name(reader.text());
  const WallTime created{reader.signed_number()};
  ConsumerConfig config;
  if (!read_stored(reader.text(), config) || reader.failed() || name.empty() ||
      number > consumers_made_ || find_consumer(name) != nullptr) {
    return false;
  }
  auto state = std::make_unique<Consumer>(static_cast<std::uint32_t>(number), name,
                                          std::move(config), created, stream_);
  PackReader progress(reader.text());
  if (!state->read(progress, context_.step.now)) {
    return false;
  }
  auto host = std::make_unique<ConsumerHost>(context_, *this, std::move(state));
  consumers_.emplace(std::move(name), std::move(host));
  return true;
}

bool StreamHost::restore(std::uint64_t checkpoint, std::vector<CheckpointPart>& parts) {
  std::sort(parts.begin(), parts.end(),
            [](const CheckpointPart& a, const CheckpointPart& b) { return a.key < b.key; });
  ensure(!parts.empty() && parts.front().key == root_key,
         "a checkpoint was recognised by its root");
  for (std::size_t at = 1; at < parts.size(); ++at) {
    if (parts[at].key >= first_ids_key) {
      if (!stream_.message_ids().restore_part(parts[at].key - first_ids_key, parts[at].bytes)) {
        return false;
      }
      continue;
    }
    const std::uint64_t first = parts[at].key >> 1U;
    const bool has_gone = at + 1 < parts.size() && parts[at + 1].key == gone_key(first);
    const std::string_view gone = has_gone ? std::string_view(parts[at + 1].bytes) : "";
    if (parts[at].key != rows_key(first) ||
        !stream_.saved_messages().restore_page(first, parts[at].bytes, gone)) {
      return false;
    }
    at += has_gone ? 1 : 0;
  }
  PackReader reader(parts.front().bytes);
  reader.byte();
  reader.text();
  reader.signed_number();
  reader.text();
  if (!stream_.read(reader)) {
    return false;
  }
  consumers_made_ = static_cast<std::uint32_t>(reader.number());
  for (std::uint64_t left = reader.count(); left > 0; --left) {
    if (!restore_consumer(reader)) {
      return false;
    }
  }
  log_.restore(checkpoint);
  saved_ = checkpoint;
  committed_ = stream_.last_sequence();
  count_bytes();
  return reader.is_done();
}

// ---- entries ------------------------------------------------------------------------------------

bool StreamHost::apply(const StoredEntry& entry) {
  if (!log_.take(entry.index)) {
    return false;
  }
  const std::string_view bytes = entry.bytes.view();
  PackReader reader(bytes);
  const EntryKind kind = static_cast<EntryKind>(reader.byte());
  if (batch_left_ > 0 && kind != EntryKind::batch_dropped) {
    batch_entries_.push_back(entry);
    if (--batch_left_ > 0) {
      return true;
    }
    const std::vector<StoredEntry> entries = std::exchange(batch_entries_, {});
    return std::all_of(entries.begin(), entries.end(),
                       [this](const StoredEntry& each) { return apply_one(each); });
  }
  return apply_one(entry);
}

bool StreamHost::apply_one(const StoredEntry& entry) {
  const std::string_view bytes = entry.bytes.view();
  PackReader reader(bytes);
  const EntryKind kind = static_cast<EntryKind>(reader.byte());
  bool is_right = false;
  if (kind == EntryKind::message) {
    const std::optional<MessageView> message = read_message(bytes);
    is_right = message.has_value() && entry.sequence == stream_.last_sequence() + 1 &&
               message->time >= stream_.last_time();
    if (is_right && is_standalone_interest()) {
      evict_unneeded_for(*message);
    }
    if (is_right) {
      enter(*message, message->header_size == 0 ? PublishHeaders()
                                                : read_publish_headers(message->headers()));
    }
  } else {
    is_right = apply_other(reader, kind) && reader.is_done();  // no unknown field is ignored
  }
  committed_ = stream_.last_sequence();
  return is_right;
}

// The power went before all of a batch was there: none of it counts, but its sequences are used up.
void StreamHost::drop_batch() {
  for (const StoredEntry& entry : std::exchange(batch_entries_, {})) {
    if (entry.sequence != 0) {
      stream_.skip(stream_.last_time());
      drop(entry.sequence, entry.sequence);
    }
  }
  batch_left_ = 0;
}

void StreamHost::end_restore() {
  if (batch_left_ > 0) {
    append(EntryKind::batch_dropped, [](PackWriter& /*writer*/) {});
    drop_batch();
  }
  if (group() == nullptr && forget_memory_consumers()) {
    append(EntryKind::memory_consumers_lost, [](PackWriter& /*writer*/) {});
  }
}

bool StreamHost::apply_other(PackReader& reader, EntryKind kind) {
  switch (kind) {
    case EntryKind::message:
      return false;
    case EntryKind::skipped:
      return apply_time(stream_, reader, kind);
    case EntryKind::clock_set_back:
      return supported_feature_level(context_) >= feature::clock_corrections &&
             apply_time(stream_, reader, kind);
    case EntryKind::memory_consumers_lost:
      forget_memory_consumers();
      return true;
    case EntryKind::stream_config: {
      reader.text();
      reader.signed_number();
      StreamConfig config;
      if (!read_stored(reader.text(), config) || config.name != stream_.config().name) {
        return false;
      }
      stream_.configure(std::move(config));
      break;
    }
    case EntryKind::purged: {
      PurgeCommand command;
      command.below = reader.number();
      command.keep = reader.number();
      command.filter = reader.text();
      stream_.purge(command);
      break;
    }
    case EntryKind::deleted: {
      const std::uint64_t sequence = reader.number();
      if (reader.truth() && stream_.messages().has(sequence)) {
        erased_.push_back({log_.id(), sequence});
      }
      stream_.remove(sequence);
      break;
    }
    case EntryKind::expired: {
      std::uint64_t sequence = 0;
      for (std::uint64_t left = reader.count(); left > 0; --left) {
        sequence += reader.number();
        stream_.remove(sequence);
      }
      break;
    }
    case EntryKind::batch:
      batch_left_ = reader.number();
      return !reader.failed();
    case EntryKind::batch_dropped:
      drop_batch();
      return true;
    case EntryKind::stream_deleted:
      is_ended_ = true;
      return true;
    case EntryKind::consumer_config:
    case EntryKind::consumer_deleted:
      return apply_consumer(reader, kind);
    case EntryKind::progress:
      return apply_progress(reader);
    default:
      return false;  // of a later version
  }
  settle_removed();
  return !reader.failed();
}

bool StreamHost::apply_consumer(PackReader& reader, EntryKind kind) {
  const std::uint64_t number = reader.number();
  ConsumerHost* const host = find_consumer(static_cast<std::uint32_t>(number));
  if (kind == EntryKind::consumer_deleted) {
    if (host == nullptr) {
      return false;
    }
    consumers_.erase(std::string(host->state().name()));
    settle_without_interest();
    return !reader.failed();
  }
  std::string name(reader.text());
  const WallTime created{reader.signed_number()};
  ConsumerConfig config;
  if (!read_stored(reader.text(), config) || reader.failed() || name.empty() || number == 0) {
    return false;
  }
  if (host != nullptr) {
    host->state().configure(std::move(config), stream_);
    host->on_configured();
    return true;
  }
  if (find_consumer(name) != nullptr) {
    return false;
  }
  consumers_made_ = std::max(consumers_made_, static_cast<std::uint32_t>(number));
  auto state = std::make_unique<Consumer>(static_cast<std::uint32_t>(number), name,
                                          std::move(config), created, stream_);
  consumers_.emplace(name, std::make_unique<ConsumerHost>(context_, *this, std::move(state)));
  return true;
}

}  // namespace rubus
