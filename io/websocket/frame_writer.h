// FrameWriter: cuts a byte stream into binary WebSocket messages of one frame each.
//
// Payload that is neither masked nor compressed is not copied: the writer puts a header in front of
// the caller's pieces. The caller keeps its bytes until consume() has counted them.
#pragma once

#include <sys/uio.h>

#include <span>
#include <string>
#include <string_view>

#include "io/websocket/deflate.h"
#include "io/websocket/frame.h"

namespace rubus::io::websocket {

class FrameWriter {
 public:
  // Some client libraries refuse messages above 1 MiB.
  static constexpr std::size_t payload_bytes_max = std::size_t{512} << 10U;

  struct Prepared {
    std::size_t pieces = 0;
    std::size_t bytes = 0;
    bool has_more = false;  // after these bytes
  };

  FrameWriter(FrameSettings settings, Deflater& deflater)
      : settings_(settings), deflater_(deflater) {}

  // Fills `wire`, which has at least two elements, with what to send next. `stream` begins at the
  // first byte that consume() has not counted.
  Prepared prepare(std::span<const iovec> stream, std::span<iovec> wire);
  // Takes note that `bytes` of `wire` were sent. Returns how many bytes of the stream are done.
  std::size_t consume(std::size_t bytes);

  // These two go out after the current frame. Nothing follows the close frame.
  void pong(std::string_view payload);
  void close(std::string_view payload);
  bool is_closed() const { return is_closed_; }
  bool has_control_frames() const { return !control_.empty(); }

 private:
  void begin_frame(std::span<const iovec> stream, std::size_t available);
  void append_header(std::string& out, unsigned first_byte, std::size_t length) const;
  void append_frame(std::string& out, unsigned first_byte, std::string_view payload) const;

  FrameSettings settings_;
  bool is_closed_ = false;
  Deflater& deflater_;
  std::string staged_;             // goes out first: control frames, then a header or a whole frame
  std::size_t staged_stream_ = 0;  // bytes of the stream that are encoded in staged_
  std::size_t payload_left_ = 0;   // bytes of the stream that follow staged_ as they are
  std::string control_;
};

}  // namespace rubus::io::websocket
