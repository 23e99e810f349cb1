// The eight-letter hash that nats-server uses in subjects, consumer names and headers.
#pragma once

#include <string>
#include <string_view>

#include "engine/archive/checksums.h"
#include "engine/base/random.h"

namespace rubus {

inline std::string short_hash(std::string_view text) {
  const archive::HashKey digest = archive::sha256(text);
  std::string hash;
  for (const char byte : std::string_view(digest.data(), 8)) {
    hash.push_back(token_letters[static_cast<unsigned char>(byte) % token_letters.size()]);
  }
  return hash;
}

}  // namespace rubus
