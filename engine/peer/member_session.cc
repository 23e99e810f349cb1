#include "engine/peer/member_session.h"

#include <algorithm>

#include "engine/peer/link_event.h"
#include "engine/peer/route_session.h"

namespace rubus {

namespace {

constexpr Duration life_interval = milliseconds(400);
constexpr Duration silence_max = milliseconds(1600);
constexpr Duration routeless_max = seconds(5);
// Progress inside a frame is reported once per interval. It takes about a TCP segment, so that the
// status frames of a server whose groups have stopped never count.
constexpr Duration progress_interval = milliseconds(100);
constexpr std::size_t progress_bytes_min = 256;
constexpr std::string_view sign_of_life("\x01\x00\x00\x00\x00", 5);

// Room for what a leader sends of one log before it waits (RaftSettings.in_flight_bytes_max), and
// for others beside it; the more waits, the later comes a sign of life.
constexpr std::size_t waiting_bytes_max = std::size_t{8} << 20U;

// Entries were measured where they came in: one that was legal there must not cost the link here,
// over and over. Beside one of any size stands what else goes into a frame.
std::uint32_t frame_bytes_max(const Options& options) {
  constexpr std::int64_t payload_max = std::int64_t{64} << 20U;
  constexpr std::int64_t more = std::int64_t{1} << 20U;
  constexpr std::int64_t most = std::int64_t{1} << 30U;
  return static_cast<std::uint32_t>(
      std::min(std::max(options.limits.max_payload, payload_max) + more, most));
}

}  // namespace

MemberSession::MemberSession(SessionContext& context, RouteSession& carrier, MemberNode node)
    : context_(context),
      carrier_(carrier),
      node_(std::move(node)),
      splitter_(context.step.pool, frame_bytes_max(*context.step.options)),
      heard_at_(context.step.now),
      routed_at_(context.step.now) {}

void MemberSession::begin() {
  carrier_.link().wire.arm_ping(life_interval);
  context_.members.join(*this);
}

void MemberSession::on_bytes(Slice bytes) {
  // A healthy peer sends something in every second interval at the latest.
  if (const Duration silence = context_.step.now - heard_at_; silence > life_interval * 5 / 2) {
    record_link_event(context_.step, EventKind::peer_silent, carrier_.link()).duration_us =
        silence.nanoseconds / 1000;
  }
  const bool may_report = context_.step.now.nanoseconds / progress_interval.nanoseconds !=
                          heard_at_.nanoseconds / progress_interval.nanoseconds;
  heard_at_ = context_.step.now;
  Slice frame;
  std::size_t unfinished_bytes = bytes.size();
  while (splitter_.next(bytes, frame)) {
    unfinished_bytes = bytes.size();
    if (frame.size() > sign_of_life.size() - 4 && !context_.members.on_frame(node_.id, frame)) {
      carrier_.close("invalid frame", true);  // a refused server learns why from our greeting
    }
    if (carrier_.is_closing()) {
      return;
    }
  }
  if (splitter_.is_broken()) {
    close("frame exceeds the size limit");
  } else if (may_report && unfinished_bytes >= progress_bytes_min &&
             !context_.members.on_frame(node_.id, {})) {
    close("invalid frame");
  }
}

void MemberSession::on_timer(const Timer& timer, bool has_route) {
  const Instant now = context_.step.now;
  if (now - timer.deadline > life_interval) {
    heard_at_ = now;  // who did not run himself has not read yet what came meanwhile
  }
  routed_at_ = has_route ? now : routed_at_;
  if (is_silent()) {
    close("Stale Connection");
    return;
  }
  if (now - routed_at_ > routeless_max) {
    close("the route to that server was closed");
    return;
  }
  Wire& wire = carrier_.link().wire;
  if (!std::exchange(has_spoken_, false) && wire.outbound().empty()) {
    wire.send(sign_of_life);
  }
  wire.arm_ping(life_interval);
}

bool MemberSession::is_silent() const { return context_.step.now - heard_at_ > silence_max; }

void MemberSession::close(std::string_view why) { carrier_.close(why, false); }

ByteQueue* MemberSession::room() {
  Wire& wire = carrier_.link().wire;
  return wire.outbound().size() > waiting_bytes_max ? nullptr : &wire.open_queue();
}

void MemberSession::wrote() {
  has_spoken_ = true;
  carrier_.link().wire.touch();
}

}  // namespace rubus
