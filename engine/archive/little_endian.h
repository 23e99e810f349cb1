// Fixed-width integers as nats-server's files store them.
#pragma once

#include <bit>
#include <cstddef>
#include <cstring>
#include <string>

namespace rubus::archive {

static_assert(std::endian::native == std::endian::little);

// The caller has checked that `size` bytes are readable.
template <class Integer>
Integer load(const char* bytes, std::size_t size = sizeof(Integer)) {
  Integer value = 0;
  std::memcpy(&value, bytes, size);
  return value;
}

// Returns the position after the value.
template <class Integer>
char* store(char* bytes, Integer value, std::size_t size = sizeof(Integer)) {
  std::memcpy(bytes, &value, size);
  return bytes + size;
}

template <class Integer>
void append(std::string& bytes, Integer value) {
  bytes.append(reinterpret_cast<const char*>(&value), sizeof value);
}

}  // namespace rubus::archive
