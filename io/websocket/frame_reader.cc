#include "io/websocket/frame_reader.h"

#include <algorithm>

#include "engine/text/go_text.h"

namespace rubus::io::websocket {

ReadEvent FrameReader::read(std::string_view& input, std::span<char>& output) {
  for (;;) {
    if (!is_in_payload_) {
      if (!fill_header(input, 2)) {
        return ReadEvent::none;
      }
      if (const std::string text = header_error(); !text.empty()) {
        return fail(CloseCode::protocol_error, text);
      }
      if (!fill_header(input, 2 + length_bytes() + (is_masked() ? key_.size() : 0))) {
        return ReadEvent::none;
      }
      begin_payload();
      if (length_ > INT64_MAX) {
        return fail(CloseCode::protocol_error, "invalid 64-bit payload length");
      }
    }
    read_payload(input, output);
    const bool is_complete = offset_ == length_ && finish_message(output);
    if (inflater_ != nullptr && inflater_->has_failed()) {
      return fail(CloseCode::invalid_data, "invalid compressed data");
    }
    if (!is_complete) {
      return ReadEvent::none;
    }
    is_in_payload_ = false;
    header_size_ = 0;
    if (opcode() == Opcode::ping) {
      return ReadEvent::ping;
    }
    if (opcode() == Opcode::close) {
      return check_close();
    }
  }
}

std::size_t FrameReader::length_bytes() const {
  if (short_length() <= short_length_max) {
    return 0;
  }
  return short_length() == length_in_2_bytes ? 2 : 8;
}

bool FrameReader::fill_header(std::string_view& input, std::size_t size) {
  for (; header_size_ < size && !input.empty(); input.remove_prefix(1)) {
    header_[header_size_++] = static_cast<std::uint8_t>(input.front());
  }
  return header_size_ >= size;
}

// Clients see these texts in the close frame; they match nats-server's.
std::string FrameReader::header_error() const {
  if (has_flag(reserved_bits)) {
    return "RSV2 and RSV3 must be clear";
  }
  if (has_flag(compressed_bit) && !settings_.compression) {
    return "compressed frame received without negotiated permessage-deflate";
  }
  if (settings_.requires_mask && !is_masked()) {
    return "mask bit missing";
  }
  switch (opcode()) {
    case Opcode::continuation:
      return expects_continuation_ && !has_flag(compressed_bit) ? "" : "invalid continuation frame";
    case Opcode::text:
    case Opcode::binary:
      if (expects_continuation_) {
        return "new message started before final frame for previous message was received";
      }
      return settings_.refuses_text && opcode() == Opcode::text ? "text frame not allowed" : "";
    case Opcode::close:
    case Opcode::ping:
    case Opcode::pong:
      if (short_length() > short_length_max) {
        return "control frame length bigger than maximum allowed of 125 bytes";
      }
      if (!has_flag(final_bit)) {
        return "control frame does not have final bit set";
      }
      return has_flag(compressed_bit) ? "control frame must not be compressed" : "";
  }
  return "unknown opcode " + std::to_string(static_cast<unsigned>(opcode()));
}

void FrameReader::begin_payload() {
  is_in_payload_ = true;
  offset_ = 0;
  length_ = length_bytes() == 0 ? short_length() : 0;
  for (std::size_t i = 0; i < length_bytes(); ++i) {
    length_ = length_ << 8U | header_[2 + i];
  }
  key_ = {};
  if (is_masked()) {
    std::memcpy(key_.data(), &header_[2 + length_bytes()], key_.size());
  }
  if (has_flag(control_bit)) {
    control_.resize(length_);
    return;
  }
  expects_continuation_ = !has_flag(final_bit);
  if (opcode() != Opcode::continuation) {
    is_message_compressed_ = has_flag(compressed_bit);
  }
  if (is_message_compressed_ && length_ > 0 && inflater_ == nullptr) {
    inflater_ = std::make_unique<Inflater>();
  }
}

void FrameReader::read_payload(std::string_view& input, std::span<char>& output) {
  const auto unmask_into = [&](std::span<char> place) {
    const std::string_view part =
        input.substr(0, std::min<std::uint64_t>(length_ - offset_, place.size()));
    copy_masked(part, place.data(), key_, offset_);
    return part.size();
  };
  for (std::size_t used = 1; used > 0 && offset_ < length_; offset_ += used) {
    if (has_flag(control_bit)) {
      used = unmask_into(std::span(control_).subspan(offset_));
    } else if (inflater_ == nullptr) {
      used = unmask_into(output);
      output = output.subspan(used);
    } else {
      std::array<char, 4096> buffer;
      used = unmask_into(buffer);
      std::string_view compressed(buffer.data(), used);
      inflater_->expand(compressed, output);
      used -= compressed.size();
    }
    input.remove_prefix(used);
  }
}

// False while a frame of a compressed message still has output to give.
bool FrameReader::finish_message(std::span<char>& output) {
  if (inflater_ == nullptr || has_flag(control_bit)) {
    return true;
  }
  if (expects_continuation_) {
    std::string_view nothing;
    inflater_->expand(nothing, output);
    return !output.empty();
  }
  if (inflater_->finish(output)) {
    inflater_.reset();
  }
  return inflater_ == nullptr;
}

ReadEvent FrameReader::check_close() {
  if (control_.empty()) {
    return ReadEvent::close;
  }
  if (control_.size() == 1) {
    return fail(CloseCode::protocol_error, "close frame payload cannot be 1 byte");
  }
  const int code =
      static_cast<std::uint8_t>(control_[0]) * 256 + static_cast<std::uint8_t>(control_[1]);
  const bool may_be_sent = (code >= 1000 && code <= 1003) || (code >= 1007 && code <= 1014) ||
                           (code >= 3000 && code <= 4999);
  if (!may_be_sent) {
    return fail(CloseCode::protocol_error, "invalid close status code " + std::to_string(code));
  }
  if (!is_valid_utf8(reply().substr(sizeof(CloseCode)))) {
    return fail(CloseCode::invalid_data, "invalid utf8 body in close frame");
  }
  return ReadEvent::close;
}

ReadEvent FrameReader::fail(CloseCode code, std::string_view text) {
  control_ = close_payload(code, text);
  return ReadEvent::error;
}

}  // namespace rubus::io::websocket
