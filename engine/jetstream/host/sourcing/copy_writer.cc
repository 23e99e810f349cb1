#include "engine/jetstream/host/sourcing/copy_writer.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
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
      position_(replica.state().source_positions().find(source_key(source))),
      rewriters_(source.transforms.size()) {
  if (is_mirror_) {
    position_.sequence = replica.stream().last_sequence();
  }
}

void CopyWriter::begin(std::uint64_t skipped, const std::string& identity) {
  if (is_mirror_) {
    if (!replica_.stream().config().is_sealed) {
      replica_.writer().skip_to(skipped + 1);
    }
    position_.sequence = replica_.stream().last_sequence();
    return;
  }
  if (!identity.empty() && !position_.identity.empty() && identity != position_.identity) {
    restart(0);
  }
  position_.identity = identity;
}

void CopyWriter::restart(std::uint64_t restored) {
  position_.sequence = std::min(position_.sequence, restored);
  step_.log(LogLevel::warning, "JetStream stream '" + replica_.account().name() + " > " +
                                   replica_.stream().config().name + "': source '" + source_.name +
                                   (restored == 0 ? "' was recreated and is copied from its start"
                                                  : "' was restored and is copied after sequence " +
                                                        number_text(position_.sequence)));
  position_.identity.clear();
  save_position();
}

void CopyWriter::save_position() {
  std::string().swap(body_);
  if (!is_mirror_ &&
      replica_.state().source_positions().find(position_.key).sequence != position_.sequence) {
    replica_.writer().submit(position_);
  }
}

std::optional<ApiError> CopyWriter::store(const QueuedCopy& copy) {
  // A purge can move the end of a mirror.
  const std::uint64_t copied = is_mirror_ ? replica_.stream().last_sequence() : position_.sequence;
  if (is_mirror_ && source_.has_consumer && copy.sequence <= copied &&
      copy.message.time > replica_.stream().last_time()) {
    // Not a redelivery. Skipping it would acknowledge it, and the origin would remove it.
    return ApiErrorKind{500, 10029, "the mirror is ahead of its origin; recreate the mirror"};
  }
  if (copy.sequence <= copied || copy.sequence < source_.start_sequence) {
    return std::nullopt;
  }
  position_.sequence = copy.sequence;
  std::optional<ApiError> error = admit_and_store(copy);
  if (error.has_value()) {
    position_.sequence = copied;
  }
  return error;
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
  checked.message_id = is_mirror_ ? std::string_view() : headers.message_id;
  checked.rollup = stream.config().allow_rollup ? headers.rollup : std::string_view();
  PublishVerdict verdict = stream.judge(message, checked);
  if (verdict.kind == PublishVerdict::Kind::duplicate) {
    return std::nullopt;
  }
  if (verdict.kind == PublishVerdict::Kind::refuse) {
    return std::move(verdict.error);
  }
  const bool keeps_id =
      !headers.message_id.empty() && stream.config().duplicate_window > Duration();
  if (auto error =
          admission_.check_resources(message, stream.size_of(message),
                                     keeps_id ? DuplicateWindow::cost_of(headers.message_id) : 0)) {
    return error;
  }
  const std::uint64_t sequence = is_mirror_ ? copy.sequence : stream.last_sequence() + 1;
  const bool is_unchanged = message.body.data() == copy.message.body.data();
  replica_.writer().store_at(sequence, message, headers, is_unchanged ? &copy.bytes : nullptr);
  if (!checked.rollup.empty()) {
    replica_.writer().complete_rollup(sequence, message.subject, checked.rollup);
  }
  return std::nullopt;
}

}  // namespace rubus
