#include "io/socket/handshake_pool.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <utility>

#include "io/config/language/config_text.h"
#include "io/socket/handshake.h"

namespace rubus::io {

namespace {

// A slot pays for a TLS handshake, an HTTP head and its share of the waiting sockets.
constexpr std::uint64_t handshake_slot_bytes = 128 * 1024;
constexpr std::size_t waiting_per_slot = 32;
constexpr Duration slot_time_max = seconds(8);  // while others wait; below the WebSocket timeout
constexpr std::chrono::milliseconds slot_retry{50};
constexpr std::chrono::microseconds slot_retry_per_waiter{100};

}  // namespace

struct HandshakePool::Entry {
  explicit Entry(boost::asio::io_context& context)
      : socket(context), deadline(context), retry(context) {}

  boost::asio::ip::tcp::socket socket;  // once it is closed, handlers must not touch the pool
  boost::asio::steady_timer deadline;
  boost::asio::steady_timer retry;
  std::shared_ptr<const HandshakePlan> plan;
  Outcome outcome;
  std::unique_ptr<Handshake> handshake;  // set while the entry is in active_
  std::chrono::steady_clock::time_point keeps_slot_until;
  std::list<Handle>::iterator position;
  bool has_received = false;
};

void HandshakePool::set_memory_limit(std::uint64_t bytes) {
  slots_ = std::clamp<std::uint64_t>(bytes / handshake_slot_bytes, 1, slots_max);
}

void HandshakePool::start(int descriptor, std::shared_ptr<const HandshakePlan> plan,
                          Outcome outcome) {
  const Handle entry = std::make_shared<Entry>(context_);
  entry->plan = std::move(plan);
  entry->outcome = std::move(outcome);
  entry->position = waiting_.insert(waiting_.end(), entry);
  boost::system::error_code error;
  if (entry->socket.assign(boost::asio::ip::tcp::v6(), descriptor, error); error) {
    ::close(descriptor);
    return fail(entry, lower_case(error.message()));
  }
  entry->socket.non_blocking(true, error);
  start_deadline(entry);
  if (entry->plan->is_dialed()) {
    return advance(entry);
  }
  wait(entry);
  drop_excess(waiting_, slots_ * waiting_per_slot);
}

// The timeout applies once to the wait for a slot, and once to the handshake.
void HandshakePool::start_deadline(const Handle& entry) {
  entry->deadline.expires_after(std::chrono::nanoseconds(entry->plan->timeout.nanoseconds));
  entry->deadline.async_wait([this, entry](const boost::system::error_code&) {
    if (entry->socket.is_open() && std::chrono::steady_clock::now() >= entry->deadline.expiry()) {
      fail(entry, "timeout");
    }
  });
}

void HandshakePool::clear() {
  for (std::list<Handle>* const entries : {&waiting_, &active_}) {
    while (!entries->empty()) {
      remove(Handle(entries->front()));
    }
  }
}

// An unencrypted request usually arrives whole and leaves its slot at once, so it never waits.
bool HandshakePool::must_wait_for_slot(const Entry& entry) const {
  return entry.plan->tls != nullptr && active_.size() >= slots_ &&
         std::chrono::steady_clock::now() < active_.front()->keeps_slot_until;
}

void HandshakePool::advance(const Handle& entry) {
  if (entry->handshake == nullptr) {
    if (must_wait_for_slot(*entry)) {
      entry->retry.expires_after(slot_retry + slot_retry_per_waiter * std::ssize(waiting_));
      entry->retry.async_wait([this, entry](const boost::system::error_code&) {
        if (entry->socket.is_open()) {
          advance(entry);
        }
      });
      return;
    }
    entry->handshake = std::make_unique<Handshake>(entry->plan);
    // Slow peers must be able to finish, and stalled ones must go before the waiting time out.
    entry->keeps_slot_until =
        std::chrono::steady_clock::now() +
        std::chrono::nanoseconds(std::min(entry->plan->timeout / 2, slot_time_max).nanoseconds);
    start_deadline(entry);
    active_.splice(active_.end(), waiting_, entry->position);
  }
  transfer(entry);
  drop_excess(active_, slots_);
}

void HandshakePool::transfer(const Handle& entry) {
  Handshake& handshake = *entry->handshake;
  boost::system::error_code error;
  if (handshake.outgoing().empty()) {
    std::array<char, 8192> buffer;
    if (const std::size_t count = entry->socket.read_some(boost::asio::buffer(buffer), error)) {
      entry->has_received = true;
      handshake.receive({buffer.data(), count});
    }
  }
  if (const std::string_view bytes = handshake.outgoing(); !bytes.empty()) {
    handshake.consume_outgoing(
        entry->socket.write_some(boost::asio::buffer(bytes.data(), bytes.size()), error));
  }
  const bool is_lost = error && error != boost::asio::error::would_block;
  if (is_lost && !entry->has_received && !entry->plan->is_dialed()) {
    remove(entry);  // a TCP health check
  } else if (is_lost || !handshake.error().empty()) {
    fail(entry, lower_case(error.message()));
  } else if (handshake.is_decided() && handshake.outgoing().empty()) {
    handshake.is_final() ? remove(entry) : succeed(entry);
  } else {
    wait(entry);
  }
}

void HandshakePool::wait(const Handle& entry) {
  using Socket = boost::asio::socket_base;
  const bool has_output = entry->handshake != nullptr && !entry->handshake->outgoing().empty();
  entry->socket.async_wait(has_output ? Socket::wait_write : Socket::wait_read,
                           [this, entry](const boost::system::error_code&) {
                             if (entry->socket.is_open()) {
                               advance(entry);
                             }
                           });
}

void HandshakePool::succeed(const Handle& entry) {
  const std::shared_ptr<Negotiated> result = entry->handshake->take_result();
  const int descriptor = entry->socket.release();
  remove(entry);
  entry->outcome.succeeded(descriptor, result);
}

// The handshake's own error, if it has one, says more than `cause`.
void HandshakePool::fail(const Handle& entry, const std::string& cause) {
  std::string text = "handshake error: " + cause;
  if (const Handshake* const handshake = entry->handshake.get()) {
    text = handshake->error().empty() ? handshake->describe(cause) : handshake->error();
  }
  remove(entry);
  entry->outcome.failed(text);
}

void HandshakePool::drop_excess(std::list<Handle>& entries, std::size_t limit) {
  while (entries.size() > limit) {
    fail(Handle(entries.front()), "too many unfinished handshakes for the memory budget");
  }
}

// `entry` must not refer to the element of the list.
void HandshakePool::remove(const Handle& entry) {
  (entry->handshake != nullptr ? active_ : waiting_).erase(entry->position);
  entry->handshake.reset();
  entry->deadline.cancel();
  entry->retry.cancel();
  boost::system::error_code ignored;
  entry->socket.close(ignored);
}

}  // namespace rubus::io
