// SiblingLinks: a shard's connections to the other shards of the process. Each is a pair of pipes,
// which the engine reads, writes, pauses and closes like a socket.
#pragma once

#include <cstdint>
#include <vector>

#include "io/shard/next_batch.h"
#include "io/shard/socket_table.h"
#include "storage/durable_shard.h"

namespace rubus::io {

class LoopBell;
class SiblingPipe;

// The bell and the pipes outlive the loop.
struct SiblingPipes {
  std::uint32_t shard = 0;
  LoopBell* bell = nullptr;  // of this loop
  SiblingPipe* in = nullptr;
  SiblingPipe* out = nullptr;
};

class SiblingLinks {
 public:
  SiblingLinks(const DurableShard& shard, NextBatch& batch, SocketTable& sockets)
      : shard_(shard), batch_(batch), sockets_(sockets) {}

  bool empty() const { return links_.empty(); }
  LoopBell& bell() const { return *links_.front().pipes.bell; }
  // True if a pipe has bytes to read, or space for blocked output.
  bool has_pipe_work() const;
  // True if written bytes await their report, or output its next write.
  bool needs_step() const;

  ConnectionId add(const SiblingPipes& pipes);
  // Reads each link once, and continues blocked writes.
  void serve();
  // Appends the BytesSent for the next step.
  void report(std::vector<Input>& reports);
  void flush_queued();
  // These ignore a connection that is no open link.
  void flush(ConnectionId connection);
  void set_appetite(const ReadAppetite& appetite);
  void close(const CloseConnection& request);

 private:
  struct Link {
    SiblingPipes pipes;
    ConnectionId connection;
    std::uint64_t unreported_bytes = 0;  // written
    bool is_paused = false;
    bool is_blocked = false;  // the pipe was full
    bool has_more = false;    // than one write takes
    bool is_closing = false;
  };

  Link* find(ConnectionId connection);
  // Each of these may remove the link, which moves the later ones. write() then returns false.
  void read(Link& link);
  bool write(Link& link);
  void remove(Link& link);

  const DurableShard& shard_;
  NextBatch& batch_;
  SocketTable& sockets_;
  std::vector<Link> links_;
};

}  // namespace rubus::io
