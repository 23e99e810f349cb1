// SilenceWatch: decides when a route or a leaf connection has gone silent and must be replaced
// (engine/decisions/0121-silent-connections.md).
//
// After a network outage TCP waits out its retransmission backoff, which can be as long as the
// outage. A new connection works at once. The watch sends a PING every two seconds. The peer is
// silent if nothing arrives for four seconds after one, plus the time that the bytes ahead of that
// PING need on a slow link. Every PING of the session goes through ping(), so that each PONG can be
// matched with one.
#pragma once

#include <cstdint>

#include "engine/base/time.h"
#include "engine/wire/intake.h"
#include "engine/wire/wire.h"

namespace rubus {

class SilenceWatch {
 public:
  SilenceWatch(const StepContext& step, Wire& wire, const Intake& intake)
      : step_(step), wire_(wire), intake_(intake) {}

  // Until then the watch sends nothing and never reports silence.
  // Without `judges` it only shows a peer that watches that this server is alive.
  void start(bool judges = true);
  // A peer that watches also pings while it reads a backlog, and expects the same. nats-server does
  // neither.
  void set_peer_watches(bool watches) { peer_watches_ = watches; }
  void ping();
  void on_heard();
  void on_ping() { pinged_at_ = step_.now; }
  void on_pong();
  void on_sent(std::uint64_t bytes) { sent_ += bytes; }

  // Another connection to the same peer went silent, so a backlog no longer explains silence here.
  void suspect();
  // True from suspect() until something arrives.
  bool is_suspect() const { return is_suspect_; }
  // The suspect peer answers on a new connection, so this one must deliver something soon. After a
  // short outage it gets the time that TCP needs, unless the peer `is_another_process`.
  void hurry(bool is_another_process);

  // Sends a PING if one is due. Returns false if the peer is silent. `deadline` is the timer's.
  bool on_timer(Instant deadline);
  // Gives a silent peer another second, in case its process is only paused. Returns false if it
  // has had 30 s, or is known to run.
  bool wait_for_paused_peer();
  Instant due_at() const;
  // The peer watches, so it would have sent a PING by now if it were alive.
  bool is_quiet() const;

 private:
  Instant silent_at() const;
  bool reads_backlog() const;

  const StepContext& step_;
  Wire& wire_;
  const Intake& intake_;
  Instant ping_at_ = Instant::never();
  Instant last_ping_at_;
  Instant heard_at_;
  Instant pinged_at_;      // by the peer
  Instant waiting_since_;  // the oldest unanswered PING, or the last input after it
  Instant hurried_until_ = Instant::never();
  Instant excused_until_;
  std::uint32_t unanswered_ = 0;
  bool is_suspect_ = false;
  bool judges_ = false;
  bool peer_watches_ = true;
  std::uint64_t carried_ = 0;  // bytes of the last interval, if its PING was answered promptly
  // Positions in the outbound byte stream. Invariant: confirmed_ <= awaited_ <= last_ping_.
  std::uint64_t sent_ = 0;
  std::uint64_t confirmed_ = 0;  // the peer has read this far
  std::uint64_t awaited_ = 0;    // the next PONG answers a PING at or before this position
  std::uint64_t last_ping_ = 0;
};

}  // namespace rubus
