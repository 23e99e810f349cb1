#include "engine/jetstream/replication/snapshot_head.h"

#include <algorithm>
#include <utility>

#include "engine/base/packed.h"
#include "engine/jetstream/replication/transfer_progress.h"
#include "engine/meta/shared_log.h"
#include "engine/stream/index/index_checkpoint.h"

namespace rubus {

namespace {

constexpr std::size_t head_size_bytes = 8;

std::uint64_t wire_key(std::uint64_t key) {
  return is_deferrable_part(key) ? key & ~index_keys::second_generation : key;
}

bool is_local_key(std::uint64_t key) {
  return key == raft_state_key || key == TransferProgress::key || key == index_keys::generation;
}

std::uint64_t packed_size(std::uint64_t number) {
  std::uint64_t size = 1;
  for (; number >= 0x80; number >>= 7U) {
    ++size;
  }
  return size;
}

}  // namespace

SnapshotHeadWriter::SnapshotHeadWriter(std::span<const DeferredPart> stored,
                                       std::uint64_t generation) {
  std::uint64_t size = head_size_bytes;
  std::uint64_t purged_below = 0;
  for (const DeferredPart& part : stored) {
    purged_below = std::max(purged_below, index_keys::purge_bound(part.key));
  }
  // Rows last, because each kind lies together on the disk.
  for (const bool wants_rows : {false, true}) {
    for (const DeferredPart& part : stored) {
      const bool is_local = wants_rows ? (part.key & index_keys::second_generation) != generation
                                       : is_local_key(part.key);
      if (is_deferrable_part(part.key) == wants_rows && !is_local &&
          index_keys::purge_bound(part.key) == 0 &&
          !index_keys::is_purged(part.key, purged_below)) {
        parts_.push_back(part);
        size += packed_size(wire_key(part.key)) + packed_size(part.size) + part.size;
      }
    }
  }
  size += packed_size(parts_.size());
  for (std::size_t at = 0; at < head_size_bytes; ++at) {
    buffer_.push_back(static_cast<char>(size >> (8 * at) & 0xFFU));
  }
  PackWriter(buffer_).number(parts_.size());
}

std::vector<std::uint64_t> SnapshotHeadWriter::wanted_keys(std::size_t piece_bytes) const {
  constexpr std::size_t keys_max = 4096;
  std::vector<std::uint64_t> keys;
  std::uint64_t bytes = buffer_.size() - taken_;
  for (auto part = parts_.begin();
       part != parts_.end() && bytes < piece_bytes && keys.size() < keys_max; ++part) {
    keys.push_back(part->key);
    bytes += part->size;
  }
  return keys;
}

bool SnapshotHeadWriter::add(std::span<const CheckpointPart> parts) {
  buffer_.erase(0, std::exchange(taken_, 0));
  PackWriter writer(buffer_);
  for (const CheckpointPart& part : parts) {
    if (parts_.empty() || parts_.front().key != part.key ||
        parts_.front().size != part.bytes.size()) {
      return false;
    }
    parts_.pop_front();
    writer.number(wire_key(part.key));
    writer.text(part.bytes);
  }
  return !parts.empty();
}

Slice SnapshotHeadWriter::take_piece(BlockPool& pool, std::size_t piece_bytes) {
  Slice piece = Slice::copy_of(pool, std::string_view(buffer_).substr(taken_, piece_bytes));
  taken_ += piece.size();
  if (taken_ == buffer_.size()) {
    std::string().swap(buffer_);
    taken_ = 0;
  }
  return piece;
}

bool SnapshotHeadReader::add(std::string_view bytes, std::vector<CheckpointPart>& parts) {
  buffer_.append(bytes);
  received_ += bytes.size();
  if (size_ == 0) {
    if (buffer_.size() < head_size_bytes) {
      return true;
    }
    for (std::size_t at = 0; at < head_size_bytes; ++at) {
      size_ |= std::uint64_t{static_cast<unsigned char>(buffer_[at])} << (8 * at);
    }
    buffer_.erase(0, head_size_bytes);
  }
  std::string_view rest = buffer_;
  while (parts_left_ != 0) {
    PackReader reader(rest);
    const std::uint64_t number = reader.number();
    const std::string_view text = parts_left_.has_value() ? reader.text() : std::string_view();
    if (reader.failed()) {
      break;  // incomplete, or found to be malformed at the end
    }
    if (parts_left_.has_value()) {
      parts.push_back({number, std::string(text)});
    }
    parts_left_ = parts_left_.has_value() ? *parts_left_ - 1 : number;
    rest = reader.rest();
  }
  if (rest.size() < buffer_.size()) {
    std::string(rest).swap(buffer_);
  }
  return received_ < size_ ? parts_left_ != 0
                           : received_ == size_ && parts_left_ == 0 && buffer_.empty();
}

}  // namespace rubus
