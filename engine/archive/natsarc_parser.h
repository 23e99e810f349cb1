// Reads NATSARC1, the archive format of nats-server 2.15, after its magic.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/archive/consumer_json.h"
#include "engine/archive/content_parser.h"

namespace rubus::archive {

class NatsarcParser : public ContentParser {
 public:
  using ContentParser::ContentParser;

  std::size_t parse(std::string_view input, std::optional<Record>& record);
  std::uint64_t memory_bytes() const {
    return consumer_.has_value() ? consumer_->memory_bytes() : 0;
  }

 private:
  std::string position() const;
  void read_state(const Message& entry);
  void begin_consumer(std::string_view entry_name, std::uint64_t size);
  std::size_t read_consumer(ConsumerJsonReader& reader, std::string_view input);
  void read_message(const Message& entry, std::optional<Record>& record);

  bool has_state_ = false;
  std::optional<ConsumerJsonReader> consumer_;
  std::string consumer_entry_;       // its name
  std::uint64_t consumer_left_ = 0;  // bytes of its entry
  std::uint64_t last_message_ = 0;
};

}  // namespace rubus::archive
