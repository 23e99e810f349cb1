// SocketWriter: writes the engine's output to sockets, as plain bytes, TLS records or WebSocket
// frames, and closes a socket after its last byte.
//
// The engine learns of written bytes in the next batch. A few small writes cause no step of their
// own if one is due soon. See ADR 146.
#pragma once

#include <cstddef>
#include <functional>
#include <utility>
#include <vector>

#include "io/shard/closing_sockets.h"
#include "io/shard/flush_queue.h"
#include "io/shard/ready_queue.h"
#include "io/shard/socket_table.h"
#include "io/shard/unsent_bytes.h"

namespace rubus::io {

class SocketWriter {
 public:
  // `read_last_bytes` is called after a failed write, before the socket is closed.
  SocketWriter(const DurableShard& shard, SocketTable& sockets, ReadyQueue& ready,
               std::function<void(TcpSocket&)> read_last_bytes)
      : shard_(shard),
        sockets_(sockets),
        ready_(ready),
        read_last_bytes_(std::move(read_last_bytes)) {}

  bool has_queued() const { return !flushes_.empty(); }
  bool is_behind() const { return flushes_.is_behind(); }
  // True if the report of written bytes cannot wait for a step at that time.
  bool must_report_before(Instant step) const { return !written_.empty() && step > report_by_; }
  // Appends the BytesSent for the next step. Later small writes may wait until `next_report_by`.
  void report(std::vector<Input>& reports, Instant next_report_by);

  // Writes as much of the connection's output as the kernel takes at once.
  void flush(TcpSocket& socket);
  void flush_later(TcpSocket& socket);
  // Now, unless this turn has written to many connections already.
  void flush_soon(TcpSocket& socket);
  // Once per turn, before flush_soon().
  void flush_queued();
  void on_writable(TcpSocket& socket);
  // Writes the present output without TLS, and then calls expect_handshake().
  void flush_before_handshake(TcpSocket& socket);
  // Writes nothing more until the peer has begun a TLS handshake.
  void expect_handshake(TcpSocket& socket);
  // Returns false if the socket now waits to become writable, or is closed.
  bool send_ciphertext(TcpSocket& socket);

  void close_after_flush(TcpSocket& socket);
  void close_overdue(Instant now);
  Instant next_due() const { return closing_.next_due(); }
  void on_server_stopping() { closing_.on_server_stopping(); }

 private:
  UnsentBytes unsent_of(const TcpSocket& socket, std::size_t bytes_max = SIZE_MAX) const {
    return UnsentBytes::of(shard_, socket.connection(), socket.state.sent_bytes, bytes_max);
  }
  // These return what send_ciphertext() does.
  bool write(TcpSocket& socket, const UnsentBytes& unsent);
  bool write_plain(TcpSocket& socket, const UnsentBytes& unsent);
  bool write_tls(TcpSocket& socket, const UnsentBytes& unsent);
  bool write_before_handshake(TcpSocket& socket);
  void flush_websocket(TcpSocket& socket);
  void count_written(TcpSocket& socket, std::size_t bytes);
  void close_after_failed_write(TcpSocket& socket);

  const DurableShard& shard_;
  SocketTable& sockets_;
  ReadyQueue& ready_;
  const std::function<void(TcpSocket&)> read_last_bytes_;
  FlushQueue flushes_;
  ClosingSockets closing_;
  std::vector<ConnectionId> written_;  // with bytes to report
  Instant report_by_;
};

}  // namespace rubus::io
