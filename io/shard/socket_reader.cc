#include "io/shard/socket_reader.h"

#include <algorithm>
#include <cstdint>

#include "io/shard/websocket_link.h"
#include "io/socket/tls_stream.h"

namespace rubus::io {

namespace {

constexpr std::size_t read_bytes_max = std::size_t{1} << 20U;
// Larger reads mean fewer steps, and larger writes to each of many receivers. This much stays in a
// second-level cache.
constexpr std::size_t read_bytes_busy = std::size_t{256} << 10U;
constexpr std::uint32_t read_bytes_frugal = 8192;
// More than a receive buffer holds under a pod's memory budget.
constexpr std::size_t last_bytes_max = std::size_t{1} << 20U;

void adapt_read_bytes(TcpSocket::LoopState& state, std::size_t got, std::size_t wanted) {
  if (got == wanted) {
    // A full read never lowers the size, although the engine may have asked for a smaller one.
    state.read_bytes = std::max(state.read_bytes,
                                static_cast<std::uint32_t>(std::min(wanted * 2, read_bytes_busy)));
  } else if (got < wanted / 4) {
    state.read_bytes = static_cast<std::uint32_t>(NextBatch::read_bytes_default);
  }
}

}  // namespace

void SocketReader::on_readable(TcpSocket& socket, bool is_step_due) {
  if (socket.state.closing) {
    return;
  }
  if (!ready_.empty() && socket.kind != ConnectionKind::route) {
    ready_.add(socket);  // behind those that an earlier batch left over
  } else {
    read_or_queue(socket, is_step_due);
  }
}

void SocketReader::read_ready(bool is_step_due) {
  if (ready_.empty()) {
    return;
  }
  ready_.serve(sockets_, batch_, [&](TcpSocket& socket) {
    if (!socket.state.closing) {
      read_or_queue(socket, is_step_due);
    }
  });
}

// A read that gave no input causes no step, so the socket may be read again for the same batch.
void SocketReader::read_or_queue(TcpSocket& socket, bool is_step_due) {
  if ((batch_.is_full() && socket.kind != ConnectionKind::route) ||
      (socket.state.read_turn == batch_.number() && (is_step_due || !batch_.empty()))) {
    ready_.add(socket);
  } else {
    read(socket);
  }
}

void SocketReader::set_appetite(TcpSocket& socket, const ReadAppetite& appetite) {
  socket.state.next_read_bytes = appetite.next_read_bytes;
  if (std::exchange(socket.state.paused, appetite.paused)) {
    ready_.resume(socket);
  }
}

void SocketReader::read_last_bytes(TcpSocket& socket) {
  socket.state.paused = false;
  const std::size_t end = batch_.bytes() + (shard_.is_memory_short() ? 1 : last_bytes_max);
  for (bool has_read = true; has_read && batch_.bytes() < end && socket.has_unread_bytes();) {
    const std::size_t before = batch_.bytes();
    read(socket);
    has_read = !socket.is_closed() && batch_.bytes() > before;
  }
}

void SocketReader::read(TcpSocket& socket) {
  if (socket.state.paused || socket.state.phase == TlsPhase::clear_first) {
    socket.state.has_input = true;
    return;
  }
  socket.state.read_turn = batch_.number();
  if (socket.websocket != nullptr) {
    receive_websocket(socket);
  } else if (socket.state.phase == TlsPhase::plain) {
    receive_plain(socket);
  } else {
    tls_.receive(socket);
  }
}

// Reads are small while memory is short, because a paused publisher keeps its last read. They are
// also small while writes are behind, or publishers would outrun the subscribers. The engine's
// request only enlarges a read: a payload that lacks few bytes does not slow a busy connection.
std::size_t SocketReader::read_size(const TcpSocket& socket) const {
  const bool is_frugal = writer_.is_behind() || (socket.is_client() && shard_.is_memory_short());
  const BatchLimit& limit = batch_.limit();
  const std::size_t usual = std::min<std::size_t>(
      is_frugal ? read_bytes_frugal : socket.state.read_bytes,
      socket.kind == ConnectionKind::route ? limit.peer_read_bytes() : limit.bytes());
  return std::clamp<std::size_t>(socket.state.next_read_bytes, usual, read_bytes_max);
}

void SocketReader::receive_plain(TcpSocket& socket) {
  const std::size_t wanted = read_size(socket);
  Block* const block = batch_.take_block(wanted);
  const Transfer transfer = socket.receive(block->bytes(), wanted);
  batch_.add_received(socket.connection(), block, transfer.bytes);
  if (transfer.status != TransferStatus::done) {
    sockets_.on_no_bytes(socket, transfer.status);
    return;
  }
  batch_.count_bytes(socket.kind == ConnectionKind::route ? 0 : transfer.bytes);
  adapt_read_bytes(socket.state, transfer.bytes, wanted);
  if (transfer.bytes == wanted) {
    ready_.add(socket);  // it probably has more
  } else {
    socket.wait_readable();
  }
}

void SocketReader::receive_websocket(TcpSocket& socket) {
  WebSocketLink& link = *socket.websocket;
  const std::size_t wanted = read_size(socket);
  Block* const block = batch_.take_block(wanted);
  const WebSocketLink::Received got =
      link.receive(socket, batch_.blocks(), {block->bytes(), wanted});
  batch_.count_bytes(std::max(got.bytes, got.wire_bytes));
  adapt_read_bytes(socket.state, got.wire_bytes, wanted);
  batch_.add_received(socket.connection(), block, got.bytes);
  if (!link.error().empty()) {
    log_({LogLevel::error, socket.peer_text().append(" - websocket error: ").append(link.error())});
  }
  if (link.writer.has_control_frames() ||
      (socket.tls != nullptr && !socket.tls->outgoing().empty())) {
    writer_.flush_later(socket);
  }
  if (link.writer.is_closed()) {
    writer_.close_after_flush(socket);
  } else if (got.status == TransferStatus::done) {
    ready_.add(socket);
  } else {
    sockets_.on_no_bytes(socket, got.status);
  }
}

}  // namespace rubus::io
