#include "engine/archive/s2.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <cstring>

#include "engine/archive/checksums.h"
#include "engine/archive/little_endian.h"
#include "engine/base/packed.h"

namespace rubus::archive {

namespace {

constexpr std::size_t s2_block_size_max = std::size_t{4} << 20U;
// Positions and offsets in written blocks fit 16 bits.
constexpr std::size_t s2_written_block_size = std::size_t{64} << 10U;
constexpr std::size_t s2_frame_header_size = 8;  // type, 24-bit length, checksum
constexpr std::uint8_t s2_compressed = 0x00;
constexpr std::uint8_t s2_uncompressed = 0x01;
constexpr std::uint8_t s2_first_skippable = 0x80;

std::uint32_t masked_crc(std::string_view bytes) {
  return std::rotr(crc32c(bytes), 15) + 0xA282EAD8U;
}

// ---- compression --------------------------------------------------------------------------------

char* write_literal(char* out, const char* bytes, std::size_t size) {
  if (size == 0) {
    return out;
  }
  out = size <= 60 ? store(out, (size - 1) << 2U, 1) : store(out, (size - 1) << 8U | 61U << 2U, 3);
  std::memcpy(out, bytes, size);
  return out + size;
}

char* write_copy(char* out, std::size_t offset, std::size_t size) {
  if (size < 12 && offset < 2048) {
    return store(out, (offset & 0xFFU) << 8U | (offset >> 8U) << 5U | (size - 4) << 2U | 1U, 2);
  }
  const std::size_t first = size <= 64 ? size : 56;
  out = store(out, offset << 8U | (first - 1) << 2U | 2U, 3);
  const std::size_t repeated = size - first;
  if (repeated == 0) {
    return out;
  }
  return repeated < 260 ? store(out, (repeated - 8) << 16U | 5U << 2U | 1U, 3)
                        : store(out, (repeated - 260) << 16U | 6U << 2U | 1U, 4);
}

std::size_t match_size(const char* earlier, const char* later, std::size_t limit) {
  std::size_t size = 0;
  for (; size + 8 <= limit; size += 8) {
    const auto difference = load<std::uint64_t>(earlier + size) ^ load<std::uint64_t>(later + size);
    if (difference != 0) {
      return size + static_cast<std::size_t>(std::countr_zero(difference)) / 8;
    }
  }
  return size;
}

// Greedy matching of at least eight bytes: shorter matches save a sixth of the size of prose, but
// take a third of the time. The stride grows while nothing matches.
char* compress_block(char* out, std::string_view block) {
  constexpr std::size_t short_literal = 16;
  std::array<std::uint16_t, 4096> positions{};
  const char* const bytes = block.data();
  std::size_t written = 0;
  for (std::size_t at = 1; at + 8 <= block.size();) {
    const auto word = load<std::uint64_t>(bytes + at);
    std::uint16_t& slot = positions[word * 0x9E3779B97F4A7C15U >> 52U];
    const std::size_t candidate = slot;
    slot = static_cast<std::uint16_t>(at);
    if (load<std::uint64_t>(bytes + candidate) != word) {
      at += 1 + (at - written) / 32;
      continue;
    }
    const std::size_t size =
        8 + match_size(bytes + candidate + 8, bytes + at + 8, block.size() - at - 8);
    const std::size_t literal = at - written;
    if (literal <= short_literal && size <= 64 && written + short_literal <= block.size()) {
      // The usual case, without branches. The copy overwrites the excess of the literal.
      *out = static_cast<char>((literal - 1) << 2U);
      std::memcpy(out + 1, bytes + written, short_literal);
      out += literal + (literal != 0 ? 1 : 0);
      out = store(out, (at - candidate) << 8U | (size - 1) << 2U | 2U, 3);
    } else {
      out = write_copy(write_literal(out, bytes + written, literal), at - candidate, size);
    }
    at += size;
    written = at;
  }
  return write_literal(out, bytes + written, block.size() - written);
}

void append_frame(std::string& stream, std::string_view block) {
  const std::size_t frame_at = stream.size();
  stream.append(s2_frame_header_size, '\0');
  const std::size_t body_at = stream.size();
  PackWriter(stream).number(block.size());
  const std::size_t codes_at = stream.size();
  stream.resize(codes_at + block.size() + block.size() / 16 + 16);  // the worst case
  stream.resize(static_cast<std::size_t>(compress_block(&stream[codes_at], block) - stream.data()));
  const bool is_smaller = stream.size() - body_at < block.size();
  if (!is_smaller) {
    stream.resize(body_at);
    stream.append(block);
  }
  char* const length = store(&stream[frame_at], is_smaller ? s2_compressed : s2_uncompressed);
  store(store(length, stream.size() - body_at + 4, 3), masked_crc(block));
}

// ---- decompression ------------------------------------------------------------------------------

class BlockDecoder {
 public:
  BlockDecoder(std::string_view codes, char* output, std::size_t size)
      : in_(codes.data()), in_end_(in_ + codes.size()), out_(output), out_size_(size) {}

