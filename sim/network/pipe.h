// Pipe: one direction of a TCP connection.
//
// Bytes arrive in order, after a latency with jitter, cut into chunks as the link's split mode
// says. At most `socket_bytes` are on their way or waiting to be read; the sender then has to wait,
// which is how back-pressure and slow consumers come about. A stalled pipe holds everything back
// for a while; a vanished one (half-open) swallows bytes until it is full and never says so.
// A held pipe carries nothing until it is released (a partition). It keeps its bytes, and as in TCP
// the sender repeats the first lost one after a timeout that doubles each time. Nothing arrives
// before the first repetition after the release, so each pipe resumes at its own time.
// Latency and cuts come from streams named after the link, so they do not depend on other links.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>

#include "engine/base/random.h"
#include "engine/base/time.h"
#include "sim/scenario/scenario.h"

namespace rubus::sim {

class Pipe {
 public:
  Pipe(const LinkShape& shape, std::uint64_t seed, std::string_view name);

  std::size_t space() const;
  // Takes at most space() bytes; returns how many.
  std::size_t send(Instant now, std::string_view bytes);
  // Nothing is sent after the end. The end takes no space.
  void send_end(Instant now);

  // When the next chunk arrives; never() if none is on its way.
  Instant next_arrival() const;
  // Moves what is due to the arrived chunks; true if there was something.
  bool arrive(Instant now);

  bool has_arrived() const { return !arrived_.empty(); }
  std::size_t arrived_bytes() const { return arrived_bytes_; }
  // The end is the last thing read.
  bool is_at_end() const { return arrived_.empty() && end_arrived_; }
  // Takes the first chunk, at most `most` bytes of it.
  std::string take(std::size_t most);

  void stall_until(Instant until) { stalled_until_ = std::max(stalled_until_, until); }
  void vanish() { has_vanished_ = true; }
  void hold(Instant now);
  void release(Instant now);
  // Something was sent, with or without bytes. If the pipe is held, the backoff begins.
  void note_segment(Instant now);
  // When a released pipe carries bytes again.
  Instant resumes_at() const { return resumes_at_; }
  // Whether the sender has retransmitted twice in vain.
  bool is_stuck(Instant now) const;
  // The sender aborts the connection: what has not arrived never will.
  void discard_flight();
  // From now on everything takes that much longer.
  void set_extra_latency(Duration extra) { extra_latency_ = extra; }
  // 0: unlimited.
  void set_rate(std::int64_t bytes_per_second) { bytes_per_second_ = bytes_per_second; }
  bool is_armed = false;  // the world has an event for next_arrival()

 private:
  struct Chunk {
    Instant at;
    std::string bytes;
    bool is_end = false;
  };

  Instant arrival_of_next(Instant now, std::size_t bytes);
  std::size_t next_cut(std::size_t left);

  LinkShape shape_;
  RandomStream latency_;
  RandomStream cuts_;
  std::deque<Chunk> flight_;
  std::deque<std::string> arrived_;
  std::size_t flight_bytes_ = 0;
  std::size_t arrived_bytes_ = 0;
  Instant last_arrival_;
  Instant stalled_until_;
  bool end_arrived_ = false;
  bool has_vanished_ = false;
  bool is_held_ = false;
  Duration first_timeout_;              // of a retransmission
  Instant lost_at_ = Instant::never();  // the start of the last backoff
  Instant resumes_at_;
  Duration extra_latency_;
  std::int64_t bytes_per_second_ = 0;
  Instant busy_until_;  // with earlier bytes, at that rate
};

}  // namespace rubus::sim
