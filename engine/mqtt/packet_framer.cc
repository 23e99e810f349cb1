#include "engine/mqtt/packet_framer.h"

#include <algorithm>
#include <utility>

#include "engine/base/ensure.h"

namespace rubus::mqtt {

void PacketFramer::feed(Slice bytes) {
  ensure(!has_input(), "the framer takes one read at a time");
  input_ = std::move(bytes);
  unread_ = input_.view();
}

void PacketFramer::release() {
  if (unread_.empty()) {
    input_ = {};
  }
  if (gathered_ == 0) {
    buffer_ = {};
  }
}

Framing PacketFramer::next(std::size_t bytes_max) {
  if (!has_length_) {
    if (const Framing header = read_header(bytes_max); header != Framing::packet) {
      return header;
    }
  }
  if (gathered_ == 0 && unread_.size() >= length_) [[likely]] {
    packet_.body = unread_.substr(0, length_);
    unread_.remove_prefix(length_);
  } else {
    gather();
    if (gathered_ < length_) {
      return Framing::need_more;
    }
    packet_.body = buffer_.view().substr(0, length_);
  }
  length_ = gathered_ = 0;
  header_bytes_ = 0;
  has_length_ = false;
  return Framing::packet;
}

Framing PacketFramer::read_header(std::size_t bytes_max) {
  constexpr unsigned header_bytes_max = 5;
  while (!unread_.empty()) {
    const auto byte = static_cast<std::uint8_t>(unread_.front());
    unread_.remove_prefix(1);
    if (++header_bytes_ == 1) {
      packet_.first_byte = byte;
      continue;
    }
    length_ |= (byte & 0x7FU) << (7U * (header_bytes_ - 2U));
    const bool continues = byte >= 0x80;
    if (continues && header_bytes_ == header_bytes_max) {
      return Framing::malformed_length;
    }
    if (!continues) {
      has_length_ = true;
      return std::size_t{length_} + header_bytes_ > bytes_max ? Framing::too_large
                                                              : Framing::packet;
    }
  }
  return Framing::need_more;
}

void PacketFramer::gather() {
  const std::size_t taken = std::min(missing_bytes(), unread_.size());
  if (gathered_ + taken > buffer_.size()) {
    Block* const larger = pool_.take(std::min<std::size_t>(length_, 2 * (gathered_ + taken)));
    buffer_bytes_ = larger->bytes();
    std::copy_n(buffer_.data(), gathered_, buffer_bytes_);
    buffer_ = Slice::adopt(larger, 0, larger->capacity);
  }
  std::copy_n(unread_.begin(), taken, buffer_bytes_ + gathered_);
  gathered_ += static_cast<std::uint32_t>(taken);
  unread_.remove_prefix(taken);
}

}  // namespace rubus::mqtt
