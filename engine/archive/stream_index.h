// StreamIndex: nats-server's msgs/index.db, versions 1 to 4. Messages that a retention limit
// removed stay in their blocks without a tombstone, and only the index says that they are deleted.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/archive/checksums.h"
#include "engine/base/packed.h"
#include "engine/base/time.h"

namespace rubus::archive {

class StreamIndex {
 public:
  struct Block {
    std::uint64_t number = 0;
    std::uint64_t first = 0;
    std::uint64_t last = 0;
  };

  // Nothing if the file is corrupt or has an unknown version.
  static std::optional<StreamIndex> read(std::string_view stream, std::string_view file);

  std::uint64_t last_sequence() const { return last_sequence_; }
  WallTime last_time() const { return last_time_; }
  // The blocks that hold messages, in ascending order.
  const std::vector<Block>& blocks() const { return blocks_; }
  // False for messages that are newer than the index.
  bool is_deleted(std::uint64_t sequence) const;
  std::uint64_t memory_bytes() const;

 private:
  friend class StreamIndexReader;
  struct Bitmap {
    static constexpr std::uint64_t bits = 2048;

    std::uint64_t base = 0;
    std::array<std::uint8_t, bits / 8> bytes{};
  };

  std::uint64_t last_sequence_ = 0;
  WallTime last_time_;
  std::vector<Block> blocks_;
  std::vector<Bitmap> deleted_;             // by block, then by base
  std::vector<std::size_t> deleted_at_{0};  // where each block's bitmaps start, and the end
};

// Reads an index in pieces. Most of the file can be subjects, which it does not keep.
class StreamIndexReader {
 public:
  StreamIndexReader(std::string_view stream, std::uint64_t file_size);

  // `input` starts with the first byte that is not consumed yet. Returns how many it consumed:
  // 0 if it needs more, has failed or is done.
  std::size_t read(std::string_view input);
  bool has_failed() const { return stage_ == Stage::failed; }
  bool is_done() const { return stage_ == Stage::done; }
  // Complete once the reader is done.
  StreamIndex& index() { return index_; }
  std::uint64_t memory_bytes() const { return index_.memory_bytes(); }

 private:
  enum class Stage : std::uint8_t { header, subjects, blocks, bitmaps, trailer, done, failed };

  // Each reads one item, and changes nothing if the input ends within it.
  void read_item(PackReader& reader);
  void read_header(PackReader& reader);
  void read_subject(PackReader& reader);
  void read_block(PackReader& reader);
  void read_bitmap(PackReader& reader);
  void end_block();
  std::size_t read_trailer(std::string_view input);

  StreamIndex index_;
  HighwayHasher hasher_;
  Stage stage_ = Stage::header;
  std::uint64_t body_left_;  // bytes before the checksum
  std::uint8_t version_ = 0;
  std::uint64_t subjects_left_ = 0;
  std::uint64_t blocks_left_ = 0;
  std::uint32_t bitmaps_left_ = 0;
  StreamIndex::Block block_;
};

}  // namespace rubus::archive
