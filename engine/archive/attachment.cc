#include "engine/archive/attachment.h"

#include "engine/archive/little_endian.h"
#include "engine/archive/s2.h"

namespace rubus::archive {

namespace {

constexpr char padding_type = '\xFE';
constexpr std::size_t padding_header_size = 4;  // type and 24-bit length
constexpr std::string_view attachment_magic = "RUBUSAT1";

}  // namespace

void append_attachment_frames(std::string& stream, std::string_view attachment) {
  constexpr std::size_t piece_size = std::size_t{32} << 10U;  // fits one S2 frame
  for (std::size_t at = 0; at < attachment.size(); at += piece_size) {
    const std::size_t start = stream.size();
    stream.append(padding_header_size, padding_type).append(attachment_magic);
    append_s2_frames(stream, attachment.substr(at, piece_size));
    store(&stream[start + 1], stream.size() - start - padding_header_size, 3);
  }
}

bool read_attachment_frame(std::string_view frame, std::string& attachment) {
  if (!frame.starts_with(padding_type) ||
      !frame.substr(padding_header_size).starts_with(attachment_magic)) {
    return true;
  }
  frame.remove_prefix(padding_header_size + attachment_magic.size());
  const Parsed inner = read_s2_frame(frame, attachment);
  return inner.error.empty() && inner.size == frame.size();
}

}  // namespace rubus::archive
