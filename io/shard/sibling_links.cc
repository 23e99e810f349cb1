#include "io/shard/sibling_links.h"

#include <algorithm>
#include <utility>

#include "io/shard/sibling_pipe.h"
#include "io/shard/unsent_bytes.h"

namespace rubus::io {

namespace {

// As for a busy socket.
constexpr std::size_t sibling_read_bytes_max = std::size_t{256} << 10U;

}  // namespace

ConnectionId SiblingLinks::add(const SiblingPipes& pipes) {
  return links_.emplace_back(pipes, sockets_.reserve_id()).connection;
}

SiblingLinks::Link* SiblingLinks::find(ConnectionId connection) {
  const auto found = std::ranges::find(links_, connection, &Link::connection);
  return found == links_.end() ? nullptr : &*found;
}

bool SiblingLinks::has_pipe_work() const {
  return std::ranges::any_of(links_, [](const Link& link) {
    const bool has_input = link.pipes.in->readable() > 0 || link.pipes.in->is_closed();
    return (has_input && !link.is_paused) || (link.is_blocked && link.pipes.out->has_room());
  });
}

bool SiblingLinks::needs_step() const {
  return std::ranges::any_of(
      links_, [](const Link& link) { return link.unreported_bytes > 0 || link.has_more; });
}

// Even if sockets have filled the batch: a shard never drops a sibling as slow, so its output would
// grow without bound. There are few links, and checking an empty pipe takes two loads.
void SiblingLinks::serve() {
  for (std::size_t at = links_.size(); at-- > 0;) {
    Link& link = links_[at];
    const bool can_write = link.is_blocked && link.pipes.out->has_room();
    if ((!can_write || write(link)) && !link.is_paused) {
      read(link);
    }
  }
}

void SiblingLinks::report(std::vector<Input>& reports) {
  for (Link& link : links_) {
    if (link.unreported_bytes > 0) {
      reports.emplace_back(BytesSent{link.connection, std::exchange(link.unreported_bytes, 0)});
    }
  }
}

void SiblingLinks::flush_queued() {
  for (std::size_t at = links_.size(); at-- > 0;) {
    if (links_[at].has_more) {
      write(links_[at]);
    }
  }
}

void SiblingLinks::flush(ConnectionId connection) {
  if (Link* const link = find(connection)) {
    write(*link);
  }
}

void SiblingLinks::set_appetite(const ReadAppetite& appetite) {
  if (Link* const link = find(appetite.connection)) {
    link->is_paused = appetite.paused;
  }
}

void SiblingLinks::close(const CloseConnection& request) {
  Link* const link = find(request.connection);
  if (link == nullptr) {
    return;
  }
  link->is_closing = true;
  if (request.after_flush) {
    write(*link);
  } else {
    remove(*link);
  }
}

void SiblingLinks::read(Link& link) {
  SiblingPipe& pipe = *link.pipes.in;
  const bool is_ended = pipe.is_closed();  // first, so that all bytes before the end are seen
  const std::size_t readable = pipe.readable();
  if (readable == 0) {
    if (is_ended) {
      remove(link);
    }
    return;
  }
  const std::size_t wanted =
      std::min(std::clamp(readable, NextBatch::read_bytes_default, sibling_read_bytes_max),
               batch_.limit().peer_read_bytes());
  Block* const block = batch_.take_block(wanted);
  const std::size_t bytes = pipe.read(block->bytes(), wanted);
  batch_.count_bytes(bytes);
  batch_.add_received(link.connection, block, bytes);
}

bool SiblingLinks::write(Link& link) {
  const UnsentBytes unsent = UnsentBytes::of(shard_, link.connection, link.unreported_bytes);
  const std::size_t taken = link.pipes.out->write(unsent.pieces());
  link.unreported_bytes += taken;
  link.is_blocked = taken < unsent.bytes;
  link.has_more = !link.is_blocked && unsent.may_be_more;
  if (link.is_closing && !link.is_blocked && !link.has_more) {
    remove(link);
    return false;
  }
  return true;
}

void SiblingLinks::remove(Link& link) {
  const ConnectionId connection = link.connection;
  if (link.unreported_bytes > 0) {
    batch_.add(BytesSent{connection, link.unreported_bytes});
  }
  batch_.add(ConnectionClosed{connection, CloseCause::peer_closed});
  link.pipes.out->close();
  sockets_.release_id(connection);
  links_.erase(links_.begin() + (&link - links_.data()));
}

}  // namespace rubus::io
