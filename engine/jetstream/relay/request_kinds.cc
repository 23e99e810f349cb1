#include "engine/jetstream/relay/request_kinds.h"

#include <algorithm>
#include <array>

#include "engine/accounts/request_info.h"
#include "engine/consumer/ack.h"
#include "engine/jetstream/host/fast_batches.h"
#include "engine/routing/origin_rules.h"
#include "engine/routing/reply_address.h"
#include "engine/wire/header_read.h"

namespace rubus {

namespace {

constexpr std::string_view next_operation = "CONSUMER.MSG.NEXT.";

// The stream's name follows each of these.
constexpr auto stream_operations = std::to_array<std::string_view>({next_operation,
                                                                    "DIRECT.GET.",
                                                                    "STREAM.INFO.",
                                                                    "STREAM.PURGE.",
                                                                    "STREAM.MSG.GET.",
                                                                    "STREAM.MSG.DELETE.",
                                                                    "STREAM.SNAPSHOT.",
                                                                    "STREAM.LEADER.STEPDOWN.",
                                                                    "CONSUMER.CREATE.",
                                                                    "CONSUMER.DURABLE.CREATE.",
                                                                    "CONSUMER.INFO.",
                                                                    "CONSUMER.NAMES.",
                                                                    "CONSUMER.LIST.",
                                                                    "CONSUMER.DELETE.",
                                                                    "CONSUMER.PAUSE.",
                                                                    "CONSUMER.RESET.",
                                                                    "CONSUMER.UNPIN.",
                                                                    "CONSUMER.REDRIVE.",
                                                                    "CONSUMER.LEADER.STEPDOWN.",
                                                                    "MQTT.LIST.",
                                                                    "MQTT.INFO.",
                                                                    "MQTT.DELETE."});
constexpr auto read_operations =
    std::to_array<std::string_view>({"DIRECT.GET.", "STREAM.INFO.", "STREAM.MSG.GET.",
                                     "CONSUMER.INFO.", "CONSUMER.NAMES.", "CONSUMER.LIST."});

}  // namespace

std::string_view stream_of_operation(std::string_view operation) {
  for (const std::string_view prefix : stream_operations) {
    if (operation.starts_with(prefix)) {
      operation.remove_prefix(prefix.size());
      return operation.substr(0, operation.find('.'));
    }
  }
  return {};
}

LateRequest read_late_request(std::string_view subject, std::string_view ack_scope) {
  if (subject.starts_with("$JS.ACK.")) {
    const std::optional<AckSubject> ack = read_ack_subject(subject);
    const bool is_own = ack.has_value() && (ack->scope.empty() || ack->scope == ack_scope);
    return {is_own ? ack->stream : std::string_view(), true};
  }
  const std::string_view operation = api_operation_of(subject);
  const auto is_operation = [operation](std::string_view read) {
    return operation.starts_with(read);
  };
  return {std::ranges::any_of(read_operations, is_operation) ? stream_of_operation(operation)
                                                             : std::string_view()};
}

std::string reply_address_of(const PublishCommand& publish) {
  return publish.origin.is_reply_restricted ? restricted_reply_address(publish.reply)
                                            : std::string(publish.reply);
}

std::optional<PullText> read_pull_text(const PublishCommand& publish) {
  if (publish.reply.empty()) {
    return std::nullopt;
  }
  const std::string_view payload =
      publish.body.substr(publish.header_size, publish.total_size - publish.header_size);
  if (publish.subject.starts_with("$JS.ACK.")) {
    const Ack ack = read_ack(payload);
    const std::optional<AckSubject> subject =
        ack.kind == AckKind::next ? read_ack_subject(publish.subject) : std::nullopt;
    return subject.has_value()
               ? std::optional(PullText{subject->consumer, ack.detail, subject->scope})
               : std::nullopt;
  }
  const std::string_view operation = api_operation_of(publish.subject);
  const std::size_t dot = operation.find('.', next_operation.size());
  if (!operation.starts_with(next_operation) || dot == std::string_view::npos) {
    return std::nullopt;
  }
  return PullText{operation.substr(dot + 1), payload};
}

std::optional<BatchPart> read_batch_part(const PublishCommand& publish) {
  const std::string imported = publish.has_headers ? imported_fast_batch_reply(publish) : "";
  if (!imported.empty() || FastBatches::is_for(publish.reply)) {
    const FastBatches::Request request =
        FastBatches::read(imported.empty() ? publish.reply : std::string_view(imported));
    return BatchPart{std::string(request.batch),
                     request.operation != FastBatches::Operation::ping && request.sequence <= 1};
  }
  const std::string_view headers = publish.body.substr(0, publish.header_size);
  const std::string_view id = header_value(headers, "Nats-Batch-Id");
  if (id.empty()) {
    return std::nullopt;
  }
  return BatchPart{std::string(id), header_value(headers, "Nats-Batch-Sequence") == "1"};
}

}  // namespace rubus
