#include "engine/jetstream/backup/archive_loader.h"

#include <algorithm>

#include "engine/base/text_number.h"
#include "engine/jetstream/backup/backup_errors.h"
#include "engine/jetstream/backup/restore_capacity.h"
#include "engine/jetstream/backup/saved_consumers.h"
#include "engine/jetstream/backup/saved_positions.h"
#include "engine/jetstream/backup/transfer.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/host/publish_admission.h"
#include "engine/jetstream/host/stream_label.h"
#include "engine/mqtt_state/protocol.h"
#include "engine/text/go_text.h"
#include "engine/wire/added_headers.h"

namespace rubus {

namespace {

constexpr std::size_t deletions_per_entry = 4096;
constexpr std::size_t omitted_text_max = 2000;
// Expiry visits every run of ascending timestamps.
constexpr std::uint64_t clock_steps_max = 10'000;

// Large enough for any message that this server accepts and can back up.
std::uint64_t restored_item_limit(const JetStreamContext& context) {
  constexpr std::uint64_t subject_and_headers = (128U << 10U) + added_header_bytes_max;
  return std::max(
      context.step.memory.cap(shares::bulk),
      std::min(payload_limit(context) + subject_and_headers, Transfer::record_size_max));
}

}  // namespace

ArchiveLoader::ArchiveLoader(const ApiCall& request, const archive::StreamState& expected)
    : context_(request.context),
      table_(request.table),
      first_sequence_(expected.first_sequence),
      last_sequence_(std::min(expected.last_sequence, chosen_sequence_max)),
      reader_(restored_item_limit(context_)) {
  if (!expected.sources.empty()) {
    ancestor_ = expected.sources.front();
  }
}

void ArchiveLoader::feed(std::string_view chunk) {
  reader_.feed(chunk);
  has_all_input_ = chunk.empty();
  needs_input_ = false;
}

void ArchiveLoader::load(StreamHost& host) {
  while (!error_.has_value() && !needs_input_ && !is_complete() &&
         host.admission().has_capacity()) {
    if (deletions_.sequences.size() >= (stage_ == Stage::consumers ? 1 : deletions_per_entry)) {
      flush_deletions(host);
    } else if (stage_ == Stage::records) {
      load_record(host);
    } else if (stage_ == Stage::deletions) {
      apply_index(host);
    } else if (mqtt_sessions_.is_pending(host, reader_.contents().attachment)) {
      error_ = mqtt_sessions_.load_piece(context_, host, reader_.contents().attachment);
    } else {
      load_consumer(host);
    }
  }
}

void ArchiveLoader::load_record(StreamHost& host) {
  std::optional<archive::Record> record;
  const std::size_t size = reader_.advance(record);
  context_.step.work.charge(16 + size / Transfer::bytes_per_work);
  if (size == 0 && has_all_input_) {
    reader_.finish();
  }
  if (!reader_.error().empty()) {
    error_ = api_errors::restore_failed.with(reader_.error());
  } else if (size == 0 && has_all_input_) {
    end_records(host);
  } else if (!record.has_value()) {
    needs_input_ = size == 0;
  } else if (record->kind == archive::Record::Kind::message) {
    store(host, record->message);
  } else if (host.stream().messages().has(record->message.sequence)) {
    deletions_.sequences.push_back(record->message.sequence);
  }
}

std::optional<ApiError> ArchiveLoader::check_message(StreamHost& host, std::uint64_t sequence,
                                                     const MessageView& message) {
  const Stream& stream = host.stream();
  const auto refusal = [sequence](const char* cause) {
    return api_errors::restore_failed.with("message " + number_text(sequence) + cause);
  };
  if (sequence <= stream.last_sequence()) {
    return refusal(" is below first_seq of the configuration");
  }
  const std::size_t max_payload = payload_limit(context_);
  if (message.payload().size() > max_payload ||
      message.body.size() > max_payload + added_header_bytes_max) {
    return refusal(" exceeds this server's max_payload");
  }
  if (message.time < stream.last_time() && ++clock_steps_ > clock_steps_max) {
    return refusal(": timestamps decrease more than 10000 times");
  }
  // The stream's own limits do not apply yet, so every message adds its whole size.
  const std::uint64_t size = stream.size_of(message);
  if (auto error =
          check_restore_capacity(context_, host.streams(), stream.config(), stream.bytes(), size)) {
    return error;
  }
  return host.admission().check_resources(message, size, 0);
}

void ArchiveLoader::store(StreamHost& host, const archive::Message& message) {
  const Slice body = copy_body(message.data);
  const MessageView view{message.time, message.subject, body.view(), message.header_size};
  error_ = check_message(host, message.sequence, view);
  if (!error_.has_value()) {
    const PublishHeaders headers =
        view.header_size == 0 ? PublishHeaders() : read_publish_headers(view.headers());
    host.writer().store_at(message.sequence, view, headers, &body);
  }
}

Slice ArchiveLoader::copy_body(std::string_view data) {
  constexpr std::string_view line_end = "\r\n";
  const std::size_t size = data.size() + line_end.size();
  if (size > buffer_.size()) {
    Block* const block = context_.step.pool.take(std::max<std::size_t>(size, 64U << 10U));
    buffer_ = Slice::adopt(block, 0, block->capacity);
    buffer_at_ = block->bytes();
  }
  buffer_at_ += data.copy(buffer_at_, data.size());
  buffer_at_ += line_end.copy(buffer_at_, line_end.size());
  Slice body = buffer_.part(0, size);
  buffer_ = buffer_.part(size, buffer_.size() - size);
  return body;
}

// Sequences of deleted messages at the end are never used again.
void ArchiveLoader::end_records(StreamHost& host) {
  const archive::Contents& contents = reader_.contents();
  if (contents.state.last_sequence > host.stream().last_sequence()) {
    host.writer().skip_to(contents.state.last_sequence);
    host.writer().submit(SkippedEntry{host.stream().stamp(contents.state.last_time)});
  }
  if (feature_level(context_) >= feature::restored_schedules) {
    restore_schedules(host, contents.state.sources, context_.step.wall);
  }
  restore_positions(host, contents.state.sources);
  if (contents.state.sources.empty() && ancestor_.has_value()) {
    restore_positions(host, {*ancestor_});
  }
  if (!host.stream().config().mirror.has_value()) {  // it would skip its origin's messages
    host.writer().skip_to(last_sequence_ + 1);
  }
  stage_ = Stage::deletions;
}

void ArchiveLoader::apply_index(const StreamHost& host) {
  const archive::Contents& contents = reader_.contents();
  const MessageTable& messages = host.stream().messages();
  const std::uint64_t sequence = messages.next(next_sequence_);
  const bool was_purged = contents.has_newer_index && sequence < first_sequence_;
  context_.step.work.charge(4);
  if (sequence == messages.end() || (!was_purged && !contents.index.has_value())) {
    stage_ = Stage::consumers;
  } else if (was_purged || contents.index->is_deleted(sequence)) {
    deletions_.sequences.push_back(sequence);
  }
  next_sequence_ = sequence + 1;
}

void ArchiveLoader::flush_deletions(StreamHost& host) {
  std::sort(deletions_.sequences.begin(), deletions_.sequences.end());
  host.writer().submit(deletions_);
  context_.step.work.charge(16 * deletions_.sequences.size());
  deletions_.sequences.clear();
}

void ArchiveLoader::load_consumer(StreamHost& host) {
  if (reader_.contents().consumers.empty()) {
    host.replica().flush_lazy_entries();
    stage_ = Stage::complete;
    return;
  }
  const archive::SavedConsumer consumer = reader_.take_consumer();
  ApiCall call(context_, table_, host.streams());
  context_.step.work.charge(consumer.memory_bytes() + host.stream().messages().messages() / 16);
  const StreamConfig& config = host.stream().config();
  const std::string_view copies = config.name == mqtt_state::state_stream_name
                                      ? std::string_view()
                                      : reader_.contents().attachment;
  const std::optional<ApiError> error = add_saved_consumer(call, host, consumer, copies);
  if (!error.has_value()) {
    return;
  }
  const std::string cause =
      "consumer " + go_quoted(consumer.asset.name) + ": " + error->description.substr(0, 500);
  // An interest stream would remove the messages that only this consumer needs.
  if (config.retention == Retention::interest &&
      host.find_consumer(consumer.asset.name) == nullptr &&
      add_saved_consumer(call, host, placeholder_for(consumer), {}).has_value()) {
    error_ = api_errors::restore_failed.with(cause);
    return;
  }
  context_.step.log(LogLevel::warning, "Restore of " +
                                           stream_label({}, host.account().name(), config.name) +
                                           " leaves out " + cause);
  if (omitted_.size() < omitted_text_max) {
    omitted_.append(omitted_.empty() ? "" : "; ").append(cause);
  } else {
    ++unlisted_omissions_;
  }
}

std::string ArchiveLoader::omitted_consumers() const {
  return unlisted_omissions_ == 0 ? omitted_
                                  : omitted_ + "; and " + number_text(unlisted_omissions_) +
                                        " more, which the server's log names";
}

}  // namespace rubus
