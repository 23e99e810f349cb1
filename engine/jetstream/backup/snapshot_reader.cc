#include "engine/jetstream/backup/snapshot_reader.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/consumer/dead_letter_headers.h"
#include "engine/jetstream/backup/mqtt_sessions.h"
#include "engine/jetstream/backup/saved_consumers.h"
#include "engine/jetstream/backup/saved_positions.h"
#include "engine/jetstream/backup/transfer.h"
#include "engine/mqtt_state/protocol.h"
#include "engine/stream/stream_config_json.h"

namespace rubus {

namespace {

constexpr std::uint32_t backup_read_bytes = 512U << 10U;

std::deque<archive::SavedConsumer> save_consumers(const StreamHost& host) {
  std::deque<archive::SavedConsumer> saved;
  for (const auto& [name, consumer] : host.consumers()) {
    if (!consumer->state().config().is_direct) {  // a mirror creates its own again
      saved.push_back(save_consumer(consumer->state()));
    }
  }
  return saved;
}

std::string attachment_of(const JetStreamContext& context, const StreamHost& host,
                          bool includes_consumers) {
  if (host.stream().config().name == mqtt_state::state_stream_name) {
    return saved_mqtt_sessions(context, host);
  }
  std::string copies;
  for (const auto& [name, consumer] : host.consumers()) {
    if (includes_consumers) {
      append_saved_copies(copies, name, consumer->state().deferred());
    }
  }
  return copies;
}

// nats-server would restore a memory stream from tar as empty.
archive::Format archive_format(const JetstreamOptions& options, const StreamConfig& config) {
  const bool is_tar = options.writes_tar_backups && config.storage == StorageKind::file;
  return is_tar ? archive::Format::tar : archive::Format::natsarc;
}

// A tar archive gets the file sources.db only where nats-server would have it.
archive::StreamState archive_state(const JetstreamOptions& options, const StreamHost& host,
                                   std::size_t consumers) {
  const Stream& stream = host.stream();
  const std::uint64_t last = stream.last_sequence();
  archive::StreamState state{
      stream.messages().messages(), stream.bytes(), last == 0 ? 0 : stream.messages().first(), last,
      stream.last_time(),           consumers};
  if (archive_format(options, stream.config()) != archive::Format::tar ||
      !stream.config().sources.empty()) {
    state.sources = save_positions(host);
  }
  return state;
}

bool is_in_snapshot(const StreamHost& host, std::uint64_t sequence) {
  return host.stream().messages().has(sequence) || host.state().pin().withheld().has(sequence);
}

}  // namespace

SnapshotReader::SnapshotReader(JetStreamContext& context, StreamHost& host, bool includes_consumers)
    : context_(context),
      consumers_(includes_consumers ? save_consumers(host) : std::deque<archive::SavedConsumer>()),
      state_(archive_state(context.step.options->jetstream, host, consumers_.size())),
      writer_(archive_format(context.step.options->jetstream, host.stream().config()),
              {host.stream().config().name, host.stream().created(),
               client_text(host.stream().config())},
              state_) {
  for (const archive::SavedConsumer& consumer : consumers_) {
    consumer_bytes_ += consumer.memory_bytes();
  }
  writer_.attach(attachment_of(context, host, includes_consumers));
  reads_->next = host.stream().messages().first();
  host.pin_messages();
}

bool SnapshotReader::read_ahead(StreamHost& host) {
  const std::deque<MessagesRead>& done = reads_->done;
  if (reads_->is_pending || reads_->next > state_.last_sequence || done.size() >= 2 ||
      (!done.empty() && done.back().damaged != 0) || context_.step.now < retry_at_ ||
      !context_.may_read()) {
    return false;
  }
  reads_->is_pending = true;
  context_.read(host.log_id(), reads_->next, state_.last_sequence, backup_read_bytes,
                [reads = reads_, last = state_.last_sequence](MessagesRead& read) {
                  reads->is_pending = false;
                  reads->next = 1 + (read.damaged != 0       ? read.damaged
                                     : read.messages.empty() ? last
                                                             : read.messages.back().sequence);
                  reads->done.push_back(std::move(read));
                });
  return true;
}

bool SnapshotReader::write_next(StreamHost& host) {
  if (is_complete_ || !error_.empty()) {
    return false;
  }
  if (!consumers_.empty()) {
    write_consumer();
  } else if (!reads_->done.empty()) {
    write_messages(host, reads_->done.front());
    reads_->done.pop_front();
  } else if (reads_->next > state_.last_sequence) {
    finish(host);
  } else {
    return false;
  }
  return true;
}

void SnapshotReader::write_consumer() {
  constexpr std::uint64_t work_per_piece = 8192;
  const std::uint64_t bytes = consumers_.front().memory_bytes();
  context_.step.work.charge(std::min(bytes, work_per_piece));
  if (!writer_.add_piece(consumers_.front())) {
    consumer_bytes_ -= bytes;
    consumers_.pop_front();
  }
}

bool SnapshotReader::unpin_some(StreamHost& host) const {
  constexpr std::size_t ranges_per_step = 4096;
  std::size_t count = 0;
  std::uint64_t next = state_.last_sequence + 1;
  for (const auto& [first, last] : host.state().pin().withheld().ranges()) {
    if (++count > ranges_per_step) {
      next = first;
      break;
    }
  }
  host.unpin_below(next);
  return count > ranges_per_step;
}

void SnapshotReader::write_messages(StreamHost& host, const MessagesRead& read) {
  for (const StoredMessage& stored : read.messages) {
    const std::optional<MessageView> view = read_message(stored.bytes.view());
    context_.step.work.charge(8 + stored.bytes.size() / Transfer::bytes_per_work);
    if (!view.has_value() || !is_in_snapshot(host, stored.sequence)) {
      continue;  // finish() notices a missing message
    }
    const archive::Message message{stored.sequence, view->time, view->subject,
                                   view->body.substr(0, view->body.size() - 2), view->header_size};
    const bool is_too_large =
        stored.bytes.size() + archive::record_overhead > Transfer::record_size_max;
    const std::string_view error = is_too_large ? "larger than 32 MiB" : message_error(message);
    if (!error.empty()) {
      error_ =
          "message " + number_text(stored.sequence) + " cannot be archived: " + std::string(error);
      return;
    }
    writer_.add(message);
    ++written_;
  }
  if (!read.messages.empty()) {
    host.unpin_below(read.messages.back().sequence + 1);
  }
  if (read.damaged != 0 && is_in_snapshot(host, read.damaged)) {
    on_corrupt(host, read.damaged);
  }
}

// Another replica may supply the message.
void SnapshotReader::on_corrupt(StreamHost& host, std::uint64_t sequence) {
  if (!host.stream().messages().has(sequence) || host.replica().give_up(sequence)) {
    error_ = "message " + number_text(sequence) + " is corrupt; delete it to back up the rest";
  } else if (host.replica().damaged().is_out_of_reach(sequence)) {
    error_ = "message " + number_text(sequence) + " cannot be read; check the volume";
  }
  reads_->next = sequence;
  retry_at_ = context_.step.now + milliseconds(100);
}

void SnapshotReader::finish(const StreamHost& host) {
  if (written_ + host.state().pin().erasures() < state_.messages) {
    error_ = "only " + number_text(written_) + " of " + number_text(state_.messages) +
             " messages could be read";
    return;
  }
  writer_.finish();
  is_complete_ = true;
}

std::uint64_t SnapshotReader::memory_bytes(const StreamHost& host) const {
  const SequenceSet& withheld = host.state().pin().withheld();
  const std::uint64_t payloads =
      host.log().is_in_memory() && state_.messages > 0
          ? std::min(withheld.count(), state_.messages) * (state_.bytes / state_.messages)
          : 0;
  // Each checkpoint of the stream lists the ranges.
  const std::uint64_t ranges = withheld.memory_bytes() + withheld.ranges().size() * 16;
  return writer_.memory_bytes() + consumer_bytes_ + ranges + payloads;
}

}  // namespace rubus
