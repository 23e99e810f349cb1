#include "io/websocket/frame_writer.h"

#include <openssl/rand.h>

#include <algorithm>
#include <utility>

#include "engine/base/ensure.h"

namespace rubus::io::websocket {

namespace {

constexpr std::size_t uncompressed_bytes_max = 64;
// A page sees nothing of a message until all of it has arrived.
constexpr std::size_t browser_bytes_max = std::size_t{16} << 10U;
constexpr std::size_t queued_pong_bytes_max = 256;

constexpr unsigned final_frame(Opcode opcode) { return final_bit | static_cast<unsigned>(opcode); }

}  // namespace

FrameWriter::Prepared FrameWriter::prepare(std::span<const iovec> stream, std::span<iovec> wire) {
  std::size_t available = 0;
  for (const iovec& piece : stream) {
    available += piece.iov_len;
  }
  if (staged_.empty() && payload_left_ == 0) {
    staged_.swap(control_);
    if (available > 0 && !is_closed_) {
      begin_frame(stream, available);
    }
  }
  Prepared prepared;
  if (!staged_.empty()) {
    wire[prepared.pieces++] = {staged_.data(), staged_.size()};
  }
  std::size_t payload = 0;
  for (const iovec& piece : stream) {
    if (payload == payload_left_ || prepared.pieces == wire.size()) {
      break;
    }
    const std::size_t size = std::min(piece.iov_len, payload_left_ - payload);
    wire[prepared.pieces++] = {piece.iov_base, size};
    payload += size;
  }
  prepared.bytes = staged_.size() + payload;
  prepared.has_more = has_control_frames() || (!is_closed_ && staged_stream_ + payload < available);
  return prepared;
}

std::size_t FrameWriter::consume(std::size_t bytes) {
  if (bytes < staged_.size()) {
    staged_.erase(0, bytes);
    return 0;
  }
  const std::size_t payload = bytes - staged_.size();
  ensure(payload <= payload_left_, "no more is sent than was prepared");
  payload_left_ -= payload;
  std::string().swap(staged_);  // an idle connection holds no buffer
  return payload + std::exchange(staged_stream_, 0);
}

void FrameWriter::pong(std::string_view payload) {
  if (is_closed_) {
    return;
  }
  if (control_.size() > queued_pong_bytes_max) {
    control_.clear();  // only the latest ping needs an answer (section 5.5.3)
  }
  append_frame(control_, final_frame(Opcode::pong), payload);
}

void FrameWriter::close(std::string_view payload) {
  if (!std::exchange(is_closed_, true)) {
    append_frame(control_, final_frame(Opcode::close), payload);
  }
}

void FrameWriter::begin_frame(std::span<const iovec> stream, std::size_t available) {
  const bool compresses = settings_.compression && available > uncompressed_bytes_max;
  if (!compresses && !settings_.sends_mask) {
    payload_left_ =
        std::min(available, settings_.is_browser ? browser_bytes_max : payload_bytes_max);
    append_header(staged_, final_frame(Opcode::binary), payload_left_);
    return;
  }
  std::array<char, Deflater::message_bytes_max> buffer;
  for (const iovec& piece : stream) {
    const std::size_t size = std::min(piece.iov_len, buffer.size() - staged_stream_);
    std::memcpy(buffer.data() + staged_stream_, piece.iov_base, size);
    staged_stream_ += size;
  }
  const std::string_view message(buffer.data(), staged_stream_);
  const std::string_view compressed = compresses ? deflater_.compress(message) : "";
  if (compressed.empty()) {
    append_frame(staged_, final_frame(Opcode::binary), message);
  } else {
    append_frame(staged_, final_frame(Opcode::binary) | compressed_bit, compressed);
  }
}

void FrameWriter::append_header(std::string& out, unsigned first_byte, std::size_t length) const {
  const unsigned mask = settings_.sends_mask ? masked_bit : 0;
  out.push_back(static_cast<char>(first_byte));
  if (length <= short_length_max) {
    out.push_back(static_cast<char>(mask | length));
    return;
  }
  const bool is_long = length > UINT16_MAX;
  out.push_back(static_cast<char>(mask | (is_long ? length_in_8_bytes : length_in_2_bytes)));
  for (int shift = is_long ? 56 : 8; shift >= 0; shift -= 8) {
    out.push_back(static_cast<char>(std::uint64_t{length} >> shift));
  }
}

void FrameWriter::append_frame(std::string& out, unsigned first_byte,
                               std::string_view payload) const {
  append_header(out, first_byte, payload.size());
  MaskKey key{};
  if (settings_.sends_mask) {
    const int result = RAND_bytes(reinterpret_cast<unsigned char*>(key.data()), sizeof key);
    ensure(result == 1, "OpenSSL has random bytes");
    out.append(key.data(), key.size());
  }
  const std::size_t begin = out.size();
  out.resize(begin + payload.size());
  copy_masked(payload, out.data() + begin, key, 0);
}

}  // namespace rubus::io::websocket
