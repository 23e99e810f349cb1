// Reads the archives of nats-server up to 2.14: a tar file of the stream's directory. Paths only
// select a parser; no file is created.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/archive/content_parser.h"

namespace rubus::archive {

class TarParser : public ContentParser {
 public:
  using ContentParser::ContentParser;

  std::size_t parse(std::string_view input, std::optional<Record>& record) {
    if (index_.has_value()) {
      return parse_index(*index_, input);
    }
    return block_left_ > 0 ? parse_record(input, record) : parse_file(input);
  }
  std::uint64_t memory_bytes() const { return index_.has_value() ? index_->memory_bytes() : 0; }

 private:
  std::size_t parse_record(std::string_view input, std::optional<Record>& record);
  std::size_t parse_file(std::string_view input);
  std::size_t parse_index(StreamIndexReader& reader, std::string_view input);
  bool begin_block(std::uint64_t size);
  bool begin_index(std::uint64_t size);
  void read_file(std::string_view content);
  void read_consumer_part(std::string_view name, std::string_view file, std::string_view content);
  std::optional<Asset> read_metadata(std::string_view content);
  void end();

  std::string stream_;
  std::string path_;
  std::string pax_path_;                    // of the next file
  std::size_t padding_ = 0;                 // before the next header
  std::string checksum_;                    // that the next meta.sum must have
  std::optional<Asset> consumer_;           // until its o.dat arrives
  std::optional<StreamIndexReader> index_;  // while that file arrives

  std::uint64_t block_number_ = 0;
  std::uint64_t block_left_ = 0;
  HashKey block_key_{};
  std::uint64_t last_message_ = 0;
};

}  // namespace rubus::archive
