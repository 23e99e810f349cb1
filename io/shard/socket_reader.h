// SocketReader: decides which sockets to read for the next batch, and how much of each.
//
// A connection gets one read per batch, of 64 KiB at first. The reads grow if the connection fills
// them, or if the engine asks for more. A full batch stops the reads of all but routes.
#pragma once

#include <cstddef>
#include <functional>

#include "io/shard/next_batch.h"
#include "io/shard/ready_queue.h"
#include "io/shard/socket_table.h"
#include "io/shard/socket_writer.h"
#include "io/shard/tls_layer.h"

namespace rubus::io {

class SocketReader {
 public:
  SocketReader(const DurableShard& shard, NextBatch& batch, SocketTable& sockets, ReadyQueue& ready,
               SocketWriter& writer, TlsLayer& tls, const std::function<void(const LogLine&)>& log)
      : shard_(shard),
        batch_(batch),
        sockets_(sockets),
        ready_(ready),
        writer_(writer),
        tls_(tls),
        log_(log) {}

  // `is_step_due` says whether a step follows whatever this reads.
  void on_readable(TcpSocket& socket, bool is_step_due);
  void read_ready(bool is_step_due);
  void set_appetite(TcpSocket& socket, const ReadAppetite& appetite);
  // Of a socket that is about to be closed, even if it is paused.
  void read_last_bytes(TcpSocket& socket);

 private:
  void read_or_queue(TcpSocket& socket, bool is_step_due);
  void read(TcpSocket& socket);
  std::size_t read_size(const TcpSocket& socket) const;
  void receive_plain(TcpSocket& socket);
  void receive_websocket(TcpSocket& socket);

  const DurableShard& shard_;
  NextBatch& batch_;
  SocketTable& sockets_;
  ReadyQueue& ready_;
  SocketWriter& writer_;
  TlsLayer& tls_;
  const std::function<void(const LogLine&)>& log_;
};

}  // namespace rubus::io
