#include "io/shard/tcp_socket.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <boost/asio/ip/tcp.hpp>
#include <cerrno>
#include <utility>

#include "io/shard/websocket_link.h"
#include "io/socket/socket_address.h"
#include "io/socket/tls_stream.h"

namespace rubus::io {

std::span<const iovec> first_bytes_of(std::span<const iovec> pieces, std::size_t bytes,
                                      std::vector<iovec>& storage) {
  for (std::size_t at = 0; at < pieces.size(); ++at) {
    if (pieces[at].iov_len > bytes) {
      const std::span<const iovec> kept = pieces.first(at + 1);
      storage.assign(kept.begin(), kept.end());
      storage.back().iov_len = bytes;
      return storage;
    }
    bytes -= pieces[at].iov_len;
  }
  return pieces;
}

TcpSocket::TcpSocket(Observer& observer, Poller& poller, int descriptor, ConnectionId connection)
    : observer_(observer), poller_(poller), descriptor_(descriptor), connection_(connection) {
  if (!poller_.add(descriptor_, wanted_events(), *this)) {
    ::close(std::exchange(descriptor_, -1));  // this connection is refused, nothing else
  }
}

TcpSocket::~TcpSocket() { close(); }

std::uint32_t TcpSocket::wanted_events() const {
  return EPOLLIN | EPOLLRDHUP | EPOLLPRI | (waiting_write_ ? std::uint32_t{EPOLLOUT} : 0U);
}

void TcpSocket::on_events(std::uint32_t events) {
  constexpr std::uint32_t broken = EPOLLERR | EPOLLHUP;
  constexpr std::uint32_t conditions = broken | EPOLLRDHUP | EPOLLPRI;
  has_condition_ = has_condition_ || (events & conditions) != 0;
  if ((events & (EPOLLOUT | broken)) != 0 && std::exchange(waiting_write_, false)) {
    observer_.on_writable(*this);
  }
  if ((events & (EPOLLIN | conditions)) != 0) {
    is_drained_ = false;
    if (std::exchange(waiting_read_, false)) {
      observer_.on_readable(*this);
    }
  }
}

std::string TcpSocket::peer_text() const {
  boost::asio::ip::tcp::endpoint peer;
  // Unlike getpeername(), this works after a reset, but it refuses a size above the address's.
  const auto read_address = [&](socklen_t size) {
    return ::getsockopt(descriptor_, SOL_SOCKET, SO_PEERNAME, peer.data(), &size) == 0;
  };
  if (!read_address(sizeof(sockaddr_in6)) && !read_address(sizeof(sockaddr_in))) {
    return {};
  }
  boost::asio::ip::address address = peer.address();
  if (address.is_v6() && address.to_v6().is_v4_mapped()) {
    address = boost::asio::ip::make_address_v4(boost::asio::ip::v4_mapped, address.to_v6());
  }
  return host_port_text(address.to_string(), peer.port());
}

void TcpSocket::bound_buffers(SocketAllowance& allowance) {
  buffers_.emplace(allowance, descriptor_, kind == ConnectionKind::route);
}

Transfer TcpSocket::receive(char* place, std::size_t bytes_max) {
  for (;;) {
    const ssize_t got = ::recv(descriptor_, place, bytes_max, 0);
    is_drained_ = got < 0 || (!has_condition_ && std::cmp_less(got, bytes_max));
    if (got > 0 && buffers_) {
      buffers_->on_received(static_cast<std::size_t>(got));
      return {TransferStatus::done, static_cast<std::size_t>(got)};
    }
    if (got == 0) {
      return {TransferStatus::ended, 0};
    }
    if (errno == EAGAIN || errno == EWOULDBLOCK) {
      return {TransferStatus::would_block, 0};
    }
    if (errno != EINTR) {
      return {TransferStatus::failed, 0};
    }
  }
}

bool TcpSocket::has_unread_bytes() const {
  int bytes = 0;
  return ::ioctl(descriptor_, FIONREAD, &bytes) == 0 && bytes > 0;
}

bool TcpSocket::is_next_byte(char byte) const {
  char next = 0;
  return ::recv(descriptor_, &next, 1, MSG_PEEK) == 1 && next == byte;
}

bool TcpSocket::has_peer_ended() const {
  pollfd self{descriptor_, POLLRDHUP, 0};
  return ::poll(&self, 1, 0) > 0;
}

Transfer TcpSocket::send(std::span<const iovec> pieces) {
  if (!buffers_) {
    return {TransferStatus::failed, 0};
  }
  std::size_t wanted = 0;
  for (const iovec& piece : pieces) {
    wanted += piece.iov_len;
  }
  // With no bytes the call still reports a broken connection, which would be writable for ever.
  std::vector<iovec> storage;
  pieces = first_bytes_of(pieces, buffers_->sendable(wanted), storage);
  msghdr message{};
  message.msg_iov = const_cast<iovec*>(pieces.data());  // sendmsg only reads them
  message.msg_iovlen = pieces.size();
  for (;;) {
    const ssize_t sent = ::sendmsg(descriptor_, &message, MSG_NOSIGNAL);
    if (sent >= 0) {
      written_bytes_ += static_cast<std::size_t>(sent);
      buffers_->on_sent(static_cast<std::size_t>(sent));
      return {TransferStatus::done, static_cast<std::size_t>(sent)};
    }
    if (errno == EAGAIN || errno == EWOULDBLOCK) {
      return {TransferStatus::would_block, 0};
    }
    if (errno != EINTR) {
      return {TransferStatus::failed, 0};
    }
  }
}

void TcpSocket::wait_readable() {
  if (!is_closed() && !std::exchange(waiting_read_, true) && !is_drained_) {
    poller_.rearm(descriptor_, wanted_events(), *this);
  }
}

// The socket may be writable already: the limit that ended a write need not be the kernel's.
void TcpSocket::wait_writable() {
  if (!is_closed() && !std::exchange(waiting_write_, true)) {
    poller_.rearm(descriptor_, wanted_events(), *this);
  }
}

int TcpSocket::release() {
  buffers_.reset();
  waiting_read_ = waiting_write_ = false;
  poller_.remove(descriptor_);
  return std::exchange(descriptor_, -1);
}

std::uint64_t TcpSocket::undelivered_bytes() const {
  int bytes = 0;
  return ::ioctl(descriptor_, TIOCOUTQ, &bytes) == 0 ? static_cast<std::uint64_t>(bytes) : 0;
}

void TcpSocket::end_output() {
  has_output_ended_ = true;
  ::shutdown(descriptor_, SHUT_WR);
}

bool TcpSocket::discard_input() const {
  std::array<char, 16384> unused;  // MSG_TRUNC copies nothing
  for (int left = 64; left > 0; --left) {
    const ssize_t got = ::recv(descriptor_, unused.data(), unused.size(), MSG_TRUNC);
    if (got <= 0) {
      return got < 0 && (errno == EAGAIN || errno == EINTR);
    }
  }
  return true;
}

bool TcpSocket::is_stuck() const {
  tcp_info info{};
  socklen_t size = sizeof info;
  return ::getsockopt(descriptor_, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 &&
         info.tcpi_retransmits >= 2;
}

void TcpSocket::discard_if_stuck() {
  if (is_stuck()) {
    const linger reset{1, 0};
    ::setsockopt(descriptor_, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
  }
}

void TcpSocket::close() {
  if (!is_closed()) {
    ::close(release());
  }
}

}  // namespace rubus::io
