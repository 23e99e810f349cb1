// SocketTable: owns a shard's sockets, assigns connection IDs, and tells the engine of each close.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "io/shard/next_batch.h"
#include "io/shard/poller.h"
#include "io/shard/refused_sockets.h"
#include "io/shard/tcp_socket.h"

namespace rubus::io {

class SocketTable {
 public:
  SocketTable(TcpSocket::Observer& observer, Poller& poller, NextBatch& batch)
      : observer_(observer), poller_(poller), batch_(batch) {}
  ~SocketTable();
  SocketTable(const SocketTable&) = delete;
  SocketTable& operator=(const SocketTable&) = delete;

  void set_budget(std::uint64_t bytes) { allowance_.set_budget(bytes); }
  // Includes the connections without a socket.
  std::size_t connections() const { return slots_.size() - free_slots_.size(); }
  // From any thread. Includes the clients that open() refused.
  std::uint64_t clients_closed() const { return clients_closed_.load(std::memory_order_relaxed); }
  RefusedSockets& refused() { return refused_; }

  // Takes over a non-blocking descriptor. Null if the kernel cannot watch it.
  TcpSocket* open(int descriptor, ConnectionKind kind);
  // For a connection without a socket.
  ConnectionId reserve_id();
  void release_id(ConnectionId connection) { free_slots_.push_back(connection.slot); }

  TcpSocket* find(ConnectionId connection) const {
    const bool is_current = connection.slot < slots_.size() &&
                            slots_[connection.slot].generation == connection.generation;
    return is_current ? slots_[connection.slot].socket.get() : nullptr;
  }
  // `visit` may close its socket.
  template <class Visit>
  void for_each(const Visit& visit) {
    for (const Slot& slot : slots_) {
      if (slot.socket != nullptr) {
        visit(*slot.socket);
      }
    }
  }

  // The object stays until destroy_closed(), because callers and the Poller may still refer to it.
  void close(TcpSocket& socket, CloseCause cause);
  // After a read that gave no bytes: waits for more, or closes the socket.
  void on_no_bytes(TcpSocket& socket, TransferStatus status);
  void destroy_closed() { closed_.clear(); }

 private:
  struct Slot {
    std::unique_ptr<TcpSocket> socket;
    std::uint32_t generation = 0;
  };

  void count_closed(ConnectionKind kind);

  TcpSocket::Observer& observer_;
  Poller& poller_;
  NextBatch& batch_;
  SocketAllowance allowance_;
  std::vector<Slot> slots_;
  std::vector<std::uint32_t> free_slots_;
  std::vector<std::unique_ptr<TcpSocket>> closed_;
  RefusedSockets refused_;
  std::atomic<std::uint64_t> clients_closed_ = 0;
};

}  // namespace rubus::io
