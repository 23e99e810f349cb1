// The end of a line that announces a message, "[reply ]size\r\n" or "[reply ]header total\r\n", and
// the payload behind it: the same for PUB, HPUB, RMSG, HMSG and LMSG.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/scratch_text.h"
#include "engine/base/text_number.h"
#include "engine/wire/publish_command.h"

namespace rubus {

// The commonest case: at `digits` stand "size\r\n", the payload and its CRLF, all before `end`.
// Every byte is looked at once. False: not so, or something is wrong; the slow way says what.
// The bytes up to `digits` + size_digits_max + 1 exist. `payload_max` < 0: unlimited.
inline bool read_whole_message(const char* digits, const char* end, std::int64_t digits_max,
                               std::int64_t payload_max, PublishCommand& message) {
  std::uint32_t size = 0;
  std::size_t count = 0;
  while (count < size_digits_max && digits[count] >= '0' && digits[count] <= '9') {
    size = size * 10 + static_cast<std::uint32_t>(digits[count] - '0');
    ++count;
  }
  const char* const body = digits + count + 2;
  if (count == 0 || digits[count] != '\r' || digits[count + 1] != '\n' ||
      static_cast<std::int64_t>(count) > digits_max || (payload_max >= 0 && size > payload_max) ||
      end - body < std::ptrdiff_t{size} + 2 || body[size] != '\r' || body[size + 1] != '\n') {
    return false;
  }
  message.reply = {};
  message.header_size = 0;
  message.total_size = size;
  message.has_headers = false;
  message.same_subject = true;
  message.line_tail = {digits, count + 2};
  message.body = {body, std::size_t{size} + 2};
  return true;
}

// Sets line_tail: a message keeps the digits it came with, but a header size of 0 is left out. A
// view of the line if that ends in CRLF at `line_end` and has single blanks; otherwise `spare`
// holds it. `header` is empty without one.
inline void set_line_tail(std::string_view header, std::string_view total, const char* line_end,
                          std::string& spare, PublishCommand& message) {
  // True if `later` begins exactly one blank behind the end of `earlier`.
  const auto is_near = [](std::string_view earlier, std::string_view later) {
    return earlier.data() + earlier.size() + 1 == later.data() && later.data()[-1] == ' ';
  };
  const std::string_view first_size = message.has_headers ? header : total;
  const char* const behind = total.data() + total.size();
  if (behind + 2 == line_end && *behind == '\r' &&
      (message.reply.empty() || is_near(message.reply, first_size)) &&
      (!message.has_headers || is_near(header, total))) {
    const char* const first = message.reply.empty() ? first_size.data() : message.reply.data();
    message.line_tail = {first, static_cast<std::size_t>(line_end - first)};
    return;
  }
  spare.clear();
  if (!message.reply.empty()) {
    spare.append(message.reply).append(" ");
  }
  if (message.has_headers) {
    spare.append(header).append(" ");
  }
  spare.append(total).append("\r\n");
  message.line_tail = spare;
}

inline constexpr std::size_t sizes_text_max = 2 * number_text_size_max + 4;  // with a blank before

// "size\r\n" or "header total\r\n". Returns the end.
inline char* put_sizes(char* place, const PublishCommand& message) {
  if (message.has_headers) {
    place = write_number(place, message.header_size);
    *place++ = ' ';
  }
  return put_text(write_number(place, message.total_size), "\r\n");
}

// Sets line_tail for a message that never came in a line, and returns its end. `place` has room for
// the reply and sizes_text_max.
inline char* put_line_tail(char* place, PublishCommand& message) {
  char* end = place;
  if (!message.reply.empty()) {
    end = put_short_text(end, message.reply);
    *end++ = ' ';
  }
  end = put_sizes(end, message);
  message.line_tail = text_between(place, end);
  return end;
}

// The same in `text`, which allocates at most once, and not for a short line.
inline void write_line_tail(std::string& text, PublishCommand& message) {
  char spaced[sizes_text_max];
  spaced[0] = ' ';
  const std::string_view sizes =
      text_between(spaced + (message.reply.empty() ? 1 : 0), put_sizes(spaced + 1, message));
  text.resize(message.reply.size() + sizes.size());
  put_text(put_text(text.data(), message.reply), sizes);
  message.line_tail = text;
}

}  // namespace rubus
