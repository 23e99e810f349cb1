// PacketFramer: splits the bytes of a connection into packets.
//
// A packet that lies within one read is not copied. The buffer for any other grows with the bytes
// received, never with the length announced.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/base/block.h"
#include "engine/mqtt/protocol.h"

namespace rubus::mqtt {

struct Packet {
  std::uint8_t first_byte = 0;
  std::string_view body;  // after the fixed header

  PacketType type() const { return static_cast<PacketType>(first_byte >> 4U); }
  unsigned flags() const { return first_byte & 0x0FU; }
  bool is_retained() const { return (first_byte & 1U) != 0; }  // of a PUBLISH
};

enum class Framing : std::uint8_t { packet, need_more, malformed_length, too_large };

class PacketFramer {
 public:
  explicit PacketFramer(BlockPool& pool) : pool_(pool) {}

  // The previous input must be used up.
  void feed(Slice bytes);
  bool has_input() const { return !unread_.empty(); }
  // `bytes_max` includes the fixed header. An error is final.
  Framing next(std::size_t bytes_max);
  // Valid until next() or release().
  const Packet& packet() const { return packet_; }
  // Frees the buffers that hold only packets already returned.
  void release();

  std::size_t missing_bytes() const { return has_length_ ? length_ - gathered_ : 0; }
  std::size_t kept_bytes() const { return buffer_.size(); }

 private:
  Framing read_header(std::size_t bytes_max);
  void gather();

  BlockPool& pool_;
  Slice input_;
  std::string_view unread_;
  Slice buffer_;
  char* buffer_bytes_ = nullptr;
  Packet packet_;
  std::uint32_t length_ = 0;
  std::uint32_t gathered_ = 0;
  std::uint8_t header_bytes_ = 0;
  bool has_length_ = false;
};

}  // namespace rubus::mqtt
