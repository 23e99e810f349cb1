// FrameReader: turns received WebSocket frames into the byte stream that they carry.
//
// It never assembles a frame or a message, so their sizes, inflated or not, cost no memory. The
// protocol inside applies its own limits.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>

#include "io/websocket/deflate.h"
#include "io/websocket/frame.h"

namespace rubus::io::websocket {

enum class ReadEvent : std::uint8_t {
  none,   // the input is used up or the output is full
  ping,   // reply() is the payload of the pong
  close,  // reply() is the payload of our close frame; nothing more may be read
  error,  // likewise, and error() says what the peer did wrong
};

class FrameReader {
 public:
  explicit FrameReader(FrameSettings settings) : settings_(settings) {}

  // Advances both arguments. After it has filled the output, there may be more without new input.
  ReadEvent read(std::string_view& input, std::span<char>& output);

  std::string_view reply() const { return control_; }
  std::string_view error() const { return reply().substr(sizeof(CloseCode)); }

 private:
  Opcode opcode() const { return static_cast<Opcode>(header_[0] & 0x0FU); }
  bool has_flag(unsigned bits) const { return (header_[0] & bits) != 0; }
  bool is_masked() const { return (header_[1] & masked_bit) != 0; }
  unsigned short_length() const { return header_[1] & ~masked_bit; }
  std::size_t length_bytes() const;

  bool fill_header(std::string_view& input, std::size_t size);
  std::string header_error() const;
  void begin_payload();
  void read_payload(std::string_view& input, std::span<char>& output);
  bool finish_message(std::span<char>& output);
  ReadEvent check_close();
  ReadEvent fail(CloseCode code, std::string_view text);

  FrameSettings settings_;
  bool is_in_payload_ = false;
  bool expects_continuation_ = false;
  bool is_message_compressed_ = false;
  std::uint8_t header_size_ = 0;
  std::array<std::uint8_t, 14> header_{};
  MaskKey key_{};
  std::uint64_t length_ = 0;  // of the current frame's payload
  std::uint64_t offset_ = 0;
  std::string control_;
  std::unique_ptr<Inflater> inflater_;
};

}  // namespace rubus::io::websocket