  bool decode() {
    while (is_valid_ && in_ != in_end_) {
      const std::size_t tag = take(1);
      const std::size_t length = tag >> 2U;
      if ((tag & 3U) == 0) {
        literal(1 + (length < 60 ? length : take(length - 59)));
      } else if ((tag & 3U) == 1) {
        short_copy(tag);
      } else {
        offset_ = (tag & 3U) == 2 ? take(2) : take(4);
        copy(1 + length);
      }
    }
    return is_valid_ && written_ == out_size_;
  }

 private:
  // Short runs are copied with a fixed size if both buffers have that much left.
  static constexpr std::size_t short_run = 16;

  std::size_t unread() const { return static_cast<std::size_t>(in_end_ - in_); }

  std::size_t take(std::size_t size) {
    if (size > unread()) {
      is_valid_ = false;
      return 0;
    }
    in_ += size;
    return load<std::uint32_t>(in_ - size, size);
  }

  void literal(std::size_t size) {
    const std::size_t limit = std::min(unread(), out_size_ - written_);
    if (size > limit) {
      is_valid_ = false;
      return;
    }
    if (size <= short_run && limit >= short_run) {
      std::memcpy(out_ + written_, in_, short_run);
    } else {
      std::memcpy(out_ + written_, in_, size);
    }
    in_ += size;
    written_ += size;
  }

  // Offset 0 repeats the previous offset, and can have a longer length.
  void short_copy(std::size_t tag) {
    const std::size_t offset = (tag >> 5U) << 8U | take(1);
    std::size_t length = tag >> 2U & 7U;
    if (offset != 0) {
      offset_ = offset;
    } else if (length >= 5) {
      length = length == 5 ? take(1) + 4 : length == 6 ? take(2) + 256 : take(3) + 65536;
    }
    copy(length + 4);
  }

  void copy(std::size_t size) {
    if (offset_ == 0 || offset_ > written_ || size > out_size_ - written_) {
      is_valid_ = false;
      return;
    }
    const std::size_t from = written_ - offset_;
    const std::size_t end = written_ + size;
    if (size <= short_run && offset_ >= short_run && out_size_ - written_ >= short_run) {
      std::memcpy(out_ + written_, out_ + from, short_run);
      written_ = end;
    }
    while (written_ < end) {  // an overlapping pattern doubles with each pass
      const std::size_t part = std::min(end - written_, written_ - from);
      std::memcpy(out_ + written_, out_ + from, part);
      written_ += part;
    }
  }

  const char* in_;
  const char* const in_end_;
  char* const out_;
  const std::size_t out_size_;
  std::size_t written_ = 0;
  std::size_t offset_ = 0;
  bool is_valid_ = true;
};

bool decompress_block(std::string_view block, std::string& output) {
  PackReader reader(block);
  const std::uint64_t size = reader.number();
  if (reader.failed() || size > s2_block_size_max) {
    return false;
  }
  const std::size_t start = output.size();
  output.resize(start + size);
  return BlockDecoder(reader.rest(), output.data() + start, size).decode();
}

}  // namespace

void append_s2_frames(std::string& stream, std::string_view bytes) {
  for (std::size_t at = 0; at < bytes.size(); at += s2_written_block_size) {
    append_frame(stream, bytes.substr(at, s2_written_block_size));
  }
}

bool may_be_s2_stream(std::string_view input) {
  constexpr std::string_view snappy_header{"\xff\x06\x00\x00sNaPpY", 10};
  const std::string_view start = input.substr(0, s2_stream_header.size());
  return s2_stream_header.starts_with(start) || snappy_header.starts_with(start);
}

Parsed read_s2_frame(std::string_view input, std::string& output) {
  if (input.size() < 4) {
    return {};
  }
  const auto type = load<std::uint8_t>(&input.front());
  const std::size_t size = 4 + load<std::size_t>(input.data() + 1, 3);
  const bool has_data = type < s2_first_skippable;
  if (size > s2_block_size_max + 64 ||
      (has_data && (type > s2_uncompressed || size < s2_frame_header_size))) {
    return {0, "invalid S2 frame header"};
  }
  if (input.size() < size) {
    return {};
  }
  if (!has_data) {
    // The checksum does not cover the type, so only the defined ones are skipped: the stream
    // header, padding and the seek index.
    const bool is_known = type == 0xFF ? may_be_s2_stream(input) : type == 0xFE || type == 0x99;
    return is_known ? Parsed{size} : Parsed{0, "invalid S2 frame type"};
  }
  const std::size_t start = output.size();
  const std::string_view body = input.substr(s2_frame_header_size, size - s2_frame_header_size);
  if (type == s2_uncompressed) {
    output.append(body);
  } else if (!decompress_block(body, output)) {
    return {0, "invalid S2 block"};
  }
  if (masked_crc(std::string_view(output).substr(start)) != load<std::uint32_t>(input.data() + 4)) {
    return {0, "S2 checksum mismatch"};
  }
  return {size};
}

}  // namespace rubus::archive
