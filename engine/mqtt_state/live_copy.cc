#include "engine/mqtt_state/live_copy.h"

#include "engine/base/checksum.h"
#include "engine/routing/subject.h"
#include "engine/wire/message_line.h"

namespace rubus::mqtt_state {

namespace {

constexpr std::string_view version_line = "NATS/1.0\r\n";
constexpr std::string_view mark_name = "Nmqtt-Stored:";
constexpr std::string_view block_end = "\r\n\r\n";
constexpr std::size_t binding_size = 10;
constexpr std::size_t mark_size = mark_name.size() + 1 + binding_size + block_end.size();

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

StoredFor read_stored_mark(const StepContext& step, const Account& account,
                           const PublishCommand& publish) {
  if (publish.header_size <= mark_size ||
      publish.body[publish.header_size - mark_size - 1] != '\n') {
    return {};
  }
  const std::string_view mark = publish.body.substr(publish.header_size - mark_size, mark_size);
  if (!mark.starts_with(mark_name) || mark.substr(mark_name.size() + 1, binding_size) !=
                                          binding_of(step, account, publish.subject)) {
    return {};
  }
  const char kind = mark[mark_name.size()];
  return {kind != 's', kind != 'q'};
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
  if (stored.sessions || stored.stream) {
    const char only = stored.sessions ? 'q' : 's';
    body.append(message.headers.empty() ? version_line
                                        : message.headers.substr(0, message.headers.size() - 2))
        .append(mark_name)
        .append(1, stored.sessions && stored.stream ? 'b' : only)
        .append(binding_of(step, account, message.subject))
        .append(block_end);
  } else {
    body.append(message.headers);
  }
  command_.subject = message.subject;
  command_.reply = message.reply;
  command_.has_headers = !body.empty();
  command_.header_size = static_cast<std::uint32_t>(body.size());
  command_.total_size = static_cast<std::uint32_t>(body.size() + message.payload.size());
  body_ = Slice::copy_of(step.pool, body.append(message.payload).append("\r\n"));
  command_.body = body_.view();
  command_.source = &body_;
  write_line_tail(tail_, command_);
}

void LiveCopy::fan_out(Delivery& delivery) const {
  delivery.fan_out(account_, MessageSource::of_engine(), command_,
                   account_.cache().find(account_.index(), command_.subject)->result);
}

}  // namespace rubus::mqtt_state
