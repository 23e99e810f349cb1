// ArchiveWriter: produces the backup of one stream piece by piece. See README.md for the formats.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "engine/archive/consumer_json.h"
#include "engine/archive/message_block.h"
#include "engine/archive/metadata.h"

namespace rubus::archive {

enum class Format : std::uint8_t { tar, natsarc };

inline constexpr std::string_view natsarc_magic = "NATSARC1";
inline constexpr std::string_view natsarc_state_name = "state.json";
inline constexpr std::string_view natsarc_consumer_prefix = "consumers/";

// Add `state.consumers` consumers, then the messages in ascending order, then call finish().
class ArchiveWriter {
 public:
  ArchiveWriter(Format format, const Asset& stream, const StreamState& state);

  void add(const SavedConsumer& consumer);
  // Adds a piece of the consumer. Call it with the same consumer until it returns false.
  bool add_piece(const SavedConsumer& consumer);
  void add(const Message& message);
  // At most once, before finish(). See attachment.h.
  void attach(std::string_view attachment);
  void finish();

  // The bytes that are ready to be sent.
  std::string_view output() const { return std::string_view(output_).substr(consumed_); }
  void consume(std::size_t size) { consumed_ += size; }
  std::uint64_t memory_bytes() const { return plain_.size() + block_.size() + output_.size(); }

 private:
  void add_entry(const Message& entry);
  void begin_entry(const Message& entry, std::uint64_t data_size);
  void compress_batch();
  void add_metadata(const std::string& folder, std::string_view owner, std::string_view json);
  void add_record(const Record& record);
  void end_block();
  void compress(std::string& bytes);

  const Format format_;
  const std::string stream_;
  const StreamState state_;
  std::uint64_t last_added_ = 0;
  std::optional<ConsumerJsonWriter> consumer_;  // that is partly written

  std::string block_;  // a tar header needs its size, so the block is buffered
  std::uint64_t block_number_ = 0;
  std::uint64_t block_first_ = 0;
  HashKey block_key_{};

  std::string plain_;  // not compressed yet
  std::string output_{s2_stream_header};
  std::size_t consumed_ = 0;
};

}  // namespace rubus::archive
