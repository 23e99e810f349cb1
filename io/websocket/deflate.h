// permessage-deflate (RFC 7692) on zlib. No message refers to an earlier one, so a shard needs one
// Deflater, and a connection holds an Inflater only in the middle of a message.
#pragma once

#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>

struct z_stream_s;  // NOLINT(readability-identifier-naming): zlib's name

namespace rubus::io::websocket {

class Deflater {
 public:
  static constexpr int window_bits = 14;
  static constexpr std::size_t message_bytes_max = std::size_t{1} << window_bits;

  Deflater();
  ~Deflater();
  Deflater(const Deflater&) = delete;
  Deflater& operator=(const Deflater&) = delete;

  // Valid until the next call. Empty if compression would not shorten the message.
  std::string_view compress(std::string_view message);

 private:
  std::unique_ptr<z_stream_s> stream_;  // created on first use
  // A fan-out often sends the same bytes to one connection after another.
  std::string last_message_;
  std::string last_result_;
};

// Inflates one message, in pieces of any size.
class Inflater {
 public:
  Inflater();
  ~Inflater();
  Inflater(const Inflater&) = delete;
  Inflater& operator=(const Inflater&) = delete;

  // Advances both arguments until one of them is empty.
  void expand(std::string_view& input, std::span<char>& output);
  // Call after the last input. False: call it again with more room, unless it has failed.
  bool finish(std::span<char>& output);
  bool has_failed() const { return has_failed_; }

 private:
  std::unique_ptr<z_stream_s> stream_;
  bool has_final_block_ = false;
  bool has_failed_ = false;
};

}  // namespace rubus::io::websocket
