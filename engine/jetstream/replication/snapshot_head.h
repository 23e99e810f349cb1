// The head of a stream's snapshot: its size (8 bytes, included), the number of checkpoint parts,
// and each part's key and bytes. Neither side holds all of it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/slim_deque.h"
#include "engine/seam/store.h"

namespace rubus {

class SnapshotHeadWriter {
 public:
  SnapshotHeadWriter() = default;
  // Of the stored parts it sends those that are not local to this server. The rows of the index
  // have keys of `generation`.
  SnapshotHeadWriter(std::span<const DeferredPart> stored, std::uint64_t generation);

  bool is_done() const { return parts_.empty() && buffer_.empty(); }
  // Empty if a piece of this size is ready, or all that is left.
  std::vector<std::uint64_t> wanted_keys(std::size_t piece_bytes) const;
  // Returns false if they are not the parts that were listed.
  bool add(std::span<const CheckpointPart> parts);
  Slice take_piece(BlockPool& pool, std::size_t piece_bytes);
  std::uint64_t memory_bytes() const {
    return buffer_.capacity() + 2 * parts_.size() * sizeof(DeferredPart);
  }

 private:
  SlimDeque<DeferredPart> parts_;  // not read yet
  std::string buffer_;
  std::size_t taken_ = 0;  // of buffer_
};

class SnapshotHeadReader {
 public:
  // Appends the parts that these bytes complete. Returns false if they are malformed.
  bool add(std::string_view bytes, std::vector<CheckpointPart>& parts);
  // 0 until the first bytes have arrived.
  std::uint64_t size() const { return size_; }
  bool is_done() const { return size_ != 0 && received_ == size_; }
  std::uint64_t memory_bytes() const { return buffer_.capacity(); }

 private:
  std::string buffer_;  // of an incomplete part
  std::uint64_t size_ = 0;
  std::uint64_t received_ = 0;
  std::optional<std::uint64_t> parts_left_;
};

}  // namespace rubus
