#include "engine/mqtt_state/live_copy.h"

#include "engine/base/checksum.h"
#include "engine/routing/subject.h"
#include "engine/wire/message_line.h"

namespace rubus::mqtt_state {

namespace {

constexpr std::string_view version_line = "NATS/1.0\r\n";
constexpr std::string_view mark_name = "Nmqtt-Stored:";
constexpr std::string_view block_end = "\r\n\r\n";
constexpr char cancelled = '-';
// By the bits of StoredFor. Feature level 3 knows the first four.
constexpr std::string_view mark_letters = "-qsbABCDEFGHIJKL";
constexpr std::size_t binding_size = 10;
constexpr std::size_t mark_size = mark_name.size() + 1 + binding_size + block_end.size();

static_assert(mark_size == mqtt::SessionLink::plain_header_bytes);

std::string binding_of(const StepContext& step, const Account& account, std::string_view subject) {
  std::uint64_t hash = hash_of(subject, hash_of(account.name(), cluster_scope(step)));
  std::string text(binding_size, '0');
  for (char& letter : text) {
    letter = token_letters[hash & 31U];
    hash >>= 5U;
  }
  return text;
}

}  // namespace

std::uint64_t cluster_scope(const StepContext& step) {
  return hash_of(step.options->cluster.enabled ? step.cluster_name
                                               : step.options->identity.server_id);
}

bool has_stored_mark(const PublishCommand& publish) {
  if (publish.header_size <= mark_size) {
    return false;
  }
  const std::string_view line = publish.body.substr(publish.header_size - mark_size - 1);
  return line[0] == '\n' && line.substr(1).starts_with(mark_name) &&
         line[1 + mark_name.size()] != cancelled;
}

void cancel_stored_mark(BlockPool& pool, RewrittenPublish& message) {
  std::string block(message.headers());
  block[block.size() - mark_size + mark_name.size()] = cancelled;
  message.set_headers(pool, block);
}

StoredFor read_stored_mark(const StepContext& step, const Account& account,
                           const PublishCommand& publish) {
  // A stream stores the mark, and its consumers deliver under the subject that it is bound to.
  if (!has_stored_mark(publish) ||
      (publish.origin.kind <= OriginKind::output && publish.reply.starts_with("$JS.ACK."))) {
    return {};
  }
  const std::string_view value =
      publish.body.substr(publish.header_size - mark_size + mark_name.size(), 1 + binding_size);
  if (value.substr(1) != binding_of(step, account, publish.subject)) {
    return {};
  }
  const std::size_t bits = mark_letters.find(value[0]);
  if (bits == std::string_view::npos) {
    return {};
  }
  return {(bits & 1U) != 0, (bits & 2U) != 0, (bits & 4U) != 0, (bits & 8U) != 0};
}

bool is_well_formed(const mqtt::StateMessage& message) {
  return is_valid_literal(message.subject) && message.qos <= 2 &&
         (message.reply.empty() || is_valid_subject(message.reply)) &&
         (message.headers.empty() ||
          (message.headers.starts_with(version_line) && message.headers.ends_with(block_end)));
}

LiveCopy::LiveCopy(StepContext& step, Account& account, const mqtt::StateMessage& message,
                   StoredFor stored)
    : account_(account) {
  std::string body;
  body.reserve(version_line.size() + message.headers.size() + mark_size + message.payload.size() +
               2);
  const std::size_t bits = (stored.sessions ? 1U : 0U) | (stored.stream ? 2U : 0U) |
                           (stored.is_ordered ? 4U : 0U) | (stored.is_provisional ? 8U : 0U);
  if (bits != 0) {
    body.append(message.headers.empty() ? version_line
                                        : message.headers.substr(0, message.headers.size() - 2))
        .append(mark_name)
        .append(1, mark_letters[bits])
        .append(binding_of(step, account, message.subject))
        .append(block_end);
  } else {
    body.append(message.headers);
  }
  command_.subject = message.subject;
  command_.reply = message.reply;
  command_.origin = message.origin;
  command_.has_headers = !body.empty();
  command_.header_size = static_cast<std::uint32_t>(body.size());
  command_.total_size = static_cast<std::uint32_t>(body.size() + message.payload.size());
  body_ = Slice::copy_of(step.pool, body.append(message.payload).append("\r\n"));
  command_.body = body_.view();
  command_.source = &body_;
  write_line_tail(tail_, command_);
}

const MatchResult& LiveCopy::receivers() const {
  return account_.cache().find(account_.index(), command_.subject)->result;
}

void LiveCopy::fan_out(Delivery& delivery, const MatchResult& wanted,
                       mqtt::SessionClient* client) const {
  if (client != nullptr) {
    client->on_publish_live(command_, wanted);
  } else {
    delivery.fan_out(account_, MessageSource::of_engine(), command_, wanted);
  }
}

}  // namespace rubus::mqtt_state
