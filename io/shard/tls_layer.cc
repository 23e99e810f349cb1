#include "io/shard/tls_layer.h"

#include <algorithm>
#include <utility>

#include "io/socket/tls_stream.h"

namespace rubus::io {

namespace {

constexpr char handshake_record = 0x16;
// A block takes the plaintext of one read: what arrived, and at most one record from before.
constexpr std::size_t plaintext_block_bytes = std::size_t{64} << 10U;
constexpr std::size_t ciphertext_bytes_max =
    plaintext_block_bytes - TlsStream::record_bytes_max - 1024;

const char* handshake_name(ConnectionKind kind) {
  switch (kind) {
    case ConnectionKind::route:
      return "TLS route handshake";
    case ConnectionKind::leaf:
      return "TLS leafnode handshake";
    case ConnectionKind::client:
    case ConnectionKind::mqtt:
    case ConnectionKind::sibling:
      break;
  }
  return "TLS handshake";
}

}  // namespace

void TlsLayer::configure(TlsContexts contexts) {
  contexts_ = std::move(contexts);
  sockets_.for_each([this](TcpSocket& socket) { close_if_unpinned(socket); });
}

std::shared_ptr<const TlsContext> TlsLayer::context_for_accepted(ConnectionKind kind) const {
  switch (kind) {
    case ConnectionKind::client:
      return contexts_.client;
    case ConnectionKind::route:
      return contexts_.route;
    case ConnectionKind::leaf:
      return contexts_.leaf;
    case ConnectionKind::mqtt:  // its handshake is complete before a shard gets it
    case ConnectionKind::sibling:
      break;
  }
  return nullptr;
}

std::shared_ptr<const TlsContext> TlsLayer::context_for_dial(const DialPeer& peer) const {
  if (peer.kind == ConnectionKind::route) {
    return contexts_.dialed_route;
  }
  return peer.leaf_remote < contexts_.dialed_leaf.size() ? contexts_.dialed_leaf[peer.leaf_remote]
                                                         : nullptr;
}

// The settings that a new handshake like the finished one of `socket` would get.
std::shared_ptr<const TlsContext> TlsLayer::current_context(const TcpSocket& socket) const {
  if (socket.kind == ConnectionKind::mqtt && socket.websocket == nullptr) {
    const std::size_t listener = socket.tls->context().mqtt_listener;
    return listener < contexts_.mqtt.size() ? contexts_.mqtt[listener] : nullptr;
  }
  if (!socket.tls->is_dialed()) {
    return socket.websocket != nullptr ? contexts_.websocket : context_for_accepted(socket.kind);
  }
  if (socket.kind == ConnectionKind::route) {
    return contexts_.dialed_route;
  }
  const auto found = std::ranges::find_if(contexts_.dialed_leaf, [&socket](const auto& each) {
    return each != nullptr && each->leaf_remote == socket.tls->context().leaf_remote;
  });
  return found == contexts_.dialed_leaf.end() ? nullptr : *found;
}

// A hub may ask for TLS that is not configured here, and the system's authorities then decide.
// They take about 2 MiB, so they are read on demand.
std::shared_ptr<const TlsContext> TlsLayer::default_context() {
  if (default_context_ == nullptr) {
    std::string problem;
    default_context_ = TlsContext::make_dialing(TlsFiles{}, problem);
    if (default_context_ == nullptr) {
      log_({LogLevel::error, problem});
    }
  }
  return default_context_;
}

bool TlsLayer::close_if_unpinned(TcpSocket& socket) {
  if (socket.state.phase != TlsPhase::established) {
    return false;
  }
  const std::shared_ptr<const TlsContext> current = current_context(socket);
  if (current == nullptr || socket.tls->is_pinned_by(*current)) {
    return false;
  }
  refuse(socket, "certificate not pinned");
  return true;
}

void TlsLayer::refuse(TcpSocket& socket, const std::string& problem) {
  log_({LogLevel::error,
        socket.peer_text() + " - " + handshake_name(socket.kind) + " error: " + problem});
  sockets_.close(socket, CloseCause::tls_failed);
}

void TlsLayer::start(TcpSocket& socket, TlsStart when) {
  switch (when) {
    case TlsStart::after_flush:
      writer_.flush_before_handshake(socket);
      return;
    case TlsStart::peek:
      socket.state.phase = TlsPhase::peeking;
      writer_.flush(socket);  // output may have waited for a handshake that did not come
      return;
    case TlsStart::now:
      writer_.expect_handshake(socket);
      return;
    case TlsStart::dial:
      begin_dialed(socket);
      return;
  }
}

void TlsLayer::begin_dialed(TcpSocket& socket) {
  std::shared_ptr<const TlsContext> context = std::move(socket.dialed_tls);
  if (context == nullptr && socket.kind == ConnectionKind::leaf) {
    context = default_context();
  }
  if (context == nullptr || socket.dialed == nullptr) {
    refuse(socket, "no TLS configured for this connection");
    return;
  }
  socket.state.phase = TlsPhase::handshaking;
  socket.tls =
      std::make_unique<TlsStream>(std::move(context), socket.dialed->host, socket.dialed->url_host);
  if (writer_.send_ciphertext(socket)) {
    ready_.resume(socket);
  }
}

// Returns false if the bytes begin no handshake. The socket is then plain, or closed.
bool TlsLayer::begin_accepted(TcpSocket& socket, std::string_view first_bytes) {
  std::shared_ptr<const TlsContext> context = context_for_accepted(socket.kind);
  const bool is_handshake = first_bytes.front() == handshake_record;
  if (is_handshake && context != nullptr) {
    batch_.add(TlsChanged{socket.connection(), TlsStage::started, nullptr});
    socket.state.phase = TlsPhase::handshaking;
    socket.tls = std::make_unique<TlsStream>(std::move(context));
    return true;
  }
  if (socket.state.phase == TlsPhase::peeking && !is_handshake) {
    socket.state.phase = TlsPhase::plain;
    batch_.add(TlsChanged{socket.connection(), TlsStage::absent, nullptr});
    batch_.add_copy(socket.connection(), first_bytes);
    socket.wait_readable();
    return false;
  }
  refuse(socket, context == nullptr ? "no certificate configured"
                                    : "tls: first record does not look like a TLS handshake");
  return false;
}

void TlsLayer::receive(TcpSocket& socket) {
  if (socket.tls == nullptr && socket.kind == ConnectionKind::client &&
      contexts_.client != nullptr && socket.is_next_byte(handshake_record)) {
    begin_accepted(socket, {&handshake_record, 1});  // at once, or the engine may send a plain INFO
    hellos_.push_back(socket.connection());
  } else {
    read(socket);
  }
}

// Each answer costs a signature. A few per turn leave time for the logins that follow, and for all
// other traffic. The newest go first: when clients reconnect faster than the CPU can sign, the
// oldest would time out during their login, and nobody would get in.
void TlsLayer::answer_hellos() {
  constexpr int answers_max = 4;
  const auto find_waiting = [this](ConnectionId connection) {
    TcpSocket* const socket = sockets_.find(connection);
    const bool waits = socket != nullptr && !socket->is_closed() && !socket->state.closing &&
                       socket->state.phase == TlsPhase::handshaking;
    return waits ? socket : nullptr;
  };
  while (!hellos_.empty() && find_waiting(hellos_.front()) == nullptr) {
    hellos_.pop_front();
  }
  for (int answers = 0; answers < answers_max && !hellos_.empty(); hellos_.pop_back()) {
    TcpSocket* const socket = find_waiting(hellos_.back());
    if (socket != nullptr && socket->has_peer_ended()) {
      sockets_.close(*socket, CloseCause::peer_closed);
    } else if (socket != nullptr) {
      read(*socket);
      ++answers;
    }
  }
}

void TlsLayer::read(TcpSocket& socket) {
  Block* const block = batch_.take_block(plaintext_block_bytes);
  const Transfer transfer = socket.receive(block->bytes(), ciphertext_bytes_max);
  if (transfer.status != TransferStatus::done) {
    batch_.return_block(block);
    sockets_.on_no_bytes(socket, transfer.status);
    return;
  }
  batch_.count_bytes(transfer.bytes);
  const std::string_view bytes(block->bytes(), transfer.bytes);
  const bool is_tls = socket.tls != nullptr || begin_accepted(socket, bytes);
  if (is_tls) {
    decrypt(socket, bytes);
  }
  batch_.return_block(block);
  if (!is_tls || socket.is_closed()) {
    return;
  }
  if (transfer.bytes == ciphertext_bytes_max) {
    ready_.add(socket);
  } else {
    socket.wait_readable();
  }
}

void TlsLayer::decrypt(TcpSocket& socket, std::string_view ciphertext) {
  TlsStream& tls = *socket.tls;
  Block* const block = batch_.blocks().take(plaintext_block_bytes);
  tls.feed(ciphertext);
  const std::size_t bytes = tls.read(block->bytes(), block->capacity);
  if (socket.state.phase == TlsPhase::handshaking && tls.state() != TlsStream::State::handshaking &&
      tls.has_been_established()) {
    socket.state.phase = TlsPhase::established;
    if (close_if_unpinned(socket)) {
      batch_.return_block(block);
      return;
    }
    batch_.add(TlsChanged{socket.connection(), TlsStage::established, tls.facts()});
    writer_.flush_later(socket);  // the output that was queued during the handshake
  }
  batch_.add_received(socket.connection(), block, bytes);
  // A closing socket is read only after a failed write.
  if (!socket.state.closing && !writer_.send_ciphertext(socket) && socket.is_closed()) {
    return;
  }
  switch (tls.state()) {
    case TlsStream::State::handshaking:
    case TlsStream::State::established:
      return;
    case TlsStream::State::ended:
      sockets_.close(socket, CloseCause::peer_closed);
      return;
    case TlsStream::State::failed:
      if (socket.state.phase == TlsPhase::established) {
        sockets_.close(socket, CloseCause::read_error);
      } else {
        refuse(socket, tls.problem());
      }
      return;
  }
}

}  // namespace rubus::io
