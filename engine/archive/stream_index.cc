#include "engine/archive/stream_index.h"

#include <algorithm>
#include <cstring>

#include "engine/archive/little_endian.h"
#include "engine/archive/message_block.h"

namespace rubus::archive {

namespace {

constexpr std::uint8_t index_magic = 11;
constexpr std::uint8_t index_version_max = 4;

void skip_numbers(PackReader& reader, int count) {
  for (; count > 0; --count) {
    reader.number();
  }
}

void skip_subjects(PackReader& reader, std::uint8_t version) {
  for (std::uint64_t left = reader.count(); left > 0 && !reader.failed(); --left) {
    if (!reader.text().empty()) {
      const bool has_last_block = reader.number() > 1 || version >= 4;
      skip_numbers(reader, has_last_block ? 2 : 1);
    }
  }
}

}  // namespace

std::optional<StreamIndex> StreamIndex::read(std::string_view stream, std::string_view file) {
  if (file.size() < 8) {
    return std::nullopt;
  }
  const std::string_view body = file.substr(0, file.size() - 8);
  PackReader reader(body);
  const std::uint8_t magic = reader.byte();
  const std::uint8_t version = reader.byte();
  if (magic != index_magic || version == 0 || version > index_version_max ||
      highway_hash(sha256(stream), {body}) != load<std::uint64_t>(file.data() + body.size())) {
    return std::nullopt;
  }
  StreamIndex index;
  skip_numbers(reader, 4);  // messages, bytes, first sequence and time
  index.last_sequence_ = reader.number();
  index.last_time_ = {reader.signed_number()};
  skip_subjects(reader, version);
  for (std::uint64_t left = reader.count(); left > 0 && !reader.failed(); --left) {
    index.read_block(reader, version);
  }
  if (reader.failed() || index.last_sequence_ > sequence_max) {
    return std::nullopt;
  }
  return index;
}

void StreamIndex::read_block(PackReader& reader, std::uint8_t version) {
  Block block;
  block.number = reader.number();
  reader.number();  // bytes
  block.first = reader.number();
  reader.signed_number();  // its time
  block.last = reader.number();
  reader.signed_number();
  const bool has_deletions = reader.number() > 0;
  skip_numbers(reader, std::min(version - 1, 2));  // messages with a TTL, with a schedule
  if (has_deletions) {
    read_bitmaps(reader);
  }
  if (block.first == 0 || block.first > block.last) {
    deleted_.resize(deleted_at_.back());
    return;
  }
  if (!blocks_.empty() && block.first <= blocks_.back().last) {
    reader.fail();
  }
  blocks_.push_back(block);
  deleted_at_.push_back(deleted_.size());
}

// A serialized tree: magic, version, node count:4, size:4, and nodes of base:8, bits, height:2.
void StreamIndex::read_bitmaps(PackReader& reader) {
  constexpr std::size_t node_size = 8 + Bitmap::bits / 8 + 2;
  const std::string_view header = reader.take(10);
  if (!header.starts_with("\x16\x02")) {
    reader.fail();
    return;
  }
  std::string_view nodes = reader.take(load<std::uint32_t>(header.data() + 2) * node_size);
  for (; !nodes.empty(); nodes.remove_prefix(node_size)) {
    Bitmap& bitmap = deleted_.emplace_back();
    bitmap.base = load<std::uint64_t>(&nodes.front());
    std::memcpy(bitmap.bytes.data(), nodes.data() + 8, bitmap.bytes.size());
  }
  Bitmap* const begin = deleted_.data() + deleted_at_.back();
  Bitmap* const end = deleted_.data() + deleted_.size();
  std::sort(begin, end, [](const Bitmap& a, const Bitmap& b) { return a.base < b.base; });
  const auto overlap = [](const Bitmap& a, const Bitmap& b) {
    return b.base - a.base < Bitmap::bits;
  };
  if (std::adjacent_find(begin, end, overlap) != end) {
    reader.fail();
  }
}

bool StreamIndex::is_deleted(std::uint64_t sequence) const {
  if (sequence > last_sequence_) {
    return false;
  }
  const auto block =
      std::partition_point(blocks_.begin(), blocks_.end(),
                           [sequence](const Block& each) { return each.last < sequence; });
  if (block == blocks_.end() || sequence < block->first) {
    return true;
  }
  const auto position = static_cast<std::size_t>(block - blocks_.begin());
  const Bitmap* const begin = deleted_.data() + deleted_at_[position];
  const Bitmap* const after =
      std::partition_point(begin, deleted_.data() + deleted_at_[position + 1],
                           [sequence](const Bitmap& each) { return each.base <= sequence; });
  if (after == begin) {
    return false;
  }
  const Bitmap& bitmap = *(after - 1);
  const std::uint64_t bit = sequence - bitmap.base;
  return bit < Bitmap::bits && (std::uint32_t{bitmap.bytes[bit / 8]} >> (bit % 8) & 1U) != 0;
}

std::uint64_t StreamIndex::memory_bytes() const {
  return blocks_.size() * (sizeof(Block) + 8) + deleted_.size() * sizeof(Bitmap);
}

}  // namespace rubus::archive
