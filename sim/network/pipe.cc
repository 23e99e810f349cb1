#include "sim/network/pipe.h"

#include <algorithm>

#include "engine/base/ensure.h"

namespace rubus::sim {

namespace {

constexpr std::size_t random_cut_max = 48;        // small enough to fall into every kind of line
constexpr std::size_t segment_bytes = 16384;      // a whole write still arrives in such pieces
constexpr std::size_t packet_bytes = 1460;        // or in these, on a link with a limited rate
constexpr std::size_t byte_mode_bytes_max = 512;  // beyond, byte by byte would only cost time
// Linux's limits for the retransmission timeout.
constexpr Duration timeout_min = milliseconds(200);
constexpr Duration timeout_max = seconds(120);

}  // namespace

Pipe::Pipe(const LinkShape& shape, std::uint64_t seed, std::string_view name)
    : shape_(shape),
      latency_(seed, std::string("latency ").append(name)),
      cuts_(seed, std::string("cuts ").append(name)),
      first_timeout_(timeout_min + microseconds(2 * shape.latency_us) +
                     microseconds(static_cast<std::int64_t>(
                         RandomStream(seed, std::string("timeout ").append(name)).below(40'000)))) {
}

void Pipe::hold(Instant now) {
  is_held_ = true;
  if (resumes_at_ <= now) {  // otherwise the last backoff goes on
    lost_at_ = flight_.empty() ? Instant::never() : now;
  }
}

void Pipe::note_segment(Instant now) {
  if (is_held_) {
    lost_at_ = std::min(lost_at_, now);
  }
}

void Pipe::release(Instant now) {
  is_held_ = false;
  if (lost_at_ == Instant::never()) {
    return;
  }
  resumes_at_ = lost_at_ + first_timeout_;
  for (Duration timeout = first_timeout_; resumes_at_ < now; resumes_at_ = resumes_at_ + timeout) {
    timeout = std::min(timeout * 2, timeout_max);
  }
  stall_until(resumes_at_);
}

bool Pipe::is_stuck(Instant now) const {
  return (is_held_ || resumes_at_ > now) && lost_at_ != Instant::never() &&
         now - lost_at_ >= first_timeout_ * 3;
}

void Pipe::discard_flight() {
  flight_.clear();
  flight_bytes_ = 0;
}

std::size_t Pipe::space() const {
  const std::size_t used = flight_bytes_ + arrived_bytes_;
  const std::size_t most = static_cast<std::size_t>(shape_.socket_bytes);
  return used >= most ? 0 : most - used;
}

Instant Pipe::arrival_of_next(Instant now, std::size_t bytes) {
  note_segment(now);
  if (bytes_per_second_ > 0) {
    now = busy_until_ =
        std::max(now, busy_until_) + seconds(static_cast<std::int64_t>(bytes)) / bytes_per_second_;
  }
  Instant at = now + microseconds(shape_.latency_us) + extra_latency_;
  if (shape_.jitter_us > 0) {
    const std::uint64_t jitter_us =
        latency_.below(static_cast<std::uint64_t>(shape_.jitter_us) + 1);
    at = at + microseconds(static_cast<std::int64_t>(jitter_us));
  }
  last_arrival_ = std::max(last_arrival_, at);
  return last_arrival_;
}

std::size_t Pipe::next_cut(std::size_t left) {
  switch (shape_.split) {
    case SplitMode::whole:
      return std::min(left, bytes_per_second_ > 0 ? packet_bytes : segment_bytes);
    case SplitMode::random:
      return std::min<std::size_t>(left, 1 + cuts_.below(random_cut_max));
    case SplitMode::byte:
      return left > byte_mode_bytes_max ? left - byte_mode_bytes_max : 1;
  }
  return left;
}

std::size_t Pipe::send(Instant now, std::string_view bytes) {
  const std::size_t accepted = std::min(bytes.size(), space());
  std::string_view left = bytes.substr(0, accepted);
  while (!left.empty()) {
    const std::size_t size = next_cut(left.size());
    flight_.push_back({arrival_of_next(now, size), std::string(left.substr(0, size)), false});
    left.remove_prefix(size);
  }
  flight_bytes_ += accepted;
  return accepted;
}

void Pipe::send_end(Instant now) { flight_.push_back({arrival_of_next(now, 0), {}, true}); }

Instant Pipe::next_arrival() const {
  if (flight_.empty() || has_vanished_ || is_held_) {
    return Instant::never();
  }
  return std::max(flight_.front().at, stalled_until_);
}

bool Pipe::arrive(Instant now) {
  bool is_news = false;
  while (!flight_.empty() && next_arrival() <= now) {
    Chunk& chunk = flight_.front();
    if (chunk.is_end) {
      end_arrived_ = true;
    } else {
      flight_bytes_ -= chunk.bytes.size();
      arrived_bytes_ += chunk.bytes.size();
      arrived_.push_back(std::move(chunk.bytes));
    }
    flight_.pop_front();
    is_news = true;
  }
  return is_news;
}

std::string Pipe::take(std::size_t most) {
  ensure(!arrived_.empty() && most > 0, "only what has arrived is read");
  std::string& first = arrived_.front();
  std::string taken;
  if (first.size() <= most) {
    taken = std::move(first);
    arrived_.pop_front();
  } else {
    taken = first.substr(0, most);
    first.erase(0, most);
  }
  arrived_bytes_ -= taken.size();
  return taken;
}

}  // namespace rubus::sim
