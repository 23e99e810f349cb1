#include "io/shard/websocket_link.h"

#include <algorithm>
#include <initializer_list>

#include "engine/seam/close_reason.h"
#include "io/socket/tls_stream.h"

namespace rubus::io {

namespace {

// Compressed input may have to wait in the backlog, so little of it is read at a time.
constexpr std::size_t compressed_read_bytes = 8192;

websocket::CloseCode close_code_of(CloseReason reason) {
  using enum CloseReason;
  using websocket::CloseCode;
  const auto is_one_of = [reason](std::initializer_list<CloseReason> reasons) {
    return std::find(reasons.begin(), reasons.end(), reason) != reasons.end();
  };
  if (reason == client_closed) {
    return CloseCode::normal;
  }
  if (reason == maximum_payload) {
    return CloseCode::too_big;
  }
  if (is_one_of({server_shutdown, stale_connection, read_error, write_error})) {
    return CloseCode::going_away;
  }
  if (is_one_of({parse_error, protocol_violation, bad_protocol_version})) {
    return CloseCode::protocol_error;
  }
  if (is_one_of({kicked, incorrect_port, no_responders_requires_headers})) {
    return CloseCode::other;
  }
  return CloseCode::policy_violation;  // logins and limits
}

}  // namespace

WebSocketLink::Received WebSocketLink::receive(TcpSocket& socket, BlockPool& pool,
                                               std::span<char> output) {
  Received result;
  if (has_backlog_) {
    result.bytes = decode(backlog_, output);
  } else {
    result.bytes = decode(read_socket(socket, pool, output.size(), result).view(), output);
  }
  if (has_backlog_) {
    result.status = TransferStatus::done;
  } else if (socket.tls != nullptr && socket.tls->state() != TlsStream::State::established) {
    const bool is_orderly = socket.tls->state() == TlsStream::State::ended;
    result.status = is_orderly ? TransferStatus::ended : TransferStatus::failed;
  }
  return result;
}

Slice WebSocketLink::read_socket(TcpSocket& socket, BlockPool& pool, std::size_t wanted,
                                 Received& result) const {
  wanted = is_compressed_ ? std::min(wanted, compressed_read_bytes) : wanted;
  Block* const wire = pool.take(wanted);
  const Transfer transfer = socket.receive(wire->bytes(), wanted);
  Slice bytes = Slice::adopt(wire, 0, transfer.bytes);
  result.wire_bytes = transfer.bytes;
  if (bytes.empty() || bytes.size() == wanted) {
    result.status = transfer.status;
  }
  if (socket.tls == nullptr || bytes.empty() ||
      socket.tls->state() != TlsStream::State::established) {
    return socket.tls == nullptr ? bytes : Slice();
  }
  // These bytes may complete a record that began in an earlier read.
  Block* const plain = pool.take(bytes.size() + 2 * TlsStream::record_bytes_max);
  socket.tls->feed(bytes.view());
  return Slice::adopt(plain, 0, socket.tls->read(plain->bytes(), plain->capacity));
}

std::size_t WebSocketLink::decode(std::string_view input, std::span<char> output) {
  using websocket::ReadEvent;
  std::span<char> room = output;
  ReadEvent event = reader_.read(input, room);
  for (; event == ReadEvent::ping; event = reader_.read(input, room)) {
    writer.pong(reader_.reply());
  }
  if (event != ReadEvent::none) {
    has_failed_ = event == ReadEvent::error;
    writer.close(reader_.reply());
    input = {};
  }
  has_backlog_ = !input.empty() || (is_compressed_ && room.empty());
  std::string(input).swap(backlog_);
  return output.size() - room.size();
}

void WebSocketLink::queue_close_frame() {
  writer.close(
      websocket::close_payload(close_code_of(close_reason_), close_reason_text(close_reason_)));
}

}  // namespace rubus::io
