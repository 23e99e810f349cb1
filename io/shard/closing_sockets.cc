#include "io/shard/closing_sockets.h"

#include <utility>

namespace rubus::io {

namespace {

constexpr Duration linger_time = seconds(2);
constexpr Duration stopping_linger_time_max = seconds(10);
constexpr Duration linger_check_interval = milliseconds(20);

// A server that fails to write drops its unread input, so it has to close first. A client may never
// close.
bool has_delivered_all(const TcpSocket& socket) {
  return socket.kind != ConnectionKind::route && socket.kind != ConnectionKind::leaf &&
         socket.undelivered_bytes() == 0;
}

}  // namespace

void ClosingSockets::add(const TcpSocket& socket, Instant now) {
  entries_.emplace(now + (is_stopping_ ? linger_check_interval : linger_time),
                   Entry{socket.connection(), now, now, 0});
}

bool ClosingSockets::on_flushed(TcpSocket& socket) const {
  if (!is_stopping_ || socket.state.is_refused || has_delivered_all(socket)) {
    return true;
  }
  socket.end_output();
  return false;
}

TcpSocket* ClosingSockets::take_due(Instant now, const Find& find) {
  while (!entries_.empty()) {
    TcpSocket* const socket = find(entries_.begin()->second.connection);
    if (socket != nullptr && now < next_due()) {
      break;
    }
    Entry entry = entries_.extract(entries_.begin()).mapped();
    if (socket == nullptr) {
      continue;
    }
    if (!is_stopping_ || !keeps_waiting(entry, *socket, now)) {
      return socket;
    }
    entries_.emplace(now + linger_check_interval, entry);
  }
  return nullptr;
}

bool ClosingSockets::keeps_waiting(Entry& entry, TcpSocket& socket, Instant now) {
  const bool is_input_open = socket.discard_input();
  if (socket.has_output_ended() && (!is_input_open || has_delivered_all(socket))) {
    return false;
  }
  const std::uint64_t delivered = socket.written_bytes() - socket.undelivered_bytes();
  if (std::exchange(entry.delivered, delivered) != delivered) {
    entry.progress_at = now;
  }
  return now < entry.progress_at + linger_time && now < entry.since + stopping_linger_time_max;
}

}  // namespace rubus::io
