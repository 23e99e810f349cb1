// TlsLayer: a shard's TLS settings, its handshakes, and the decryption of what its sockets receive.
//
// An accepted connection passes these phases; a dialed one starts in `handshaking`:
//
//   start() ──► clear_first ──► waiting ──► handshaking ──► established
//           └─────────────────► waiting        ▲
//           └─► peeking ───────────────────────┘   (first byte 0x16)
//                     └──────► plain               (any other first byte)
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "io/shard/next_batch.h"
#include "io/shard/ready_queue.h"
#include "io/shard/socket_table.h"
#include "io/shard/socket_writer.h"
#include "io/socket/tls_context.h"

namespace rubus::io {

class TlsLayer {
 public:
  TlsLayer(NextBatch& batch, SocketTable& sockets, ReadyQueue& ready, SocketWriter& writer,
           const std::function<void(const LogLine&)>& log)
      : batch_(batch), sockets_(sockets), ready_(ready), writer_(writer), log_(log) {}

  // For later handshakes. Closes the connections whose key is no longer pinned.
  void configure(TlsContexts contexts);
  // Call when the dial begins: after a reload, the same number may stand for another remote.
  std::shared_ptr<const TlsContext> context_for_dial(const DialPeer& peer) const;

  void start(TcpSocket& socket, TlsStart when);
  // One read of a socket whose phase is neither `plain` nor `clear_first`. A client's first
  // handshake message waits for answer_hellos().
  void receive(TcpSocket& socket);
  // Call in each turn of the loop, which must not sleep while has_hellos().
  void answer_hellos();
  bool has_hellos() const { return !hellos_.empty(); }
  // Call after each handshake, which may have begun before a reload. True if it closed the socket.
  bool close_if_unpinned(TcpSocket& socket);

 private:
  std::shared_ptr<const TlsContext> context_for_accepted(ConnectionKind kind) const;
  std::shared_ptr<const TlsContext> current_context(const TcpSocket& socket) const;
  std::shared_ptr<const TlsContext> default_context();
  void begin_dialed(TcpSocket& socket);
  bool begin_accepted(TcpSocket& socket, std::string_view first_bytes);
  void read(TcpSocket& socket);
  void decrypt(TcpSocket& socket, std::string_view ciphertext);
  void refuse(TcpSocket& socket, const std::string& problem);

  NextBatch& batch_;
  SocketTable& sockets_;
  ReadyQueue& ready_;
  SocketWriter& writer_;
  const std::function<void(const LogLine&)>& log_;
  TlsContexts contexts_;
  std::deque<ConnectionId> hellos_;  // oldest first
  std::shared_ptr<const TlsContext> default_context_;
};

}  // namespace rubus::io
