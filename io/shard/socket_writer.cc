#include "io/shard/socket_writer.h"

#include <algorithm>
#include <optional>

#include "io/process/clock_source.h"
#include "io/shard/websocket_link.h"
#include "io/socket/tls_stream.h"

namespace rubus::io {

namespace {

// So little output holds back no publisher, so the engine need not learn at once that it has left.
constexpr std::size_t small_write_bytes = 1024;
constexpr std::size_t small_writes_max = 8;

}  // namespace

void SocketWriter::report(std::vector<Input>& reports, Instant next_report_by) {
  for (const ConnectionId connection : written_) {
    if (TcpSocket* const socket = sockets_.find(connection);
        socket != nullptr && socket->state.sent_bytes > 0) {
      reports.emplace_back(BytesSent{connection, std::exchange(socket->state.sent_bytes, 0)});
    }
  }
  written_.clear();
  report_by_ = next_report_by;
}

void SocketWriter::count_written(TcpSocket& socket, std::size_t bytes) {
  if (socket.websocket != nullptr) {
    bytes = socket.websocket->writer.consume(bytes);
  }
  if (bytes > 0 && socket.state.sent_bytes == 0) {
    written_.push_back(socket.connection());
  }
  socket.state.sent_bytes += bytes;
  if (socket.state.sent_bytes > small_write_bytes || written_.size() > small_writes_max) {
    report_by_ = Instant();
  }
}

void SocketWriter::flush_later(TcpSocket& socket) {
  if (!std::exchange(socket.state.queued_flush, true)) {
    flushes_.add(socket.connection());
  }
}

void SocketWriter::flush_soon(TcpSocket& socket) {
  if (socket.kind == ConnectionKind::route || socket.is_waiting_writable() ||
      flushes_.admit_prompt_write()) {
    flush(socket);
  } else {
    flush_later(socket);
  }
}

void SocketWriter::flush_queued() {
  flushes_.begin_turn();
  while (const std::optional<ConnectionId> connection = flushes_.take()) {
    if (TcpSocket* const socket = sockets_.find(*connection)) {
      socket->state.queued_flush = false;
      flush(*socket);
    }
  }
}

void SocketWriter::on_writable(TcpSocket& socket) {
  report_by_ = Instant();  // the connection has a backlog
  flush(socket);
}

void SocketWriter::flush(TcpSocket& socket) {
  if (socket.is_waiting_writable() || socket.has_output_ended()) {
    return;
  }
  if (socket.websocket != nullptr) {
    flush_websocket(socket);
    return;
  }
  bool is_all = true;
  bool may_be_more = false;
  switch (socket.state.phase) {
    case TlsPhase::plain:
    case TlsPhase::peeking:
    case TlsPhase::established: {
      const UnsentBytes unsent = unsent_of(socket);
      may_be_more = unsent.may_be_more;
      is_all = write(socket, unsent);
      break;
    }
    case TlsPhase::clear_first:
      is_all = write_before_handshake(socket);
      break;
    case TlsPhase::waiting:
      break;
    case TlsPhase::handshaking:
      is_all = send_ciphertext(socket);
      break;
  }
  if (!is_all) {
    return;
  }
  if (may_be_more) {
    flush_later(socket);
  } else if (socket.state.closing && closing_.on_flushed(socket)) {
    sockets_.close(socket, CloseCause::peer_closed);
  }
}

void SocketWriter::flush_websocket(TcpSocket& socket) {
  constexpr int frames_per_turn_max = 16;
  WebSocketLink& link = *socket.websocket;
  for (int i = 0; i < frames_per_turn_max; ++i) {
    const UnsentBytes stream = unsent_of(socket);
    if (socket.state.closing && stream.bytes == 0 && !stream.may_be_more) {
      link.queue_close_frame();
    }
    UnsentBytes wire;
    const auto frame = link.writer.prepare(stream.pieces(), wire.storage);
    wire.count = frame.pieces;
    wire.bytes = frame.bytes;
    wire.may_be_more = frame.has_more ||
                       (!link.writer.is_closed() && (stream.may_be_more || socket.state.closing));
    if (!write(socket, wire)) {
      return;
    }
    if (!wire.may_be_more) {
      if (socket.state.closing && closing_.on_flushed(socket)) {
        sockets_.close(socket,
                       link.error().empty() ? CloseCause::peer_closed : CloseCause::read_error);
      }
      return;
    }
    if (wire.bytes == 0) {
      break;
    }
  }
  flush_later(socket);
}

bool SocketWriter::write(TcpSocket& socket, const UnsentBytes& unsent) {
  return socket.tls != nullptr ? write_tls(socket, unsent) : write_plain(socket, unsent);
}

bool SocketWriter::write_plain(TcpSocket& socket, const UnsentBytes& unsent) {
  if (unsent.bytes == 0) {
    return true;
  }
  const Transfer transfer = socket.send(unsent.pieces());
  if (transfer.status == TransferStatus::failed) {
    close_after_failed_write(socket);
    return false;
  }
  count_written(socket, transfer.bytes);
  if (transfer.bytes < unsent.bytes) {
    socket.wait_writable();
    return false;
  }
  return true;
}

// Bytes count as written once they are encrypted. At most TlsStream::outgoing_bytes_max of them can
// still wait in the process.
bool SocketWriter::write_tls(TcpSocket& socket, const UnsentBytes& unsent) {
  if (!send_ciphertext(socket)) {
    return false;
  }
  // Ciphertext is outside the memory budget, so this makes little more than the socket takes.
  constexpr std::size_t plaintext_min = 4096;
  std::vector<iovec> storage;
  std::span<const iovec> pieces = first_bytes_of(
      unsent.pieces(), std::max(socket.sendable(unsent.bytes), plaintext_min), storage);
  const std::size_t taken = socket.tls->write(pieces);
  count_written(socket, taken);
  const bool is_all = taken == unsent.bytes;
  if (is_all && socket.state.closing && !unsent.may_be_more) {
    socket.tls->say_goodbye();
  }
  if (!send_ciphertext(socket)) {
    return false;
  }
  if (!is_all) {
    socket.wait_writable();  // the rest follows in the next turn
  }
  return is_all;
}

bool SocketWriter::send_ciphertext(TcpSocket& socket) {
  while (!socket.tls->outgoing().empty()) {
    const std::string_view bytes = socket.tls->outgoing();
    const iovec piece{const_cast<char*>(bytes.data()), bytes.size()};
    const Transfer transfer = socket.send({&piece, 1});
    if (transfer.status == TransferStatus::failed) {
      close_after_failed_write(socket);
      return false;
    }
    socket.tls->consume_outgoing(transfer.bytes);
    if (transfer.bytes < bytes.size()) {
      socket.wait_writable();
      return false;
    }
  }
  return true;
}

void SocketWriter::flush_before_handshake(TcpSocket& socket) {
  socket.state.clear_bytes_left = unsent_of(socket).bytes;
  socket.state.phase = TlsPhase::clear_first;
  if (socket.state.clear_bytes_left == 0) {
    expect_handshake(socket);
  } else {
    flush(socket);
  }
}

bool SocketWriter::write_before_handshake(TcpSocket& socket) {
  const std::uint64_t before = socket.state.sent_bytes;
  const bool is_all = write_plain(socket, unsent_of(socket, socket.state.clear_bytes_left));
  if (!socket.is_closed()) {
    socket.state.clear_bytes_left -= socket.state.sent_bytes - before;
    if (socket.state.clear_bytes_left == 0) {
      expect_handshake(socket);
    }
  }
  return is_all;
}

void SocketWriter::expect_handshake(TcpSocket& socket) {
  socket.state.phase = TlsPhase::waiting;
  ready_.resume(socket);
}

void SocketWriter::close_after_flush(TcpSocket& socket) {
  if (!std::exchange(socket.state.closing, true)) {
    closing_.add(socket, now_monotonic());
    flush(socket);
  }
}

// A client that closes with unread input resets the connection, but its last messages have arrived.
void SocketWriter::close_after_failed_write(TcpSocket& socket) {
  if (socket.is_client() && !std::exchange(socket.state.closing, true)) {
    read_last_bytes_(socket);
  }
  if (!socket.is_closed()) {
    sockets_.close(socket, CloseCause::write_error);
  }
}

void SocketWriter::close_overdue(Instant now) {
  if (closing_.empty()) [[likely]] {
    return;
  }
  const auto find = [this](ConnectionId connection) { return sockets_.find(connection); };
  while (TcpSocket* const socket = closing_.take_due(now, find)) {
    sockets_.close(*socket,
                   socket->has_output_ended() ? CloseCause::peer_closed : CloseCause::write_error);
  }
}

}  // namespace rubus::io
