#include "engine/jetstream/mqtt/gateway/link_replies.h"

#include <algorithm>

#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/jetstream/mqtt/stream_intake.h"

namespace rubus::mqtt_state {

namespace {

constexpr Duration stalls_after = seconds(1);
constexpr std::uint64_t stalled_bytes_max = std::uint64_t{64} << 10U;

}  // namespace

void LinkReplies::add_after_store(Reply reply, const StateMessage& message,
                                  const Outcome& outcome) {
  if (message.qos == 0) {
    stalls_at_ = qos_0_bytes_ == 0 ? context_.step.now + stalls_after : stalls_at_;
    qos_0_bytes_ += reply.bytes;
    ++stream_writes_;
    context_.stream_writes.add(message, outcome, {number_, 0, reply.bytes}, false);
    return;
  }
  reply.awaits_stream = !has_stream_gap_;
  if (reply.awaits_stream) {
    ++stream_writes_;
    context_.stream_writes.add(message, outcome, {number_, first_ + replies_.size(), 0},
                               repeats_refused_messages());
  }
  add(std::move(reply));
}

bool LinkReplies::on_stored(StreamWrites::Ticket ticket, StateResult result,
                            std::string_view reason) {
  if (--stream_writes_ == 0 && is_abandoned_) {
    context_.stream_writes.forget(number_);
  }
  if (ticket.qos_0_bytes > 0) {
    qos_0_bytes_ -= ticket.qos_0_bytes;
    stalls_at_ = context_.step.now + stalls_after;
    return true;
  }
  Reply& reply = replies_[static_cast<std::size_t>(ticket.reply - first_)];
  reply.awaits_stream = false;
  reply.result = result;
  reply.reason = reason;
  if (result == StateResult::success) {
    return true;
  }
  const bool is_unknown = result == StateResult::unavailable;
  has_stream_gap_ = has_stream_gap_ || is_unknown || repeats_refused_messages();
  return !is_unknown;
}

std::string_view LinkReplies::stream_to_follow(const StateMessage& message) const {
  if (is_stalled() && (qos_0_bytes_ >= stalled_bytes_max || context_.is_full())) {
    return {};
  }
  // A reply subject asks for the stream's own answer.
  if (stream_writes_ == 0 || has_stream_gap_ || !message.reply.empty() ||
      !StreamIntake::supports(message.headers)) {
    return {};
  }
  return context_.stream_writes.find_busy_stream(context_.jetstream.metadata->certain(),
                                                 message.subject);
}

void LinkReplies::abandon_streams_at(Instant at) {
  abandon_at_ = is_abandoned_ ? abandon_at_ : std::min(abandon_at_, at);
}

bool LinkReplies::is_first_due() const {
  return !replies_.empty() && !replies_.front().awaits_stream &&
         context_.step.now >= replies_.front().due;
}

bool LinkReplies::must_release_first() const {
  const Reply& first = replies_.front();
  return client_ != nullptr && is_version_5_ && first.qos == 2 &&
         first.result != StateResult::success;
}

std::uint64_t LinkReplies::send_due() {
  if (context_.step.now >= abandon_at_) {
    abandon_at_ = Instant::never();
    is_abandoned_ = has_stream_gap_ = true;
    if (stream_writes_ > 0) {
      context_.stream_writes.abandon(number_);
    }
  }
  std::uint64_t bytes = 0;
  while (is_first_due() && !must_release_first()) {
    bytes += send_first();
  }
  return bytes;
}

Instant LinkReplies::wake_at() const {
  const bool is_timed = !replies_.empty() && !replies_.front().awaits_stream;
  return std::min({abandon_at_, is_timed ? replies_.front().due : Instant::never(),
                   qos_0_bytes_ > 0 && !is_stalled() ? stalls_at_ : Instant::never()});
}

std::optional<std::uint16_t> LinkReplies::take_id_to_release() {
  if (!is_first_due() || !must_release_first()) {
    return std::nullopt;
  }
  replies_.front().due = Instant::never();
  return replies_.front().packet_id;
}

std::uint64_t LinkReplies::send_first() {
  const Reply reply = std::move(replies_.front());
  replies_.pop_front();
  ++first_;
  if (client_ != nullptr) {
    client_->on_published(reply.packet_id, reply.qos, reply.result, reply.reason);
  }
  return reply.bytes;
}

}  // namespace rubus::mqtt_state
