// The way of a message into the stream.
#include <algorithm>

#include "engine/base/text_number.h"
#include "engine/jetstream/context/account_room.h"
#include "engine/jetstream/host/stream_host.h"
#include "engine/text/go_text.h"
#include "engine/text/json_writer.h"

namespace rubus {

namespace {

constexpr std::string_view header_start = "NATS/1.0\r\n";

}  // namespace

void StreamHost::publish_now(const PublishCommand& publish) {
  MessageView message;
  message.time = stamp();
  message.subject = publish.subject;
  message.body = publish.body;
  message.header_size = publish.header_size;
  const Slice* source = publish.source;
  std::string plain;
  if (message.header_size > 0 && message.headers().substr(0, header_start.size()) != header_start) {
    // A status is that of an answer, not of what is stored.
    const std::size_t line_end = std::min(message.headers().find("\r\n"), message.headers().size());
    plain.append(header_start.substr(0, header_start.size() - 2))
        .append(message.body.substr(line_end));
    message.header_size -= static_cast<std::uint32_t>(message.body.size() - plain.size());
    message.body = plain;
    source = nullptr;
  }
  const PublishHeaders headers =
      message.header_size == 0 ? PublishHeaders() : read_publish_headers(message.headers());
  if (has_wildcard(headers.expected_last_subject_sequence_subject)) {
    context_.work += stream_.messages().subjects().size();
  }
  if (FastBatches::is_for(publish.reply)) {
    publish_fast(message, headers, source, publish.reply);
    return;
  }
  const std::string_view reply = stream_.config().no_ack ? std::string_view() : publish.reply;
  if (!headers.batch_id.empty()) {
    publish_atomic(message, headers, reply);
    return;
  }
  const Put put = store(message, headers, source);
  if (put.kind == PublishVerdict::Kind::refuse) {
    refuse(reply, put.error);
  } else {
    confirm(reply, put.sequence,
            put.kind == PublishVerdict::Kind::duplicate ? ",\"duplicate\": true" : "");
  }
}

void StreamHost::refuse(std::string_view reply, const ApiError& error) {
  if (reply.empty()) {
    context_.drops.add(account().name(), stream_.config().name, error.description);
    return;
  }
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  write(json, error);
  json.text("stream", stream_.config().name);
  json.number("seq", std::uint64_t{0});
  json.end_object();
  if (error.error_code == api_errors::too_many_requests.error_code) {
    // Who sends too much is told at once.
    context_.post.send(account(), reply, {}, "NATS/1.0 429 Too Many Requests\r\n\r\n", text);
    return;
  }
  if (error.error_code == api_errors::insufficient_resources.error_code &&
      (group() != nullptr ? !group()->has_space() : context_.is_disk_full)) {
    // Earlier entries may not commit for a long time, and this answer does not depend on them.
    context_.post.send(account(), reply, text);
    return;
  }
  answer(reply, text);
}

void StreamHost::confirm(std::string_view reply, std::uint64_t sequence, std::string_view more) {
  if (reply.empty()) {
    return;
  }
  answer_.assign("{\"stream\":\"").append(stream_.config().name);
  if (const std::string& domain = context_.step.options->jetstream.domain; !domain.empty()) {
    answer_.append("\",\"domain\":\"").append(domain);
  }
  answer_.append("\",\"seq\":");
  append_number(answer_, sequence);
  answer_.append(more).append("}");
  answer(reply, answer_);
}

StreamHost::Put StreamHost::store(const MessageView& message, const PublishHeaders& headers,
                                  const Slice* source) {
  PublishVerdict verdict = stream_.judge(message, headers);
  if (verdict.kind != PublishVerdict::Kind::store) {
    return {verdict.kind, verdict.duplicate_of, std::move(verdict.error)};
  }
  if (!headers.message_id.empty() &&
      !id_quota_.admits(DuplicateWindow::cost_of(headers.message_id), message.time)) {
    return {PublishVerdict::Kind::refuse, 0, api_errors::too_many_requests};
  }
  if (!has_memory_for(message)) {
    return {PublishVerdict::Kind::refuse, 0, api_errors::insufficient_resources};
  }
  if (std::optional<ApiError> error = judge_account(stream_.size_of(message))) {
    return {PublishVerdict::Kind::refuse, 0, std::move(*error)};
  }
  return {PublishVerdict::Kind::store, write_message(message, headers, source), {}};
}

// Nobody may miss what was there before its marker has gone, too: then the message with a longer
// time to live; empty: it stays as it is.
std::string StreamHost::with_raised_ttl(const MessageView& message,
                                        const PublishHeaders& headers) const {
  const Duration least = stream_.config().delete_marker_ttl;
  if (least == Duration{} || headers.time_to_live.empty()) {
    return {};
  }
  const std::optional<Duration> own = read_time_to_live(headers.time_to_live);
  if (!own.has_value() || *own >= least) {
    return {};
  }
  const auto whole = static_cast<std::uint64_t>(least.nanoseconds / seconds(1).nanoseconds);
  return replace_header(message.headers(), "Nats-TTL", number_text(whole))
      .append(message.payload())
      .append("\r\n");
}

// Judged already.
std::uint64_t StreamHost::write_message(const MessageView& message, const PublishHeaders& headers,
                                        const Slice* source) {
  if (const std::string body = with_raised_ttl(message, headers); !body.empty()) {
    MessageView raised = message;
    raised.header_size = static_cast<std::uint32_t>(body.size() - message.payload().size() - 2);
    raised.body = body;
    return write_message(raised, read_publish_headers(raised.headers()), nullptr);
  }
  const std::uint64_t sequence = stream_.last_sequence() + 1;
  if (stream_.config().retention == Retention::interest && !is_wanted(message.subject)) {
    append(EntryKind::skipped,
           [&message](PackWriter& writer) { writer.signed_number(message.time.nanoseconds); });
    stream_.skip(message.time);
    return sequence;
  }
  touch();
  write_progress();
  const Slice body =
      source == nullptr
          ? Slice::copy_of(context_.step.pool, message.body)
          : source->part(static_cast<std::size_t>(message.body.data() - source->data()),
                         message.body.size());
  log_.append(sequence, body, true, [&message](std::string& text) {
    write_message_start(text, message.time, message.subject, message.header_size);
  });
  enter(message, headers);
  return sequence;
}

// With the budget used up, a stream still accepts a message that replaces another.
bool StreamHost::has_memory_for(const MessageView& message) const {
  const MemoryBudget& memory = context_.step.memory;
  if (memory.admits_stream_state(0)) [[likely]] {
    return true;
  }
  const StreamConfig& config = stream_.config();
  const auto is_reached = [](std::int64_t limit, std::uint64_t count) {
    return limit > 0 && count >= static_cast<std::uint64_t>(limit);
  };
  const StreamSubject* const subject = stream_.messages().subjects().find(message.subject);
  const bool replaces =
      is_reached(config.max_messages, stream_.messages().messages()) ||
      is_reached(config.max_bytes, stream_.bytes() + stream_.size_of(message)) ||
      (subject != nullptr && is_reached(config.max_messages_per_subject, subject->messages));
  // A small stream is not the cause, and keeps working on the remaining margin.
  const bool is_small = stream_.messages().page_count() * 8192 +
                            stream_.messages().subjects().memory_bytes() +
                            (keeps_payloads_in_memory() ? stream_.bytes() : 0) <
                        memory.limit() / 64;
  const bool fits = (replaces || is_small) && memory.admits_client_state(memory.limit() / 32);
  context_.step.counters.memory_refusals += fits ? 0U : 1U;
  return fits;
}

// What no stream can decide alone.
std::optional<ApiError> StreamHost::judge_account(std::uint64_t bytes) const {
  const bool is_file = stream_.config().storage == StorageKind::file;
  if (group() != nullptr ? !group()->has_space() : is_file && context_.is_disk_full) {
    return api_errors::insufficient_resources;
  }
  bytes = growth_of(stream_.config(), stream_.bytes(), bytes);
  if (!log_.has_room()) {
    return api_errors::too_many_requests;
  }
  return judge_room(context_, streams_, stream_.config().storage, bytes);
}

void StreamHost::enter(const MessageView& message, const PublishHeaders& headers) {
  const std::uint64_t sequence = stream_.store(message, headers);
  if (!consumers_.empty()) {
    const MessageTable& messages = stream_.messages();
    if (messages.has(sequence)) {
      const StreamSubject& subject = messages.subjects().at(messages.at(sequence).subject);
      for (const auto& [name, host] : consumers_) {
        host->state().on_stored(sequence, subject);
      }
    } else {
      // It was larger than the stream may be, and consumers never heard of it.
      std::erase_if(stream_.removed(), [sequence](const Stream::Removed& removed) {
        return removed.sequence == sequence;
      });
      drop(sequence, sequence);
    }
  }
  settle_removed();
}

bool StreamHost::is_wanted(std::string_view subject) const {
  return std::any_of(consumers_.begin(), consumers_.end(), [subject](const auto& each) {
    return each.second->state().wanted().wants_name(subject);
  });
}

// Where time took the last message of a subject, a marker tells that it is gone.
void StreamHost::write_markers(const std::vector<std::string>& subjects) {
  std::string body(header_start);
  body.append("Nats-Marker-Reason: MaxAge\r\nNats-TTL: ");
  body.append(go_duration_text(stream_.config().delete_marker_ttl));
  body.append("\r\nNats-Rollup: sub\r\n\r\n\r\n");
  for (const std::string& subject : subjects) {
    MessageView marker;
    marker.time = stamp();
    marker.subject = subject;
    marker.body = body;
    marker.header_size = static_cast<std::uint32_t>(body.size() - 2);
    store(marker, read_publish_headers(marker.headers()), nullptr);
  }
}

}  // namespace rubus
