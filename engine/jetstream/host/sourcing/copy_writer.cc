#include "engine/jetstream/host/sourcing/copy_writer.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/jetstream/context/moved_message.h"
#include "engine/jetstream/host/publish_admission.h"
#include "engine/jetstream/host/stream_replica.h"

namespace rubus {

CopyWriter::CopyWriter(StepContext& step, RandomStream& tokens, StreamReplica& replica,
                       PublishAdmission& admission, const SourceConfig& source)
    : step_(step),
      tokens_(tokens),
      replica_(replica),
      admission_(admission),
      source_(source),
      is_mirror_(replica.stream().config().mirror.has_value()),
      position_(replica.state().source_positions().find(is_mirror_ ? std::string(mirror_note)
                                                                   : source_key(source))),
      start_sequence_(source.start_sequence),
      rewriters_(source.transforms.size()) {
  const SourcePositions& notes = replica.state().source_positions();
  if (is_mirror_) {
    is_comparing_ = position_.sequence != 0;
    position_.sequence = is_comparing_ ? position_.sequence - 1 : copied();
  } else if (notes.find(std::string(start_note) + position_.key).sequence == start_sequence_) {
    start_sequence_ = 0;
  }
}

// A purge can move the end of a mirror.
std::uint64_t CopyWriter::copied() const {
  return is_mirror_ && !is_comparing_ ? replica_.stream().last_sequence() : position_.sequence;
}

void CopyWriter::begin(std::uint64_t skipped, const std::string& identity) {
  if (!identity.empty() && !position_.identity.empty() && identity != position_.identity) {
    restart(0);
  }
  position_.identity = identity;
  if (is_mirror_ && !replica_.stream().config().is_sealed) {
    if (skipped >= replica_.stream().last_sequence()) {
      end_comparison();
    }
    replica_.writer().skip_to(skipped + 1);
  }
  position_.sequence = copied();
  save_position();
}

// begin() logs the position together with the new identity. Until then the log keeps the old one,
// so that another leader gets the same refusal.
void CopyWriter::restart(std::uint64_t restored, std::uint64_t copied_earlier) {
  const std::uint64_t before = copied();
  if (!is_mirror_ && before > 0) {
    replica_.writer().submit(SourcePosition{std::string(earlier_note) + position_.key, 1,
                                            with_earlier_origin(earlier_origins(), position_)});
  }
  position_.sequence =
      copied_earlier > 0 && !is_mirror_ ? copied_earlier : std::min(before, restored);
  position_.identity.clear();
  is_comparing_ = is_mirror_ && position_.sequence < replica_.stream().last_sequence();
  if (!is_mirror_ && before >= start_sequence_ && position_.sequence + 1 < start_sequence_) {
    replica_.writer().submit(SourcePosition{
        std::string(start_note) + position_.key, std::exchange(start_sequence_, 0), {}});
  }
  step_.log(LogLevel::warning,
            "JetStream stream '" + replica_.account().name() + " > " +
                replica_.stream().config().name + "': source '" + source_.name +
                (restored + copied_earlier == 0 ? "' was recreated and is copied from its start"
                                                : "' was restored and is copied after sequence " +
                                                      number_text(position_.sequence)));
}

std::string CopyWriter::earlier_origins() const {
  return replica_.state()
      .source_positions()
      .find(std::string(earlier_note) + position_.key)
      .identity;
}

void CopyWriter::end_comparison() {
  if (std::exchange(is_comparing_, false)) {
    save_position();
  }
}

void CopyWriter::save_position() {
  std::string().swap(body_);
  SourcePosition wanted = position_;
  if (is_mirror_) {
    wanted.sequence = is_comparing_ ? position_.sequence + 1 : 0;
  }
  const SourcePosition logged = replica_.state().source_positions().find(position_.key);
  const bool needs_identity = is_mirror_ || wanted.sequence > 0;
  // Servers of 0.2.0 cannot read such a key from a message's header.
  const bool has_spaces = !is_mirror_ && std::ranges::count(position_.key, ' ') > 2;
  const bool has_advanced = std::exchange(saved_sequence_, wanted.sequence) != wanted.sequence;
  if (logged.sequence != wanted.sequence || (has_spaces && has_advanced) ||
      (needs_identity && logged.identity != wanted.identity)) {
    replica_.writer().submit(wanted);
  }
}

// A mirror keeps the origin's timestamps, so they tell a new message from one that it has copied.
bool CopyWriter::is_ahead_of(const QueuedCopy& copy) const {
  const Stream& stream = replica_.stream();
  if (!is_mirror_ || !(is_comparing_ || source_.has_consumer) ||
      copy.sequence > stream.last_sequence() || copy.sequence < start_sequence_) {
    return false;
  }
  const MessageTable& messages = stream.messages();
  return messages.has(copy.sequence) && messages.is_loaded(copy.sequence)
             ? copy.message.time != messages.at(copy.sequence).time
             : copy.message.time > stream.last_time();
}

bool CopyWriter::waits_for_purge(const QueuedCopy& copy) {
  const Stream& stream = replica_.stream();
  const StreamConfig& config = stream.config();
  if (stream.trims().empty() || (!config.allow_counters && config.max_messages_per_subject <= 0)) {
    return false;
  }
  const StreamSubject* const subject =
      stream.messages().subjects().find(admission_.stored_subject(transform(copy.message.subject)));
  if (subject == nullptr) {
    return false;
  }
  // A purge with `keep` would keep an older message in place of the one that this replaces.
  const bool is_counted = stream.trims().counts_for_keep(subject->name());
  return config.allow_counters
             ? is_counted || stream.trims().empties(*subject)
             : is_counted &&
                   std::cmp_greater_equal(subject->messages, config.max_messages_per_subject);
}

std::optional<ApiError> CopyWriter::store(const QueuedCopy& copy) {
  if (is_comparing_ && copy.sequence <= replica_.stream().last_sequence()) {
    position_.sequence = std::max(position_.sequence, copy.sequence);
    return std::nullopt;
  }
  end_comparison();
  const std::uint64_t before = copied();
  // The origin has lost messages. A work queue would remove their successors if they were skipped.
  const bool is_reused = !is_mirror_ && has_stored_ && copy.message.time > newest_time_;
  if ((copy.sequence > before || is_reused) && copy.sequence >= start_sequence_) {
    position_.sequence = copy.sequence;
    if (std::optional<ApiError> error = admit_and_store(copy)) {
      position_.sequence = before;
      return error;
    }
    has_stored_ = true;
  }
  newest_time_ = std::max(newest_time_, copy.message.time);
  return std::nullopt;
}

std::string_view CopyWriter::transform(std::string_view subject) {
  for (std::size_t at = 0; at < rewriters_.size(); ++at) {
    const std::string_view result =
        rewriters_[at].rewrite(source_.transforms[at], subject, tokens_);
    if (!result.empty()) {
      return result;
    }
  }
  return subject;
}

void CopyWriter::rewrite_headers(MessageView& message) {
  body_.clear();
  append_copied_headers(body_, message.headers(), is_mirror_);
  if (!is_mirror_) {
    append_source_header(body_.append("Nats-Stream-Source: "), position_, message.subject);
    body_.append("\r\n");
  }
  if (body_.append("\r\n") == message.headers()) {
    return;
  }
  if (body_ == "NATS/1.0\r\n\r\n") {
    body_.clear();
  }
  const auto header_size = static_cast<std::uint32_t>(body_.size());
  message.body = body_.append(message.body.substr(message.header_size));
  message.header_size = header_size;
}

std::optional<ApiError> CopyWriter::admit_and_store(const QueuedCopy& copy) {
  const Stream& stream = replica_.stream();
  MessageView message = copy.message;
  if (!is_mirror_ || message.header_size > 0) {
    rewrite_headers(message);
  }
  message.subject = admission_.stored_subject(transform(message.subject));
  message.time = is_mirror_ ? message.time : replica_.writer().stamp();
  if (stream.config().allow_counters) {
    Counter counter = stream.counters().current(stream.messages(), message.subject);
    if (std::optional<ApiError> error = add_to_counter(counter, message, true, body_)) {
      return error;
    }
  }
  const PublishHeaders headers =
      message.header_size == 0 ? PublishHeaders() : read_publish_headers(message.headers());
  // The origin has validated the other headers.
  PublishHeaders checked;
  checked.message_id = is_mirror_ ? std::string_view() : headers.checked_id();
  checked.rollup = stream.config().allow_rollup ? headers.rollup : std::string_view();
  PublishVerdict verdict = judge_moved(stream, message, checked);
  if (verdict.kind == PublishVerdict::Kind::duplicate) {
    return std::nullopt;
  }
  if (verdict.kind == PublishVerdict::Kind::refuse) {
    return std::move(verdict.error);
  }
  if (auto error =
          headers.time_to_live.empty() ? std::nullopt : stream.judge_room(message, headers)) {
    return error;  // the stream may raise that TTL
  }
  const bool keeps_id =
      !headers.message_id.empty() && stream.config().duplicate_window > Duration();
  if (auto error = admission_.check_message(
          message, headers, keeps_id ? DuplicateWindow::cost_of(headers.message_id) : 0)) {
    return error;
  }
  const std::uint64_t sequence = is_mirror_ ? copy.sequence : stream.last_sequence() + 1;
  const bool is_unchanged = message.body.data() == copy.message.body.data();
  replica_.writer().store_at(sequence, message, headers, is_unchanged ? &copy.bytes : nullptr);
  if (!checked.rollup.empty() &&
      (headers.marker_reason.empty() || !has_wildcard(message.subject))) {
    replica_.writer().complete_rollup(sequence, message.subject, checked.rollup);
  }
  return std::nullopt;
}

}  // namespace rubus
