#include "io/websocket/deflate.h"

#define ZLIB_CONST
#include <zlib.h>

#include "engine/base/ensure.h"

namespace rubus::io::websocket {

namespace {

// The end of a flush, which the sender removes and the receiver restores.
constexpr std::string_view flush_trailer{"\x00\x00\xff\xff", 4};

void set_buffers(z_stream& stream, std::string_view input, std::span<char> output) {
  stream.next_in = reinterpret_cast<const Bytef*>(input.data());
  stream.avail_in = static_cast<uInt>(input.size());
  stream.next_out = reinterpret_cast<Bytef*>(output.data());
  stream.avail_out = static_cast<uInt>(output.size());
}

}  // namespace

Deflater::Deflater() = default;

Deflater::~Deflater() {
  if (stream_ != nullptr) {
    deflateEnd(stream_.get());
  }
}

std::string_view Deflater::compress(std::string_view message) {
  if (message == last_message_) {
    return last_result_;
  }
  if (stream_ == nullptr) {
    constexpr int memory_level = 6;  // a small hash table: every message clears it
    stream_ = std::make_unique<z_stream>();
    const int result = deflateInit2(stream_.get(), Z_BEST_SPEED, Z_DEFLATED, -window_bits,
                                    memory_level, Z_DEFAULT_STRATEGY);
    ensure(result == Z_OK, "zlib has memory for a deflater");
  }
  last_message_ = message;
  last_result_.resize(message.size());
  deflateReset(stream_.get());
  set_buffers(*stream_, message, last_result_);
  const bool fits = deflate(stream_.get(), Z_SYNC_FLUSH) == Z_OK && stream_->avail_out > 0;
  last_result_.resize(fits ? stream_->total_out - flush_trailer.size() : 0);
  return last_result_;
}

Inflater::Inflater() : stream_(std::make_unique<z_stream>()) {
  const int result = inflateInit2(stream_.get(), -MAX_WBITS);
  ensure(result == Z_OK, "zlib has memory for an inflater");
}

Inflater::~Inflater() { inflateEnd(stream_.get()); }

void Inflater::expand(std::string_view& input, std::span<char>& output) {
  // Even without input there may be output, for which the last call had no room.
  for (bool has_more = true; has_more && !has_failed_;) {
    set_buffers(*stream_, input, output);
    const int result = inflate(stream_.get(), Z_SYNC_FLUSH);
    input.remove_prefix(input.size() - stream_->avail_in);
    output = output.last(stream_->avail_out);
    has_failed_ = result != Z_OK && result != Z_STREAM_END && result != Z_BUF_ERROR;
    has_more = !input.empty() && !output.empty();
    if (result == Z_STREAM_END) {  // more blocks may follow a final one (section 7.2.1)
      has_final_block_ = true;
      inflateReset(stream_.get());
    }
  }
}

bool Inflater::finish(std::span<char>& output) {
  constexpr int between_blocks = 128;
  std::string_view input;
  expand(input, output);
  if (output.empty()) {
    return false;
  }
  // After a truncated message the trailer would decode to bytes that the peer never sent.
  input = flush_trailer;
  std::span<char> spare = output.first(1);
  expand(input, spare);
  if (spare.empty() || (!has_final_block_ && (stream_->data_type & between_blocks) == 0)) {
    has_failed_ = true;
  }
  return !has_failed_;
}

}  // namespace rubus::io::websocket
