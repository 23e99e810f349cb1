// S2 streams: Snappy's framing format, with blocks of up to 4 MiB and a code that repeats the
// previous offset.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace rubus::archive {

inline constexpr std::string_view s2_stream_header{"\xff\x06\x00\x00S2sTwO", 10};

// Appends `bytes` to a stream that starts with s2_stream_header.
void append_s2_frames(std::string& stream, std::string_view bytes);

// The outcome of parsing the start of some input. With neither a size nor an error, the input is
// too short.
struct Parsed {
  std::size_t size = 0;  // bytes consumed
  std::string_view error = {};
};

// True if `input` starts with, or is a prefix of, a stream header.
bool may_be_s2_stream(std::string_view input);
// Appends the content of the first frame to `output`.
Parsed read_s2_frame(std::string_view input, std::string& output);

}  // namespace rubus::archive
