#include "engine/wire/silence_watch.h"

#include <algorithm>

#include "engine/base/ensure.h"

namespace rubus {

namespace {

constexpr Duration watch_ping_interval = seconds(2);
constexpr Duration watch_silence_max = seconds(4);
// Longer than the pauses of a throttled process.
constexpr Duration watch_pause_max = milliseconds(400);
// Long enough for TCP to retransmit a PING twice.
constexpr Duration paused_peer_check_interval = seconds(1);
// TCP retransmits for the fourth time after about 3 s, and for the fifth only after 6 s.
constexpr Duration short_backoff_max = milliseconds(3500);
constexpr Duration paused_peer_max = seconds(30);
constexpr Duration slow_link_byte_time = microseconds(80);  // 100 kbit/s

}  // namespace

void SilenceWatch::start(bool judges) {
  judges_ = judges;
  ping_at_ = step_.now + watch_ping_interval;
}

void SilenceWatch::ping() {
  last_ping_ = sent_ + wire_.outbound().size();
  last_ping_at_ = step_.now;
  if (unanswered_++ == 0) {
    awaited_ = last_ping_;
    waiting_since_ = step_.now;
  }
  if (ping_at_ != Instant::never()) {
    ping_at_ = step_.now + watch_ping_interval;
  }
  wire_.send("PING\r\n");
}

void SilenceWatch::on_heard() {
  heard_at_ = waiting_since_ = step_.now;
  hurried_until_ = Instant::never();
  is_suspect_ = false;
}

void SilenceWatch::on_pong() {
  if (unanswered_ == 1) {
    const bool is_prompt = judges_ && peer_watches_ && step_.now < last_ping_at_ + watch_pause_max;
    carried_ = is_prompt ? last_ping_ - confirmed_ : 0;
    confirmed_ = last_ping_;
  }
  unanswered_ -= std::min(unanswered_, 1U);
  awaited_ = last_ping_;
}

void SilenceWatch::suspect() { is_suspect_ = ping_at_ != Instant::never(); }

void SilenceWatch::hurry(bool is_another_process) {
  ensure(is_suspect_, "only a suspect connection is hurried");
  const Instant resent_at = is_another_process ? step_.now : waiting_since_ + short_backoff_max;
  hurried_until_ = std::min(hurried_until_, std::max(step_.now + watch_pause_max, resent_at));
}

Instant SilenceWatch::silent_at() const {
  if (!judges_ || unanswered_ == 0) {
    return Instant::never();
  }
  // The limit is twice the interval, so it covers half as much again as the link has just carried.
  const std::uint64_t ahead = is_suspect_ ? 0 : awaited_ - confirmed_;
  const auto backlog = static_cast<std::int64_t>(ahead - std::min(ahead, carried_ + carried_ / 2));
  const Instant limit = waiting_since_ + watch_silence_max + slow_link_byte_time * backlog;
  return std::min(hurried_until_, std::max(limit, excused_until_));
}

bool SilenceWatch::wait_for_paused_peer() {
  if (step_.now >= std::min(hurried_until_, waiting_since_ + paused_peer_max)) {
    return false;
  }
  excused_until_ = step_.now + paused_peer_check_interval;
  ping();
  return true;
}

bool SilenceWatch::is_quiet() const {
  return peer_watches_ && step_.now > heard_at_ + watch_silence_max;
}

// Bytes arrive, but the peer's next PING is still behind them.
bool SilenceWatch::reads_backlog() const {
  return !judges_ && peer_watches_ && step_.now < heard_at_ + watch_ping_interval &&
         step_.now > pinged_at_ + watch_ping_interval + watch_pause_max;
}

bool SilenceWatch::on_timer(Instant deadline) {
  // The answer may wait in the socket while this server does not run or does not read.
  const bool is_paused = intake_.is_paused();
  if (is_paused || step_.now - deadline > watch_pause_max) {
    on_heard();
  }
  if (step_.now >= silent_at()) {
    return false;
  }
  if (step_.now >= ping_at_) {
    ping_at_ = step_.now + watch_ping_interval;
    // A server that does not read, or reads a long backlog, answers no PING. It shows by its own
    // that it is alive.
    const bool is_reading = waiting_since_ > last_ping_at_;
    if ((judges_ && (unanswered_ == 0 || is_reading)) || is_paused || reads_backlog()) {
      ping();
    }
  }
  return true;
}

Instant SilenceWatch::due_at() const { return std::min(ping_at_, silent_at()); }

}  // namespace rubus
