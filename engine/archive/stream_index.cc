#include "engine/archive/stream_index.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "engine/archive/little_endian.h"
#include "engine/archive/message_block.h"

namespace rubus::archive {

namespace {

constexpr std::uint8_t index_magic = 11;
constexpr std::uint8_t index_version_max = 4;
constexpr std::uint64_t index_checksum_size = 8;
constexpr std::uint64_t index_piece_bytes = std::uint64_t{256} << 10U;  // more than any one item

void skip_numbers(PackReader& reader, int count) {
  for (; count > 0; --count) {
    reader.number();
  }
}

}  // namespace

StreamIndexReader::StreamIndexReader(std::string_view stream, std::uint64_t file_size)
    : hasher_(sha256(stream)), body_left_(file_size - std::min(file_size, index_checksum_size)) {}

std::size_t StreamIndexReader::read(std::string_view input) {
  if (stage_ >= Stage::trailer) {
    return stage_ == Stage::trailer ? read_trailer(input) : 0;
  }
  const std::string_view body = input.substr(0, std::min(body_left_, index_piece_bytes));
  PackReader reader(body);
  std::size_t size = 0;
  while (stage_ < Stage::trailer && !reader.failed()) {
    read_item(reader);
    size = reader.failed() ? size : body.size() - reader.rest().size();
  }
  if (size == 0 && body.size() == std::min(body_left_, index_piece_bytes)) {
    stage_ = Stage::failed;  // more input would not help
  }
  hasher_.add(body.substr(0, size));
  body_left_ -= size;
  return has_failed() ? 0 : size;
}

void StreamIndexReader::read_item(PackReader& reader) {
  if (stage_ == Stage::header) {
    read_header(reader);
  } else if (stage_ == Stage::subjects) {
    read_subject(reader);
  } else if (stage_ == Stage::bitmaps) {
    read_bitmap(reader);
  } else {
    read_block(reader);
  }
  if (stage_ == Stage::blocks && blocks_left_ == 0) {
    stage_ = Stage::trailer;
  }
}

void StreamIndexReader::read_header(PackReader& reader) {
  const std::uint8_t magic = reader.byte();
  version_ = reader.byte();
  skip_numbers(reader, 4);  // messages, bytes, first sequence and time
  index_.last_sequence_ = reader.number();
  index_.last_time_ = {reader.signed_number()};
  subjects_left_ = reader.number();
  if (!reader.failed()) {
    const bool is_valid = magic == index_magic && version_ > 0 && version_ <= index_version_max &&
                          index_.last_sequence_ <= sequence_max;
    stage_ = is_valid ? Stage::subjects : Stage::failed;
  }
}

// The number of blocks follows the last subject.
void StreamIndexReader::read_subject(PackReader& reader) {
  if (subjects_left_ == 0) {
    blocks_left_ = reader.number();
    stage_ = reader.failed() ? stage_ : Stage::blocks;
    return;
  }
  if (!reader.text().empty()) {
    const bool has_last_block = reader.number() > 1 || version_ >= 4;
    skip_numbers(reader, has_last_block ? 2 : 1);
  }
  subjects_left_ -= reader.failed() ? 0U : 1U;
}

// Its deletions are a serialized tree: magic, version, node count:4, size:4, and the nodes.
void StreamIndexReader::read_block(PackReader& reader) {
  block_.number = reader.number();
  reader.number();  // bytes
  block_.first = reader.number();
  reader.signed_number();  // its time
  block_.last = reader.number();
  reader.signed_number();
  const bool has_deletions = reader.number() > 0;
  skip_numbers(reader, std::min(version_ - 1, 2));  // messages with a TTL, with a schedule
  const std::string_view tree = reader.take(has_deletions ? 10 : 0);
  if (reader.failed()) {
    return;
  }
  if (has_deletions && !tree.starts_with("\x16\x02")) {
    stage_ = Stage::failed;
    return;
  }
  bitmaps_left_ = has_deletions ? load<std::uint32_t>(tree.data() + 2) : 0;
  stage_ = Stage::bitmaps;
  if (bitmaps_left_ == 0) {
    end_block();
  }
}

// A node has base:8, bits, height:2.
void StreamIndexReader::read_bitmap(PackReader& reader) {
  const std::string_view node = reader.take(8 + StreamIndex::Bitmap::bits / 8 + 2);
  if (reader.failed()) {
    return;
  }
  StreamIndex::Bitmap& bitmap = index_.deleted_.emplace_back();
  bitmap.base = load<std::uint64_t>(&node.front());
  std::memcpy(bitmap.bytes.data(), node.data() + 8, bitmap.bytes.size());
  if (--bitmaps_left_ == 0) {
    end_block();
  }
}

void StreamIndexReader::end_block() {
  using Bitmap = StreamIndex::Bitmap;
  std::vector<Bitmap>& deleted = index_.deleted_;
  Bitmap* const begin = deleted.data() + index_.deleted_at_.back();
  Bitmap* const end = deleted.data() + deleted.size();
  std::sort(begin, end, [](const Bitmap& a, const Bitmap& b) { return a.base < b.base; });
  const auto overlap = [](const Bitmap& a, const Bitmap& b) {
    return b.base - a.base < Bitmap::bits;
  };
  bool is_valid = std::adjacent_find(begin, end, overlap) == end;
  if (block_.first == 0 || block_.first > block_.last) {
    deleted.resize(index_.deleted_at_.back());
  } else {
    is_valid = is_valid && (index_.blocks_.empty() || block_.first > index_.blocks_.back().last);
    index_.blocks_.push_back(block_);
    index_.deleted_at_.push_back(deleted.size());
  }
  --blocks_left_;
  stage_ = is_valid ? Stage::blocks : Stage::failed;
}

// Skips the rest of the body, and compares the checksum.
std::size_t StreamIndexReader::read_trailer(std::string_view input) {
  if (body_left_ > 0) {
    const std::string_view rest = input.substr(0, std::min(body_left_, index_piece_bytes));
    hasher_.add(rest);
    body_left_ -= rest.size();
    return rest.size();
  }
  if (input.size() < index_checksum_size) {
    return 0;
  }
  stage_ = load<std::uint64_t>(&input.front()) == hasher_.finish() ? Stage::done : Stage::failed;
  return is_done() ? index_checksum_size : 0;
}

std::optional<StreamIndex> StreamIndex::read(std::string_view stream, std::string_view file) {
  StreamIndexReader reader(stream, file.size());
  while (const std::size_t size = reader.read(file)) {
    file.remove_prefix(size);
  }
  return reader.is_done() ? std::optional(std::move(reader.index())) : std::nullopt;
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
