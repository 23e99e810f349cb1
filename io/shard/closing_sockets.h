// ClosingSockets: decides how long a closing connection may take to send its queued bytes.
//
// Normally that is 2 s. A stopping server closes healthy connections, so it waits for as long as
// they make progress. It also keeps the socket until the bytes have arrived, because any input
// after close() makes the kernel discard them. See ADR 168.
#pragma once

#include <cstdint>
#include <functional>
#include <map>

#include "engine/base/time.h"
#include "io/shard/tcp_socket.h"

namespace rubus::io {

class ClosingSockets {
 public:
  using Find = std::function<TcpSocket*(ConnectionId)>;

  void on_server_stopping() { is_stopping_ = true; }
  void add(const TcpSocket& socket, Instant now);
  // The kernel has the last byte. Returns true if the socket can be closed at once.
  bool on_flushed(TcpSocket& socket) const;
  // The next socket that has finished or is overdue, or null.
  TcpSocket* take_due(Instant now, const Find& find);
  bool empty() const { return entries_.empty(); }
  Instant next_due() const { return empty() ? Instant::never() : entries_.begin()->first; }

 private:
  struct Entry {
    ConnectionId connection;
    Instant since;
    Instant progress_at;
    std::uint64_t delivered = 0;
  };

  static bool keeps_waiting(Entry& entry, TcpSocket& socket, Instant now);

  std::multimap<Instant, Entry> entries_;  // by the time of the next check
  bool is_stopping_ = false;
};

}  // namespace rubus::io
