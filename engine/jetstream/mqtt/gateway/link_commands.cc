#include "engine/jetstream/mqtt/gateway/link_commands.h"

#include <algorithm>
#include <iterator>

namespace rubus::mqtt_state {

namespace {

// Lets a session read the end of its connection, which lies behind the messages.
constexpr Duration batch_delay_after_pause = milliseconds(100);

}  // namespace

PendingCommand& LinkCommands::push(std::deque<PendingCommand>& queue, Action action) {
  PendingCommand pending;
  if (const Publish* const request = publish_of(action)) {
    const StateMessage& message = request->message;
    if (message.retain) {
      // An earlier date would make a message expire early.
      note_retained(message.qos == 0 && !message.expiry.has_value() &&
                    &queue == &context_.commands);
    }
    pending.origin = message.origin;
    pending.bytes.reserve(message.subject.size() + message.reply.size() + message.headers.size() +
                          message.payload.size() + 64);
  }
  Encoder(pending.bytes).put(Command{number_, std::move(action)});
  bytes_ += pending.memory_bytes();
  context_.pending_memory.add(pending.memory_bytes());
  return queue.emplace_back(std::move(pending));
}

PendingCommand& LinkCommands::submit(Action action, std::optional<Verdict> verdict) {
  PendingCommand& pending = push(held_ != nullptr ? *held_ : context_.commands, std::move(action));
  pending.verdict = verdict;
  return pending;
}

void LinkCommands::discharge(std::uint64_t answered_bytes) {
  bytes_ -= answered_bytes;
  context_.pending_memory.set(context_.pending_memory.bytes() - answered_bytes);
}

// Commands pile up during an outage, which must not stop the clients that have few.
std::uint64_t LinkCommands::limit(bool is_local) const {
  constexpr std::uint64_t local_bytes_min = std::uint64_t{16} << 10U;
  if (!context_.is_full()) {
    return bytes_max;
  }
  return is_local && !context_.step.memory.is_loaded() ? local_bytes_min : 0;
}

void LinkCommands::refuse_if_later(PendingCommand& unsent) const {
  Command command;
  if (refusal_.has_value() && !unsent.verdict.has_value() && !unsent.is_answered &&
      decode(unsent.bytes, command)) {
    const Publish* const request = publish_of(command.action);
    unsent.verdict = request != nullptr && request->message.qos > 0 ? refusal_ : std::nullopt;
  }
}

void LinkCommands::make_unordered(PendingCommand& unsent) {
  Command command;
  ensure(decode(unsent.bytes, command), "a gateway can read its own commands");
  if (const auto* const ordered = std::get_if<OrderedPublish>(&command.action)) {
    rewrite(unsent, ordered->publish);
    unsent.publisher = 0;
  }
}

// `action` may point into the command, and must not be longer.
void LinkCommands::rewrite(PendingCommand& unsent, Action action) {
  const std::uint64_t before = unsent.memory_bytes();
  unsent.bytes = encode(Command{number_, std::move(action)});
  discharge(before - unsent.memory_bytes());
}

void LinkCommands::note_retained(bool may_backdate) {
  const Instant now = context_.step.now;
  const Instant since = context_.jetstream.unread_since();
  if (may_backdate && dated_at_ <= since && since < now && context_.has_peers &&
      context_.uplink.is_timed() && std::exchange(context_.paused_at, since) != since) {
    context_.batches_begin_at = now + batch_delay_after_pause;
  }
  if (!may_backdate || now >= context_.batches_begin_at) {
    dated_at_ = now;
  }
}

void LinkCommands::on_abandoned() {
  if (context_.step.now < context_.batches_begin_at && dated_at_ <= context_.paused_at) {
    abandoned_at_ = context_.paused_at;
  }
}

void LinkCommands::backdate(PendingCommand& unsent) {
  Command command;
  if (!abandoned_at_.has_value() || !decode(unsent.bytes, command)) {
    return;
  }
  const GatewayTime date = context_.clock(context_.step.now - *abandoned_at_);
  auto* const ordered = std::get_if<OrderedPublish>(&command.action);
  if (ordered != nullptr && ordered->publish.message.retain && ordered->time > date) {
    ordered->time = date;
    ordered->publish.token = abandoned_token;
    rewrite(unsent, *ordered);
  }
}

void LinkCommands::release_held() {
  std::move(held_->begin(), held_->end(), std::back_inserter(context_.commands));
  held_.reset();
}

void LinkCommands::drop_held() {
  for (const PendingCommand& pending : *held_) {
    discharge(pending.memory_bytes());
  }
  held_.reset();
}

}  // namespace rubus::mqtt_state
