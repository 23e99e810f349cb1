#include "engine/jetstream/mqtt/gateway/link_replies.h"

#include <algorithm>

#include "engine/base/checksum.h"
#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/jetstream/mqtt/stream_intake.h"

namespace rubus::mqtt_state {

namespace {

constexpr Duration stalls_after = seconds(1);

}  // namespace

LinkReplies::LinkReplies(GatewayContext& context, ConnectionNumber number,
                         mqtt::SessionClient* const& client, const mqtt::SessionRequest& request)
    : context_(context),
      number_(number),
      client_(client),
      client_hash_(hash_of(request.client_id)),
      is_version_5_(request.is_version_5) {}

void LinkReplies::write(const StateMessage& message, const Outcome& outcome,
                        StreamWrites::Ticket ticket) {
  if (stream_writes_++ == 0) {
    ++context_.stream_writers[client_hash_];
  }
  context_.stream_writes.add(message, outcome, ticket,
                             message.qos > 0 && repeats_refused_messages());
}

void LinkReplies::add_after_store(Reply reply, const StateMessage& message,
                                  const Outcome& outcome) {
  if (message.qos == 0) {
    stalls_at_ = qos_0_bytes_ == 0 ? context_.step.now + stalls_after : stalls_at_;
    qos_0_bytes_ += reply.bytes;
    write(message, outcome, {number_, 0, reply.bytes});
    return;
  }
  reply.awaits_stream = !has_stream_gap_;
  if (reply.awaits_stream) {
    write(message, outcome, {number_, first_ + replies_.size(), 0});
  }
  add(std::move(reply));
}

bool LinkReplies::on_stored(StreamWrites::Ticket ticket, StateResult result,
                            std::string_view reason) {
  if (--stream_writes_ == 0) {
    context_.stream_writes.forget(number_);
    if (--context_.stream_writers[client_hash_] == 0) {
      context_.stream_writers.erase(client_hash_);
    }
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
  if (is_stalled() && context_.pending_memory.bytes() > context_.pending_bytes_max() / 2) {
    return {};
  }
  // A reply subject asks for the stream's own answer.
  if (!may_overtake_streams() || has_stream_gap_ || !message.reply.empty() ||
      !StreamIntake::supports(message.headers)) {
    return {};
  }
  return context_.stream_writes.find_busy_stream(context_.jetstream.metadata->certain(),
                                                 message.subject);
}

void LinkReplies::abandon_streams_at(Instant at) {
  abandon_at_ = is_abandoned_ ? abandon_at_ : std::min(abandon_at_, at);
}

bool LinkReplies::is_due(const Reply& reply) const {
  return !reply.awaits_stream && context_.step.now >= reply.due;
}

bool LinkReplies::must_release(const Reply& reply) const {
  return client_ != nullptr && is_version_5_ && reply.qos == 2 &&
         reply.result != StateResult::success;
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
  while (!replies_.empty() && is_due(replies_.front()) && !must_release(replies_.front())) {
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
  next_to_release_ = std::max(next_to_release_, first_);
  while (next_to_release_ < first_ + replies_.size()) {
    Reply& reply = replies_[static_cast<std::size_t>(next_to_release_ - first_)];
    if (!is_due(reply)) {
      break;
    }
    ++next_to_release_;
    if (must_release(reply)) {
      reply.due = Instant::never();
      return reply.packet_id;
    }
  }
  return std::nullopt;
}

std::uint64_t LinkReplies::on_released() {
  ensure(!replies_.empty() && replies_.front().due == Instant::never(),
         "releases end in the order of their replies");
  return send_first();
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
