// ReadyQueue: the sockets that the loop reads without asking the kernel, because they had more
// input than an earlier batch could take.
#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "io/shard/next_batch.h"
#include "io/shard/socket_table.h"

namespace rubus::io {

class ReadyQueue {
 public:
  bool empty() const { return waiting_.empty(); }

  void add(TcpSocket& socket) {
    if (!std::exchange(socket.state.queued_ready, true)) {
      waiting_.push_back(socket.connection());
    }
  }
  // Adds a socket that became readable while the loop could not read it, unless it is paused.
  void resume(TcpSocket& socket) {
    if (!socket.state.paused && std::exchange(socket.state.has_input, false)) {
      add(socket);
    }
  }

  // Calls `read` for the queued sockets until the batch is full. `read` may add its socket again.
  template <class Read>
  void serve(const SocketTable& sockets, const NextBatch& batch, const Read& read) {
    round_.swap(waiting_);
    // Routes carry replication and heartbeats, so they precede all clients.
    auto first_client = round_.begin();
    for (auto at = round_.begin(); at != round_.end(); ++at) {
      if (const TcpSocket* const socket = sockets.find(*at);
          socket != nullptr && socket->kind == ConnectionKind::route) {
        std::rotate(first_client++, at, at + 1);
      }
    }
    auto next = round_.begin();
    for (; next != round_.end() && !batch.is_full(); ++next) {
      if (TcpSocket* const socket = sockets.find(*next)) {
        socket->state.queued_ready = false;
        read(*socket);
      }
    }
    // The unread ones go first next time, or a few busy connections would fill every batch.
    waiting_.insert(waiting_.begin(), next, round_.end());
    round_.clear();
  }

 private:
  std::vector<ConnectionId> waiting_;
  std::vector<ConnectionId> round_;  // during serve()
};

}  // namespace rubus::io
