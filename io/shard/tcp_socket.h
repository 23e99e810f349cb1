// TcpSocket: one TCP connection, accepted or dialed, as the shard loop drives it.
//
// It knows system calls and readiness, nothing of the protocol and nothing of batches. Reading and
// writing are single non-blocking system calls. A read that leaves room in its buffer has drained
// the socket, so waiting for the next bytes needs no system call.
//
// An idle connection holds no buffer.
#pragma once

#include <sys/uio.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "engine/base/byte_queue.h"
#include "engine/base/ids.h"
#include "engine/base/time.h"
#include "engine/seam/input.h"
#include "engine/seam/output.h"
#include "io/shard/poller.h"
#include "io/socket/socket_buffers.h"

namespace rubus::io {

class TlsContext;
class TlsStream;
class WebSocketLink;

// How far TLS has come on a connection.
enum class TlsPhase : std::uint8_t {
  plain,        // no TLS, or none yet
  clear_first,  // the bytes queued so far leave in clear, then the handshake must begin
  peeking,      // plain until the first received byte decides
  waiting,      // the first received byte must begin a handshake; nothing is sent
  handshaking,
  established,
};

enum class TransferStatus : std::uint8_t { done, would_block, ended, failed };

struct Transfer {
  TransferStatus status = TransferStatus::done;
  std::size_t bytes = 0;
};

// The first `bytes` of `pieces`, or all of them. `storage` may hold the result.
std::span<const iovec> first_bytes_of(std::span<const iovec> pieces, std::size_t bytes,
                                      std::vector<iovec>& storage);

class TcpSocket final : Poller::Watcher {
 public:
  class Observer {
   public:
    virtual void on_readable(TcpSocket& socket) = 0;
    virtual void on_writable(TcpSocket& socket) = 0;

   protected:
    ~Observer() = default;
  };

  // Takes over `descriptor`, which is non-blocking.
  TcpSocket(Observer& observer, Poller& poller, int descriptor, ConnectionId connection);
  ~TcpSocket();
  TcpSocket(const TcpSocket&) = delete;
  TcpSocket& operator=(const TcpSocket&) = delete;

  ConnectionId connection() const { return connection_; }
  bool is_client() const { return kind == ConnectionKind::client || kind == ConnectionKind::mqtt; }

  Transfer receive(char* place, std::size_t bytes_max);
  bool has_unread_bytes() const;
  bool is_next_byte(char byte) const;
  // The peer sends nothing after the bytes that are still unread.
  bool has_peer_ended() const;
  Transfer send(std::span<const iovec> pieces);
  // Call once `kind` is set, before the first transfer.
  void bound_buffers(SocketAllowance& allowance);
  // How many of `wanted` bytes send() would offer to the kernel now.
  std::size_t sendable(std::size_t wanted) { return buffers_ ? buffers_->sendable(wanted) : 0; }

  // Ask to be told (Observer::on_readable, on_writable) once; asking twice is harmless.
  void wait_readable();
  void wait_writable();
  bool is_waiting_writable() const { return waiting_write_; }

  std::uint64_t written_bytes() const { return written_bytes_; }
  // Of those, the bytes that the peer has not acknowledged. The end of the output counts as one.
  std::uint64_t undelivered_bytes() const;
  void end_output();
  bool has_output_ended() const { return has_output_ended_; }
  // Returns false once the input has ended or failed.
  bool discard_input() const;

  // The peer's host has ignored two retransmissions.
  bool is_stuck() const;
  // If so, makes close() discard what the peer has not received.
  void discard_if_stuck();
  void close();
  // Like close(), but the caller takes over the descriptor.
  int release();
  bool is_closed() const { return descriptor_ < 0; }

  // What the loop remembers about this connection; no invariant of this class.
  struct LoopState {
    std::uint64_t read_turn = 0;            // the turn of the last read: one read per turn
    std::uint64_t sent_bytes = 0;           // written, not yet told to the engine
    std::uint32_t next_read_bytes = 0;      // asked for by the engine; 0: read_bytes
    std::uint32_t read_bytes = 64U << 10U;  // of a plain read, adapted to what comes
    bool paused = false;                    // the engine wants no bytes for now
    bool has_input = false;                 // became readable while paused
    bool queued_ready = false;              // stands in the loop's list of readable sockets
    bool queued_flush = false;              // stands in the loop's list of sockets to flush
    bool closing = false;                   // close as soon as everything has left
    bool is_refused = false;                // closing because the login was refused
    TlsPhase phase = TlsPhase::plain;
    std::size_t clear_bytes_left = 0;  // of clear_first
  };
  LoopState state;
  ConnectionKind kind = ConnectionKind::client;
  std::unique_ptr<const DialPeer> dialed;        // null: accepted
  std::shared_ptr<const TlsContext> dialed_tls;  // for a handshake, as settings were when dialed
  std::unique_ptr<TlsStream> tls;                // from the first byte of a handshake on
  std::unique_ptr<WebSocketLink> websocket;

  // "127.0.0.1:51234", for log lines; empty once the peer is gone.
  std::string peer_text() const;

 private:
  void on_events(std::uint32_t events) override;
  std::uint32_t wanted_events() const;

  Observer& observer_;
  Poller& poller_;
  int descriptor_;                        // -1 once closed
  std::optional<SocketBuffers> buffers_;  // while the socket is open
  ConnectionId connection_;
  std::uint64_t written_bytes_ = 0;
  bool has_output_ended_ = false;
  bool waiting_read_ = false;
  bool waiting_write_ = false;
  bool is_drained_ = true;  // the Poller will report whatever there is to read
  // The kernel has reported the end, an error or urgent data. Each can remain after a short read.
  bool has_condition_ = false;
};

}  // namespace rubus::io
