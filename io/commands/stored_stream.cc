#include "io/commands/stored_stream.h"

#include <algorithm>
#include <map>
#include <optional>
#include <utility>

#include "engine/jetstream/catalogue/stored_group.h"
#include "engine/jetstream/host/stream_host.h"
#include "engine/stream/message_view.h"
#include "engine/stream/stream_config_json.h"

namespace rubus::io {

StoredStream::StoredStream(const std::string& directory, const std::string& name,
                           const std::string& account, bool is_standalone)
    : is_standalone_(is_standalone) {
  if (const auto trouble = directory_.open_to_read(directory)) {
    is_in_use_ = trouble->kind == DataTroubleKind::in_use;
    if (!is_in_use_) {
      problem_ = trouble->text;
      return;
    }
  }
  for (std::uint32_t shard = 0; shard < directory_.shards(); ++shard) {
    look_into(directory_.shard_folder(shard), name, account);
  }
  choose(name);
}

// The newest entry or checkpoint that says who the stream is has its configuration.
void StoredStream::look_into(const std::string& folder, const std::string& name,
                             const std::string& account) {
  StoreSettings settings;
  settings.passes_over_damage = true;
  settings.eager_index_bytes = 0;
  auto logs = std::make_unique<StoredLogs>(folder, settings);
  std::map<LogId, StreamIdentity> streams;
  SortedSet<LogId> ignored;
  const auto note = [&streams, &ignored](LogId log, std::string_view bytes) {
    if (log == log_of(catalogue_group) || ignored.contains(log)) {
      return;  // a metadata entry can look like the first entry of a stream
    }
    if (auto identity = read_stream_identity(bytes)) {
      streams.insert_or_assign(log, std::move(*identity));
    }
  };
  logs->open([&](const StoreEvent& event) {
    if (const auto* const found = std::get_if<LogFound>(&event)) {
      if (is_standalone_ && belongs_to_cluster(*found)) {
        ignored.insert(found->log);
      }
      for (const CheckpointPart& part : found->parts) {
        note(found->log, part.key == 0 ? part.bytes : "");
      }
    } else if (const auto* const entries = std::get_if<EntriesFound>(&event)) {
      for (const StoredEntry& entry : entries->entries) {
        note(entries->log, entry.bytes.view());
      }
    } else if (const auto* const failed = std::get_if<StoreFailed>(&event)) {
      refusals_ += (refusals_.empty() ? "" : "; ") + failed->text;
    }
  });
  for (const LostLog& lost : logs->take_lost()) {
    note(lost.log, lost.root);
  }
  const std::size_t before = found_.size();
  for (const auto& [log, stream] : streams) {
    if (logs->is_open() && stream.config.name == name &&
        (account.empty() || stream.account == account)) {
      found_.push_back({log, stream.account, client_text(stream.config)});
    }
  }
  if (found_.size() > before) {
    logs_ = std::move(logs);
  }
}

// An account that has had several of this name has the newest.
void StoredStream::choose(const std::string& name) {
  if (found_.empty()) {
    problem_ = refusals_.empty() ? "there is no stream " + name : refusals_;
    return;
  }
  const Found& chosen = found_.back();
  if (std::any_of(found_.begin(), found_.end(),
                  [&chosen](const Found& each) { return each.account != chosen.account; })) {
    problem_ = "several accounts have a stream " + name + ": select one with --account";
    return;
  }
  // Numbers between others that nobody is known to have deleted had messages, too.
  const Log& log = *logs_->find(chosen.log.value);
  std::uint64_t next = 0;
  for (const auto& [first, run] : log.messages.runs()) {
    const bool is_gap = next != 0 && next < first;
    expected_ += run.live + (is_gap ? first - next - log.dropped.count_in(next, first - 1) : 0);
    next = run.last + 1;
  }
}

MessageSource::Messages StoredStream::read() {
  Messages messages;
  StoredLogs::Messages found;
  do {
    found = logs_->read(found_.back().log, next_);
    for (const auto& [sequence, bytes] : found) {
      if (const std::optional<MessageView> message = read_message(bytes.view())) {
        ClientMessage& copy = messages[sequence];
        copy.subject = message->subject;
        copy.headers = message->headers();
        copy.body = message->payload();
      }
    }
  } while (messages.empty() && !found.empty());
  return messages;
}

}  // namespace rubus::io
