// StreamReader: reads the messages of a subject filter in order, a bounded batch at a time.
//
// It creates no consumer, so it reads work queues too and changes nothing. It uses batched direct
// gets where it may, and otherwise single gets for many ranges of sequences at once.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "io/client/stream_api.h"

namespace rubus::io {

struct StreamRecord {
  std::uint64_t sequence = 0;
  std::string time;  // RFC 3339
  ClientMessage message;
};

struct StreamSelection {
  std::string stream;
  std::string filter = ">";
  std::uint64_t first = 1;
  std::uint64_t last = 0;
  bool uses_direct_get = false;
};

class StreamReader {
 public:
  StreamReader(ServerConnection& server, Duration timeout, StreamSelection selection);

  bool is_done() const { return next_ > selection_.last || !problem_.empty(); }
  // May be empty before the end. It repeats a request that a leader change has interrupted.
  std::vector<StreamRecord> read();
  // Everything below this sequence has been returned.
  std::uint64_t position() const { return next_; }
  const std::string& problem() const { return problem_; }  // empty: none

 private:
  // A range of sequences that is read one message after another. Done when `next` passes `last`.
  struct Lane {
    std::uint64_t next = 0;
    std::uint64_t last = 0;
    std::vector<StreamRecord> records;
  };

  // These return why they failed, or an empty string.
  std::string read_batch(std::vector<StreamRecord>& records);
  std::string read_lanes(std::vector<StreamRecord>& records);
  std::string advance(std::vector<Lane>& lanes);

  ServerConnection& server_;
  const Duration timeout_;
  StreamSelection selection_;
  std::uint64_t next_;
  std::uint64_t lane_length_ = 1;
  int failures_ = 0;  // in a row
  std::string problem_;
};

}  // namespace rubus::io
