#include "engine/jetstream/scrub.h"

#include <algorithm>

#include "engine/base/ensure.h"
#include "engine/jetstream/host/stream_table.h"

namespace rubus {

namespace {

constexpr Duration quiet_start = seconds(10);  // others have more to do then
constexpr Duration interval = seconds(1);
constexpr Duration beside_damage = milliseconds(100);  // what is next to it is often damaged, too
constexpr Duration round_min = seconds(86'400);
constexpr std::uint32_t piece_bytes = std::uint32_t{256} << 10U;
constexpr int empty_streams_max = 100;  // passed over at a time
constexpr int rereads_max = 60;         // then the stream waits for the next round

// A snapshot lists messages that its leader has deleted since, and therefore has not sent. The
// follower may have been current just before it, so only a repeated read can tell.
bool is_catching_up(const StreamLog& log, Instant now, bool has_reread) {
  return !log.is_leader() && log.has_leader() && !(has_reread && log.is_current_at(now - interval));
}

}  // namespace

void Scrub::begin() {
  ensure(next_at_ == Instant::never(), "a process begins once");
  next_at_ = round_began_ = context_.step.now + quiet_start;
}

void Scrub::go_on() {
  const Instant now = context_.step.now;
  next_at_ = now + interval;
  for (int left = empty_streams_max; left > 0; --left) {
    const auto found = streams_.all().lower_bound(at_.stream);
    if (found == streams_.all().end()) {
      next_at_ = std::max(next_at_, round_began_ + round_min);
      round_began_ = next_at_;
      at_ = {};
      return;
    }
    const auto& [number, home] = *found;
    if (number != at_.stream) {
      at_ = {number};
    }
    at_.last = std::min(at_.last, home->committed());
    at_.next = home->stream().messages().next(at_.next);
    // A follower may have dropped the messages that an incoming snapshot no longer has.
    if (at_.next <= at_.last && !home->log().is_receiving_snapshot()) {
      next_at_ = Instant::never();  // until it is there
      if (!home->is_busy()) {
        home->stream().messages().load(at_.next);  // the store checks the index page as it reads it
      }
      context_.read(home->log_id(), at_.next, at_.last, piece_bytes,
                    [this](const MessagesRead& read) { on_read(read); });
      return;
    }
    at_ = {number + 1};
  }
}

void Scrub::on_read(const MessagesRead& read) {
  next_at_ = context_.step.now + interval;
  StreamHost* const home = streams_.find(read.log);
  if (read.damaged == 0) {
    at_.next = read.messages.empty() ? at_.last + 1 : read.messages.back().sequence + 1;
    at_.rereads = 0;
  } else if (home != nullptr && !is_catching_up(home->log(), context_.step.now, at_.rereads > 0)) {
    next_at_ = context_.step.now + beside_damage;
    at_.next = read.damaged + 1;
    home->replica().damaged().note(read.damaged);
  } else if (++at_.rereads > rereads_max) {
    at_ = {at_.stream + 1};
  }
}

}  // namespace rubus
