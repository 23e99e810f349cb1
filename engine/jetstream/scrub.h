// Scrub: reads what streams keep, a little at a time, so that damage is found while others still
// have a copy.
//
// Every stream in turn, one piece a second (ten where something is damaged): the disk, and what
// lies behind it, hardly notice. A whole round takes a day at least, and longer where more than 21
// GiB are kept. What cannot be read is told to its stream (DamagedMessages). Messages that are
// still in memory are not read from the disk; the next round comes to them. Source: reliability.md,
// scrub and repair.
#pragma once

#include <cstdint>

#include "engine/jetstream/context/jetstream_context.h"

namespace rubus {

class StreamTable;

class Scrub {
 public:
  Scrub(JetStreamContext& context, StreamTable& streams) : context_(context), streams_(streams) {}

  // Everything was read at the start.
  void begin();
  Instant wake_at() const { return next_at_; }
  void go_on();

 private:
  struct Position {
    std::uint32_t stream = 0;  // its number; 0: a new round begins
    std::uint64_t next = 1;
    std::uint64_t last = UINT64_MAX;  // later messages wait for the next round
    int rereads = 0;                  // while the follower catches up
  };

  void on_read(const MessagesRead& read);

  JetStreamContext& context_;
  StreamTable& streams_;
  Instant next_at_ = Instant::never();
  Instant round_began_;
  Position at_;
};

}  // namespace rubus
