// WebSocketLink: the WebSocket layer of one socket, between TCP or TLS and the engine's bytes.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "engine/base/block.h"
#include "io/shard/tcp_socket.h"
#include "io/websocket/frame_reader.h"
#include "io/websocket/frame_writer.h"

namespace rubus::io {

class WebSocketLink {
 public:
  struct Received {
    std::size_t bytes = 0;       // placed in the output, whatever the status
    std::size_t wire_bytes = 0;  // taken from the socket
    // `done`: there is probably more, without waiting for the socket.
    TransferStatus status = TransferStatus::would_block;
  };

  // `received`: the bytes that arrived together with the upgrade.
  WebSocketLink(websocket::FrameSettings settings, websocket::Deflater& deflater,
                std::string_view received)
      : writer(settings, deflater),
        reader_(settings),
        backlog_(received),
        has_backlog_(!received.empty()),
        is_compressed_(settings.compression) {}

  // Reads the socket at most once, and only when all earlier input has been decoded.
  Received receive(TcpSocket& socket, BlockPool& pool, std::span<char> output);
  // What was wrong with the peer's frames; empty if nothing.
  std::string_view error() const { return has_failed_ ? reader_.error() : ""; }

  void set_close_reason(CloseReason reason) { close_reason_ = reason; }
  void queue_close_frame();

  websocket::FrameWriter writer;

 private:
  Slice read_socket(TcpSocket& socket, BlockPool& pool, std::size_t wanted, Received& result) const;
  std::size_t decode(std::string_view input, std::span<char> output);

  websocket::FrameReader reader_;
  std::string backlog_;  // input that did not fit the output
  bool has_backlog_;     // there or in the inflater
  bool is_compressed_;
  bool has_failed_ = false;
  CloseReason close_reason_ = CloseReason::client_closed;
};

}  // namespace rubus::io
