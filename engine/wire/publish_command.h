// PublishCommand: one message as it was written, whoever published it and on whichever connection.
//
// All of it are views into the bytes that were read: valid until the parser goes on. Whoever keeps
// a message copies it, or holds `source`. Source: client_protocol.md §5 (PUB, HPUB).
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/base/block.h"
#include "engine/wire/message_origin.h"

namespace rubus {

struct PublishCommand {
  std::string_view subject;
  std::string_view reply;  // empty: none
  std::uint32_t header_size = 0;
  std::uint32_t total_size = 0;  // headers and payload, without the CRLF
  bool has_headers = false;      // HPUB with a header size above 0
  bool same_subject = false;     // as the publish before on this connection
  bool is_addressed = false;     // for a stream: no other leader gets it; see ADR 187
  MessageOrigin origin;          // the default has the least authority
  // "[reply ]size\r\n" or "[reply ]header total\r\n", the sizes as the publisher wrote them.
  std::string_view line_tail;
  // Headers, payload and CRLF. Often follows line_tail in memory.
  std::string_view body;
  // The bytes of `body`, for referencing instead of copying.
  const Slice* source = nullptr;
};

// Without the headers and the CRLF.
inline std::string_view payload_of(const PublishCommand& publish) {
  std::string_view payload = publish.body.substr(publish.header_size);
  payload.remove_suffix(2);
  return payload;
}

}  // namespace rubus
