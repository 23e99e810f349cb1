// Builds a short text in a reused string, with one check of the capacity for all of its pieces.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstring>
#include <string>
#include <string_view>

namespace rubus {

// Returns the start of `buffer`, which keeps its bytes and now has at least `size` of them.
inline char* scratch_of(std::string& buffer, std::size_t size) {
  if (buffer.size() < size) [[unlikely]] {
    buffer.resize(size);
  }
  return buffer.data();
}

// Returns the end of the copy.
inline char* put_text(char* place, std::string_view text) {
  return std::copy_n(text.data(), text.size(), place);
}

// The same for a name or a short line, where a call would cost more than the copy.
inline char* put_short_text(char* place, std::string_view text) {
  const std::size_t size = text.size();
  const char* const from = text.data();
  const auto copy_both_ends = [place, from, size](std::size_t width) {
    std::memcpy(place, from, width);
    std::memcpy(place + size - width, from + size - width, width);
  };
  if (size > 32) {
    std::memcpy(place, from, size);
  } else if (size >= 16) {
    copy_both_ends(16);
  } else if (size >= 8) {
    copy_both_ends(8);
  } else if (size >= 4) {
    copy_both_ends(4);
  } else if (size > 0) {
    place[0] = from[0];
    place[size / 2] = from[size / 2];
    place[size - 1] = from[size - 1];
  }
  return place + size;
}

inline std::string_view text_between(const char* begin, const char* end) {
  return {begin, static_cast<std::size_t>(end - begin)};
}

}  // namespace rubus
