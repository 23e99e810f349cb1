#include "io/shard/socket_table.h"

#include <utility>

#include "io/process/clock_source.h"

namespace rubus::io {

SocketTable::~SocketTable() {
  for_each([this](TcpSocket& socket) { close(socket, CloseCause::peer_closed); });
}

ConnectionId SocketTable::reserve_id() {
  if (free_slots_.empty()) {
    free_slots_.push_back(static_cast<std::uint32_t>(slots_.size()));
    slots_.emplace_back();
  }
  const std::uint32_t index = free_slots_.back();
  free_slots_.pop_back();
  return {index, ++slots_[index].generation};
}

TcpSocket* SocketTable::open(int descriptor, ConnectionKind kind) {
  const ConnectionId connection = reserve_id();
  auto socket = std::make_unique<TcpSocket>(observer_, poller_, descriptor, connection);
  if (socket->is_closed()) {
    release_id(connection);
    count_closed(kind);
    return nullptr;
  }
  socket->kind = kind;
  socket->bound_buffers(allowance_);
  slots_[connection.slot].socket = std::move(socket);
  return find(connection);
}

void SocketTable::close(TcpSocket& socket, CloseCause cause) {
  const ConnectionId connection = socket.connection();
  ensure(find(connection) == &socket, "a socket is closed once");
  if (socket.state.sent_bytes > 0) {
    batch_.add(BytesSent{connection, std::exchange(socket.state.sent_bytes, 0)});
  }
  batch_.add(ConnectionClosed{connection, cause});
  closed_.push_back(std::move(slots_[connection.slot].socket));
  release_id(connection);
  count_closed(socket.kind);
  // The kernel would otherwise deliver these bytes later, after those of the next connection.
  if (socket.kind == ConnectionKind::route || socket.kind == ConnectionKind::leaf) {
    socket.discard_if_stuck();
  }
  if (socket.state.is_refused && cause == CloseCause::peer_closed) {
    refused_.keep(socket.release(), now_monotonic());
  } else {
    socket.close();
  }
}

void SocketTable::on_no_bytes(TcpSocket& socket, TransferStatus status) {
  switch (status) {
    case TransferStatus::would_block:
      socket.wait_readable();
      return;
    case TransferStatus::ended:
      close(socket, CloseCause::peer_closed);
      return;
    case TransferStatus::failed:
      close(socket, CloseCause::read_error);
      return;
    case TransferStatus::done:
      return;
  }
}

void SocketTable::count_closed(ConnectionKind kind) {
  if (kind == ConnectionKind::client) {
    clients_closed_.fetch_add(1, std::memory_order_relaxed);
  }
}

}  // namespace rubus::io
