// Reads NATSARC1, the archive format of nats-server 2.15, after its magic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/archive/content_parser.h"

namespace rubus::archive {

class NatsarcParser : public ContentParser {
 public:
  using ContentParser::ContentParser;

  std::size_t parse(std::string_view input, std::optional<Record>& record);

 private:
  std::string position() const;
  void read_state(const Message& entry);
  void read_consumer(const Message& entry);
  void read_message(const Message& entry, std::optional<Record>& record);

  bool has_state_ = false;
  std::uint64_t last_message_ = 0;
};

}  // namespace rubus::archive
