// A consumer's delivery crosses servers, shards and accounts under its delivery subject. The
// subject of the stored message travels in the reply: "$JS.ACK.<stream>.<consumer>.<5
// numbers>@<subject>".
#pragma once

#include <cstddef>
#include <string_view>

namespace rubus {

// The position of that '@', or npos. Stream and consumer names may contain '@' too.
inline std::size_t stored_subject_mark(std::string_view reply) {
  if (!reply.starts_with("$JS.ACK.")) [[likely]] {
    return std::string_view::npos;
  }
  constexpr int dots_before_mark = 8;
  int dots = 0;
  for (std::size_t at = 0; at + 1 < reply.size(); ++at) {
    dots += reply[at] == '.' ? 1 : 0;
    if (reply[at] == '@' && dots >= dots_before_mark) {
      return at;
    }
  }
  return std::string_view::npos;
}

}  // namespace rubus
