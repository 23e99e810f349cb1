#include "engine/mqtt/publisher.h"

#include <algorithm>
#include <utility>

#include "engine/auth/mosquitto_users.h"
#include "engine/base/checksum.h"
#include "engine/mqtt/message_headers.h"
#include "engine/mqtt/session.h"
#include "engine/mqtt_state/publisher_mark.h"
#include "engine/routing/mqtt_topic.h"
#include "engine/routing/origin_rules.h"
#include "engine/routing/reserved_subjects.h"
#include "engine/text/quoted.h"
#include "engine/wire/message_line.h"

namespace rubus::mqtt {

namespace {

constexpr Error accepted{Reason::success, {}};
// For the header that the session state may append.
constexpr std::size_t state_header_bytes = 32;

Error invalid_topic(std::string_view topic) {
  if (topic.empty()) {
    return {Reason::protocol_error, "the topic is empty"};
  }
  return is_valid_string(topic)
             ? Error{Reason::topic_name_invalid, "the topic contains a wildcard"}
             : Error{Reason::malformed_packet, "the topic is not valid UTF-8 or contains U+0000"};
}

bool exceeds(std::size_t size, std::int64_t limit) {
  return limit >= 0 && std::cmp_greater(size, limit);
}

}  // namespace

MaybeError Publisher::on_publish(const Publish& publish) {
  session_.outbox().hold_for_subacks();
  StateMessage message;
  const MaybeError error = translate(publish, message);
  if (error.has_value() || message.subject.empty()) [[unlikely]] {
    if (error.has_value() && error->reason != Reason::not_authorized) {
      return error;
    }
    context_.step.mqtt_workspace->statistics.refused_publishes += error.has_value() ? 1U : 0U;
    if (publish.qos > 0) {
      deferred_.push_back({submitted_, error.value_or(accepted), publish.packet_id, publish.qos});
      answer_deferred();
    }
    return std::nullopt;
  }
  if (!message.reply.empty()) [[unlikely]] {
    remember_response_topic(message.reply);
  }
  if (publish.qos == 0 && !message.retain && session_.link().begin_direct_publish()) [[likely]] {
    publish_now(message);
  } else {
    submitted_ += publish.qos > 0 ? 1U : 0U;
    if (message.retain) {
      mark_publisher(message);
    }
    pending_subjects_.add(message.subject);
    session_.link().publish(message, publish.packet_id);
    session_.check_link();
  }
  return std::nullopt;
}

void Publisher::remember_response_topic(std::string_view subject) {
  if (awaits(subject)) {
    return;
  }
  if (response_topics_.size() == response_topics_max) {
    response_topics_.pop_front();
  }
  response_topics_.push_back(hash_of(subject, context_.step.table_seed));
}

bool Publisher::awaits(std::string_view subject) const {
  return !response_topics_.empty() &&
         std::find(response_topics_.begin(), response_topics_.end(),
                   hash_of(subject, context_.step.table_seed)) != response_topics_.end();
}

MaybeError Publisher::translate(const Publish& publish, StateMessage& message) {
  Workspace& workspace = *context_.step.mqtt_workspace;
  if (const MaybeError error = resolve_topic(publish)) {
    return error;
  }
  message.subject = workspace.subject;
  message.headers = headers_of(publish, workspace.headers);
  message.payload = publish.payload;
  message.qos = publish.qos;
  message.retain = publish.retain;
  if (!publish.properties.bytes.empty()) {
    message.expiry = publish.properties.number(PropertyId::message_expiry);
    const std::optional<Property> response = publish.properties.find(PropertyId::response_topic);
    if (response.has_value() && topic_to_subject(response->text, workspace.reply)) {
      message.reply = workspace.reply;
    }
  }
  if (const MaybeError error = check_size(message)) {
    return error;
  }
  if (SubjectMappings& mappings = session_.bound_account().mappings; !mappings.empty())
      [[unlikely]] {
    switch (mappings.map(message.subject, context_.step.mapping_choice, workspace.mapped_subject)) {
      case MappingOutcome::unmapped:
        break;
      case MappingOutcome::mapped:
        message.subject = workspace.mapped_subject;
        break;
      case MappingOutcome::lost:
        message.subject = {};
        return std::nullopt;
    }
  }
  return check_permissions(message);
}

MaybeError Publisher::translate_will(const Publish& will, StateMessage& message) {
  const MaybeError error = translate(will, message);
  if (!error.has_value()) {
    mark_publisher(message);
  } else if (error->reason == Reason::not_authorized) {
    message = {};
    return std::nullopt;
  }
  return error;
}

// The configuration cannot tell later what a JWT, a callout or allow_responses permitted,
// nor what a guest or a client id was allowed.
void Publisher::mark_publisher(StateMessage& message) const {
  const User* const user = session_.configured_user();
  PermissionSet* const permissions = session_.permissions();
  const TopicAcl* const acl = permissions == nullptr ? nullptr : permissions->acl();
  if (user != nullptr && user->name != mosquitto_guest &&
      (acl == nullptr || acl->may_user_write(message.subject)) &&
      (permissions == nullptr || permissions->may_publish(message.subject))) {
    std::string& block = context_.step.mqtt_workspace->headers;
    block = std::string(message.headers);
    mqtt_state::add_publisher_mark(block, user->name);
    message.headers = block;
  }
}

// Leaves the subject in the workspace.
MaybeError Publisher::resolve_topic(const Publish& publish) {
  std::string& subject = context_.step.mqtt_workspace->subject;
  const std::optional<std::uint32_t> alias =
      publish.properties.bytes.empty() ? std::nullopt
                                       : publish.properties.number(PropertyId::topic_alias);
  if (alias.has_value() && (*alias == 0 || *alias > alias_maximum)) {
    return Error{Reason::topic_alias_invalid, "the topic alias is 0 or above max_topic_alias"};
  }
  if (alias.has_value() && publish.topic.empty()) {
    const auto known = aliases_.find(*alias);
    if (known == aliases_.end()) {
      return Error{Reason::protocol_error, "the topic alias has not been set"};
    }
    subject = known->second;
    return std::nullopt;
  }
  if (!topic_to_subject(publish.topic, subject)) [[unlikely]] {
    return invalid_topic(publish.topic);
  }
  if (alias.has_value() && aliases_[*alias] != subject) {
    constexpr std::uint64_t entry_bytes = 96;
    std::string& entry = aliases_[*alias];
    session_.release_memory(entry.empty() ? 0 : entry_bytes + entry.size());
    if (!session_.reserve_memory(entry_bytes + subject.size(), "topic alias")) {
      return Error{Reason::quota_exceeded, "the server has no memory for a topic alias"};
    }
    std::string(subject).swap(entry);
  }
  return std::nullopt;
}

// Other servers close a leaf node connection that carries a message past these limits.
MaybeError Publisher::check_size(const StateMessage& message) const {
  const Limits& limits = context_.step.options->limits;
  if (std::cmp_greater(message.subject.size() + message.reply.size(), limits.max_control_line))
      [[unlikely]] {
    return Error{Reason::topic_name_invalid,
                 "the topic and response topic exceed max_control_line"};
  }
  if (exceeds(message.headers.size() + state_header_bytes + message.payload.size(),
              limits.max_payload) ||
      exceeds(message.payload.size(), session_.payload_max())) [[unlikely]] {
    return Error{Reason::packet_too_large, "the message with its headers exceeds max_payload"};
  }
  return std::nullopt;
}

std::uint32_t Publisher::packet_size_limit() const {
  constexpr std::int64_t header_allowance = 128;
  const std::int64_t payload = session_.payload_max();
  if (payload < 0) {
    return packet_bytes_max;
  }
  return static_cast<std::uint32_t>(
      std::clamp<std::int64_t>(payload - header_allowance, header_allowance, packet_bytes_max));
}

// Also gives the message its origin.
MaybeError Publisher::check_permissions(StateMessage& message) {
  PermissionSet* const permissions = session_.permissions();
  message.origin = {OriginKind::request, permissions != nullptr && !message.reply.empty() &&
                                             !permissions->may_publish(message.reply)};
  if (permissions != nullptr && !permissions->may_publish(message.subject)) [[unlikely]] {
    message.origin.kind = response_origin(OriginKind::request, message.subject,
                                          permissions->is_reply_restricted(message.subject));
    message.retain = message.retain && may_be_stored(message.origin.kind);
  }
  if (is_reserved_subject(message.subject, session_.bound_account().is_system()) ||
      is_mqtt_internal(message.subject) ||
      (permissions != nullptr && !permissions->may_publish(message.subject) &&
       !permissions->may_respond(message.subject, context_.step.now))) [[unlikely]] {
    session_.log(LogLevel::error, "Publish Violation - Subject " + in_quotes(message.subject));
    return Error{Reason::not_authorized, "publishing to this topic is not permitted"};
  }
  if (!message.reply.empty() &&
      (is_reserved_reply(message.reply) || is_mqtt_internal(message.reply))) [[unlikely]] {
    session_.log(LogLevel::error, "Publish Violation - Reply " + in_quotes(message.reply));
    return Error{Reason::not_authorized, "the response topic is reserved"};
  }
  return std::nullopt;
}

void Publisher::publish_now(const StateMessage& message) {
  const std::size_t size = message.headers.size() + message.payload.size();
  Block* const block = context_.step.pool.take(size + 2);
  char* end = std::copy(message.headers.begin(), message.headers.end(), block->bytes());
  end = std::copy(message.payload.begin(), message.payload.end(), end);
  std::copy_n("\r\n", 2, end);
  const Slice body = Slice::adopt(block, 0, size + 2);
  PublishCommand command{message.subject,
                         message.reply,
                         static_cast<std::uint32_t>(message.headers.size()),
                         static_cast<std::uint32_t>(size),
                         true,
                         false,
                         false,
                         message.origin,
                         {},
                         body.view(),
                         &body};
  char sizes[2 * number_text_size_max + 3];
  if (message.reply.empty()) [[likely]] {
    end = write_number(sizes, command.header_size);
    *end++ = ' ';
    command.line_tail = {sizes, std::copy_n("\r\n", 2, write_number(end, size))};
  } else {
    write_line_tail(context_.step.mqtt_workspace->line_tail, command);
  }
  Account& account = session_.bound_account();
  fan_out(command, account.cache().find(account.index(), command.subject)->result);
}

void Publisher::fan_out(const PublishCommand& command, const MatchResult& wanted) {
  if (!wanted.empty()) {
    context_.delivery.fan_out(session_.bound_account(), MessageSource::of(session_), command,
                              wanted);
  }
}

void Publisher::on_stored(std::uint16_t packet_id, std::uint8_t qos, const Error& result) {
  ++stored_;
  if (is_failure(result.reason)) {
    ++context_.step.mqtt_workspace->statistics.refused_publishes;
    // MQTT 3 has no negative acknowledgement, and a positive one would promise durability.
    if (!session_.client().is_v5() || result.reason == Reason::server_unavailable) {
      session_.fail(result);
      return;
    }
  }
  answer(packet_id, qos, result);
  answer_deferred();
}

void Publisher::answer(std::uint16_t packet_id, std::uint8_t qos, const Error& result) {
  session_.send(encode_acknowledgement(session_.client(),
                                       qos == 1 ? PacketType::puback : PacketType::pubrec,
                                       packet_id, result.reason, result.text));
}

void Publisher::answer_deferred() {
  while (!deferred_.empty() && deferred_.front().after <= stored_) {
    const DeferredAnswer next = deferred_.front();
    deferred_.pop_front();
    answer(next.packet_id, next.qos, next.result);
  }
}

}  // namespace rubus::mqtt
