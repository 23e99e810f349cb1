#include "engine/stream/message_view.h"

#include <cstring>

#include "engine/base/ensure.h"
#include "engine/base/packed.h"
#include "engine/base/scratch_text.h"
#include "engine/stream/entry_kind.h"

namespace rubus {

void MessageStartWriter::write(std::string& text, WallTime time, std::string_view subject,
                               std::uint32_t header_size) {
  ensure(!subject.empty(), "a stored message has a subject");
  if (size_ == 0 || time != time_) {
    time_ = time;
    encoded_[0] = static_cast<char>(EntryKind::message);
    size_ = static_cast<std::uint8_t>(put_packed_number(&encoded_[1], zigzag(time.nanoseconds)) -
                                      encoded_.data());
  }
  constexpr std::size_t short_subject_max = 96;
  char start[1 + 3 * packed_number_size_max + short_subject_max];
  std::memcpy(start, encoded_.data(), encoded_.size());
  char* const end =
      put_packed_number(put_packed_number(start + size_, header_size), subject.size());
  if (subject.size() <= short_subject_max) {
    text.append(text_between(start, put_short_text(end, subject)));
  } else {
    text.append(text_between(start, end)).append(subject);
  }
}

bool read_message(std::string_view entry, MessageView& message) {
  PackReader reader(entry);
  const bool is_message = reader.byte() == static_cast<std::uint8_t>(EntryKind::message);
  message.time = {reader.signed_number()};
  const std::uint64_t header_size = reader.number();
  message.subject = reader.text();
  message.body = reader.rest();
  message.header_size = static_cast<std::uint32_t>(header_size);
  return is_message && !reader.failed() && !message.subject.empty() && message.body.size() >= 2 &&
         header_size <= message.body.size() - 2;
}

[[gnu::flatten]] std::optional<MessageView> read_message(std::string_view entry) {
  std::optional<MessageView> message(std::in_place);
  if (!read_message(entry, *message)) {
    message.reset();
  }
  return message;
}

}  // namespace rubus
