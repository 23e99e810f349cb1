// MessageView: a message as it stands in the entry that brought it.
//
//   kind, time, size of the subject, size of the headers, subject │ headers payload CR LF
//   └──────────── text, written by write_message_start() ───────┘ └── the publisher's own bytes ─┘
//
// The second part is what the publisher sent, with its line end, so that it is neither copied on
// the way in nor put together on the way out. Reading checks every size: the bytes come from a
// disk.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/base/time.h"

namespace rubus {

struct MessageView {
  WallTime time;
  std::string_view subject;
  std::string_view body;  // headers, payload and CR LF
  std::uint32_t header_size = 0;

  std::string_view headers() const { return body.substr(0, header_size); }
  std::string_view payload() const {
    return body.substr(header_size, body.size() - header_size - 2);
  }
};

// The messages of one step have the same time, which it encodes once.
class MessageStartWriter {
 public:
  void write(std::string& text, WallTime time, std::string_view subject, std::uint32_t header_size);

 private:
  WallTime time_;
  std::array<char, 16> encoded_{};  // the kind and time_
  std::uint8_t size_ = 0;           // 0: nothing is encoded yet
};

inline void write_message_start(std::string& text, WallTime time, std::string_view subject,
                                std::uint32_t header_size) {
  MessageStartWriter().write(text, time, subject, header_size);
}

// Nothing: these bytes are no message.
std::optional<MessageView> read_message(std::string_view entry);
// The same without a copy. After a result of false, `message` must not be used.
bool read_message(std::string_view entry, MessageView& message);

}  // namespace rubus
