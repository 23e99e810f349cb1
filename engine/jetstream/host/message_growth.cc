#include "engine/jetstream/host/message_growth.h"

#include <utility>

#include "engine/wire/header_edit.h"

namespace rubus {

MessageGrowth growth_by(const MessageView& message, const Stream& stream, bool is_in_memory,
                        std::uint64_t budget) {
  const StreamConfig& config = stream.config();
  const MessageTable& messages = stream.messages();
  const auto is_reached = [](std::int64_t limit, std::uint64_t count) {
    return limit > 0 && std::cmp_greater_equal(count, limit);
  };
  const StreamSubject* const subject = messages.subjects().find(message.subject);
  const std::uint32_t size = stream.size_of(message);
  const bool is_at_max_bytes = is_reached(config.max_bytes, stream.bytes() + size);
  const bool replaces_oldest =
      is_at_max_bytes || is_reached(config.max_messages, messages.messages());
  const bool replaces_own =
      subject != nullptr && is_reached(config.max_messages_per_subject, subject->messages);
  if (replaces_own && (!is_in_memory || size <= messages.at(subject->last).size)) {
    return {Growth::replacements};
  }
  const bool has_own_ttl =
      message.header_size > 0 && !header_value(message.headers(), "Nats-TTL").empty();
  // A new subject takes the place of the oldest message's only if that has no other message.
  // Without its page, that is certain only if no subject has two.
  const bool adds_subject =
      subject == nullptr && messages.subjects().size() < messages.messages() &&
      (!messages.is_loaded(messages.first()) || messages.subject_of(messages.first()).messages > 1);
  if (!adds_subject &&
      (is_in_memory ? is_at_max_bytes : replaces_oldest || (subject != nullptr && !has_own_ttl))) {
    return {Growth::appends};
  }
  if (!adds_subject && (replaces_oldest || replaces_own)) {
    return {Growth::modest};
  }
  // A small stream is not the cause of a shortage, and keeps working on the remaining margin.
  const std::uint64_t stream_bytes = messages.page_count() * 8192 +
                                     messages.subjects().memory_bytes() +
                                     (is_in_memory ? stream.bytes() : 0);
  constexpr std::uint64_t subject_overhead = 80;
  // So does a restore: its stream may have taken all that the same budget allowed.
  return {stream_bytes < budget / 64 || config.is_restoring ? Growth::modest : Growth::streams,
          subject == nullptr ? subject_overhead + message.subject.size() : 0};
}

}  // namespace rubus
