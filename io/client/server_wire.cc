#include "io/client/server_wire.h"

#include <sys/uio.h>

#include <algorithm>
#include <boost/asio/buffer.hpp>
#include <boost/asio/connect.hpp>
#include <boost/asio/write.hpp>
#include <chrono>
#include <future>
#include <span>
#include <utility>

#include "io/process/clock_source.h"
#include "io/socket/host_resolver.h"
#include "io/socket/socket_address.h"

namespace rubus::io {

namespace {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

constexpr Duration wait_max = seconds(3600);  // at once; callers go on
constexpr std::size_t ciphertext_bytes = std::size_t{64} << 10U;

std::chrono::nanoseconds left_until(Instant until) {
  const Instant now = now_monotonic();
  return std::chrono::nanoseconds(until <= now ? 0 : std::min(until - now, wait_max).nanoseconds);
}

// The name servers may be silent for longer than anybody wants to wait: the look-up is left behind.
HostAddresses find_host(const std::string& host, Instant until) {
  const auto found = std::make_shared<std::promise<HostAddresses>>();
  std::future<HostAddresses> answer = found->get_future();
  HostResolver resolver(
      [found](const HostResolved& resolved) { found->set_value(*resolved.found); });
  resolver.resolve(ResolveHost{ResolveTicket{1}, host});
  if (answer.wait_for(left_until(until)) != std::future_status::ready) {
    return {{}, "lookup " + host + ": timed out"};
  }
  return answer.get();
}

}  // namespace

// Runs what was begun to its end; false: given up, its time was over.
bool ServerWire::finish(Instant until) {
  context_.restart();
  context_.poll();  // what is ready counts, however late it is
  if (!context_.stopped()) {
    context_.run_for(left_until(until));
  }
  if (context_.stopped()) {
    return true;
  }
  error_code ignored;
  socket_.cancel(ignored);
  context_.restart();
  context_.run();
  return false;
}

void ServerWire::fail(const std::string& why) {
  if (trouble_.empty()) {
    trouble_ = why;
  }
}

void ServerWire::connect(const std::string& host, std::uint16_t port, Instant until) {
  const HostAddresses found = find_host(host, until);
  if (found.addresses.empty()) {
    fail(found.trouble);
    return;
  }
  error_code refusal;
  for (const Address& address : found.addresses) {
    tcp::endpoint endpoint = endpoint_of(address);
    endpoint.port(port);
    error_code ignored;
    socket_.close(ignored);
    socket_.async_connect(endpoint, [&refusal](const error_code& result) { refusal = result; });
    if (!finish(until)) {
      fail("connection timed out");
      return;
    }
    if (!refusal) {
      set_stream_options(socket_.native_handle());
      return;
    }
  }
  fail(refusal.message());
}

void ServerWire::begin_tls(std::shared_ptr<const TlsContext> context, const std::string& host,
                           Instant until) {
  if (!trouble_.empty()) {
    return;
  }
  auto stream = std::make_unique<TlsStream>(std::move(context), host);
  ciphertext_.resize(ciphertext_bytes);
  while (trouble_.empty()) {
    const std::string outgoing(stream->outgoing());
    stream->consume_outgoing(outgoing.size());
    send_plain(outgoing, until);
    if (stream->state() != TlsStream::State::handshaking) {
      break;
    }
    const std::size_t size = receive_plain(ciphertext_.data(), ciphertext_.size(), until);
    if (size == 0) {
      fail("TLS handshake timed out");
    }
    stream->feed({ciphertext_.data(), size});
    char text[4096];
    while (const std::size_t count = stream->read(text, sizeof text)) {
      early_.append(text, count);
    }
  }
  if (stream->state() == TlsStream::State::failed) {
    fail("TLS: " + stream->problem());
  }
  tls_ = std::move(stream);
}

void ServerWire::send(std::string_view bytes, Instant until) {
  if (tls_ == nullptr) {
    send_plain(bytes, until);
    return;
  }
  while (!bytes.empty() && trouble_.empty()) {
    const iovec piece{const_cast<char*>(bytes.data()), bytes.size()};
    const std::size_t taken = tls_->write(std::span(&piece, 1));
    bytes.remove_prefix(taken);
    if (taken == 0 && tls_->outgoing().empty()) {
      fail("TLS: " + (tls_->problem().empty() ? "closed by the server" : tls_->problem()));
    }
    send_plain(tls_->outgoing(), until);
    tls_->consume_outgoing(tls_->outgoing().size());
  }
}

void ServerWire::send_plain(std::string_view bytes, Instant until) {
  if (bytes.empty() || !trouble_.empty() || is_cut_) {
    return;
  }
  error_code problem;
  asio::async_write(socket_, asio::buffer(bytes.data(), bytes.size()),
                    [&problem](const error_code& result, std::size_t) { problem = result; });
  if (!finish(until)) {
    fail("write timed out: the server is not reading");
  }
  is_cut_ = static_cast<bool>(problem);
}

std::size_t ServerWire::receive(char* place, std::size_t bytes_max, Instant until) {
  if (!early_.empty()) {
    const std::size_t count = early_.copy(place, bytes_max);
    early_.erase(0, count);
    return count;
  }
  if (tls_ == nullptr) {
    return receive_plain(place, bytes_max, until);
  }
  while (trouble_.empty()) {
    if (const std::size_t count = tls_->read(place, bytes_max)) {
      return count;
    }
    if (tls_->state() != TlsStream::State::established) {
      fail(tls_->problem().empty() ? "the server closed the connection"
                                   : "TLS: " + tls_->problem());
      break;
    }
    const std::size_t size = receive_plain(ciphertext_.data(), ciphertext_.size(), until);
    if (size == 0) {
      break;
    }
    tls_->feed({ciphertext_.data(), size});
  }
  return 0;
}

std::size_t ServerWire::receive_plain(char* place, std::size_t bytes_max, Instant until) {
  if (!trouble_.empty()) {
    return 0;
  }
  std::size_t count = 0;
  error_code problem;
  socket_.async_read_some(asio::buffer(place, bytes_max),
                          [&](const error_code& result, std::size_t size) {
                            problem = result;
                            count = size;
                          });
  if (!finish(until) && count == 0) {
    return 0;
  }
  if (problem) {
    fail(problem == asio::error::eof ? "the server closed the connection" : problem.message());
  }
  return count;
}

}  // namespace rubus::io
