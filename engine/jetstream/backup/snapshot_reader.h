// SnapshotReader: turns a stream, as it is at construction, into an archive. Messages that are
// removed later stay pinned in the store until it has read them.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string>

#include "engine/archive/archive_writer.h"
#include "engine/jetstream/host/stream_host.h"

namespace rubus {

class SnapshotReader {
 public:
  SnapshotReader(JetStreamContext& context, StreamHost& host, bool includes_consumers);

  // Requests the next messages from the store, if there is capacity. True if it did.
  bool read_ahead(StreamHost& host);
  // Adds one batch of consumers or messages to the archive. False if none is ready.
  bool write_next(StreamHost& host);
  // Must be called at the end, once a step until it returns false, unless the replica is gone.
  bool unpin_some(StreamHost& host) const;

  archive::ArchiveWriter& writer() { return writer_; }
  bool is_complete() const { return is_complete_; }
  const std::string& error() const { return error_; }
  std::uint64_t memory_bytes(const StreamHost& host) const;

 private:
  // Shared with the callback of a read, which can outlive this object.
  struct Reads {
    std::deque<MessagesRead> done;
    bool is_pending = false;
    std::uint64_t next = 0;  // the sequence after the last one that was read
  };

  void write_consumer();
  void write_messages(StreamHost& host, const MessagesRead& read);
  void on_corrupt(StreamHost& host, std::uint64_t sequence);
  void finish(const StreamHost& host);

  JetStreamContext& context_;
  std::deque<archive::SavedConsumer> consumers_;
  std::uint64_t consumer_bytes_ = 0;
  const archive::StreamState state_;
  archive::ArchiveWriter writer_;
  const std::shared_ptr<Reads> reads_ = std::make_shared<Reads>();
  Instant retry_at_;
  std::uint64_t written_ = 0;  // messages
  bool is_complete_ = false;
  std::string error_;
};

}  // namespace rubus
