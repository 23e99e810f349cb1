// StreamIndex: nats-server's msgs/index.db, versions 1 to 4. Messages that a retention limit
// removed stay in their blocks without a tombstone, and only the index says that they are deleted.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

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
  struct Bitmap {
    static constexpr std::uint64_t bits = 2048;

    std::uint64_t base = 0;
    std::array<std::uint8_t, bits / 8> bytes{};
  };

  void read_block(PackReader& reader, std::uint8_t version);
  void read_bitmaps(PackReader& reader);

  std::uint64_t last_sequence_ = 0;
  WallTime last_time_;
  std::vector<Block> blocks_;
  std::vector<Bitmap> deleted_;             // by block, then by base
  std::vector<std::size_t> deleted_at_{0};  // where each block's bitmaps start, and the end
};

}  // namespace rubus::archive
