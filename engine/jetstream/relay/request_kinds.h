// What the relay reads from a message: which leader it needs, and whether it is a pull request or
// part of a batch.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "engine/wire/publish_command.h"

namespace rubus {

// The stream whose leader serves this API operation; empty if the meta leader does.
std::string_view stream_of_operation(std::string_view operation);

// An ack or a read, which a later leader may execute.
struct LateRequest {
  std::string_view stream;  // empty for other subjects, and for an ack of another scope
  bool is_ack = false;
};
LateRequest read_late_request(std::string_view subject, std::string_view ack_scope);

// A stream does not answer a delivery that it stores.
inline bool expects_answer(const PublishCommand& publish) {
  return !publish.reply.empty() && !publish.reply.starts_with("$JS.");
}

std::string reply_address_of(const PublishCommand& publish);

struct PullText {
  std::string_view consumer;
  std::string_view request;
  std::string_view ack_scope = {};
};
// For CONSUMER.MSG.NEXT and +NXT.
std::optional<PullText> read_pull_text(const PublishCommand& publish);

struct BatchPart {
  std::string id;
  bool is_first = false;
};
// For a message of an atomic or a fast batch.
std::optional<BatchPart> read_batch_part(const PublishCommand& publish);

}  // namespace rubus
