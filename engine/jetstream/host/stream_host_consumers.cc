// Consumers of a stream: they come and go, and what they did is written into the log.
#include <algorithm>

#include "engine/base/ensure.h"
#include "engine/base/text_number.h"
#include "engine/consumer/consumer_config_json.h"
#include "engine/consumer/progress_steps.h"
#include "engine/jetstream/host/stream_host.h"

namespace rubus {

namespace {

std::uint64_t marked(std::uint64_t value, StepMark mark) {
  return (value << 2U) | static_cast<std::uint64_t>(mark);
}

// The difference of two sequences, small in both directions.
std::uint64_t folded(std::uint64_t sequence, std::uint64_t before) {
  const std::uint64_t ahead = sequence - before;
  return sequence >= before ? ahead << 1U : ((before - sequence) << 1U) | 1U;
}

// The process that handed it out was lost, and the news of that with it. The message comes once
// more; only then can it be done with, so nobody is told that it is.
bool is_to_come(const Stream& stream, const Consumer& consumer, std::uint64_t sequence) {
  const MessageTable& messages = stream.messages();
  return messages.has(sequence) && !consumer.is_done_with(sequence, messages.at(sequence).subject);
}

}  // namespace

ConsumerHost* StreamHost::find_consumer(std::string_view name) const {
  const auto found = consumers_.find(name);
  return found == consumers_.end() ? nullptr : found->second.get();
}

ConsumerHost* StreamHost::find_consumer(std::uint32_t number) const {
  const auto found = consumers_by_number_.find(number);
  return found == consumers_by_number_.end() ? nullptr : found->second;
}

ConsumerHost& StreamHost::add_consumer(std::string name, ConsumerConfig config) {
  ensure(find_consumer(name) == nullptr, "a consumer has a name of its own");
  const std::uint32_t number = ++consumers_made_;
  const WallTime created = context_.step.wall;
  if (is_logged(config)) {
    append(EntryKind::consumer_config, [&](PackWriter& writer) {
      writer.number(number);
      writer.text(name);
      writer.signed_number(created.nanoseconds);
      writer.text(stored_text(config));
    });
  }
  auto state = std::make_unique<Consumer>(number, name, std::move(config), created, stream_);
  auto host = std::make_unique<ConsumerHost>(context_, *this, std::move(state));
  return *consumers_.emplace(std::move(name), std::move(host)).first->second;
}

void StreamHost::configure_consumer(ConsumerHost& host, ConsumerConfig config) {
  const Consumer& state = host.state();
  if (is_logged(host)) {
    append(EntryKind::consumer_config, [&](PackWriter& writer) {
      writer.number(state.number());
      writer.text(state.name());
      writer.signed_number(state.created().nanoseconds);
      writer.text(stored_text(config));
    });
  }
  host.state().configure(std::move(config), stream_);
  host.on_configured();
  host.pump();
}

void StreamHost::remove_consumer(ConsumerHost& host) {
  host.end();
  if (is_logged(host)) {
    append(EntryKind::consumer_deleted,
           [&host](PackWriter& writer) { writer.number(host.state().number()); });
  } else {
    write_progress();
  }
  consumers_.erase(std::string(host.state().name()));
  settle_without_interest();
}

// Messages that were kept for a consumer that is no more.
void StreamHost::settle_without_interest() {
  if (stream_.config().retention != Retention::interest) {
    return;
  }
  const MessageTable& messages = stream_.messages();
  for (std::uint64_t at = messages.first(); at < messages.end(); at = messages.next(at + 1)) {
    settle(at);
  }
  settle_removed();
}

// Whether a message has served its purpose; then it leaves.
void StreamHost::settle(std::uint64_t sequence) {
  const MessageTable& messages = stream_.messages();
  if (stream_.config().retention == Retention::limits || !messages.has(sequence)) {
    return;
  }
  const bool is_done = stream_.config().retention == Retention::workqueue || !is_needed(sequence);
  if (is_done) {
    stream_.remove(sequence);
  }
}

bool StreamHost::is_needed(std::uint64_t sequence) const {
  const SubjectNumber subject = stream_.messages().at(sequence).subject;
  return !std::all_of(consumers_.begin(), consumers_.end(), [&](const auto& each) {
    return each.second->state().is_done_with(sequence, subject);
  });
}

// Releases before feature level 1 did not log the memory consumers of a standalone interest stream,
// nor the removals that their deletion caused. A logged message that no consumer wants reveals such
// a log. Messages kept for those consumers must then not push needed ones over the stream's limits.
void StreamHost::evict_unneeded_for(const MessageView& message) {
  if (unneeded_from_ == 0 && is_wanted(message.subject)) {
    return;
  }
  const MessageTable& messages = stream_.messages();
  const auto exceeds = [](std::uint64_t value, std::int64_t limit) {
    return limit > 0 && value > static_cast<std::uint64_t>(limit);
  };
  unneeded_from_ = messages.next(unneeded_from_);
  while (unneeded_from_ < messages.end() &&
         (exceeds(messages.messages() + 1, stream_.config().max_messages) ||
          exceeds(stream_.bytes() + stream_.size_of(message), stream_.config().max_bytes))) {
    if (!is_needed(unneeded_from_)) {
      stream_.remove(unneeded_from_);
    }
    unneeded_from_ = messages.next(unneeded_from_ + 1);
  }
  settle_removed();
}

// Their messages stay, so a client that creates its consumer again misses none.
bool StreamHost::forget_memory_consumers() {
  const std::size_t before = consumers_.size();
  for (auto at = consumers_.begin(); at != consumers_.end();) {
    at = at->second->state().config().in_memory ? consumers_.erase(at) : std::next(at);
  }
  return std::exchange(unneeded_from_, 0) != 0 || consumers_.size() != before;
}

// ---- what they do -------------------------------------------------------------------------------

void StreamHost::note_step(ConsumerHost& host, std::uint64_t sequence, Step step) {
  if (!is_logged(host)) {
    return;
  }
  touch();
  PackWriter writer(progress_);
  if (progress_of_ != host.state().number()) {
    progress_of_ = host.state().number();
    writer.number(marked(progress_of_, StepMark::consumer));
  }
  writer.number(marked(folded(sequence, progress_last_),
                       step == Step::delivered ? StepMark::delivered : StepMark::acknowledged));
  progress_last_ = sequence;
}

// Nobody waits for it alone: after a crash messages come once more, as promised.
void StreamHost::write_progress() {
  if (!progress_.empty() && log_.may_append()) {
    write_steps(false);
  }
}

void StreamHost::write_steps(bool is_urgent) {
  const std::string steps = std::exchange(progress_, {});
  progress_of_ = 0;
  progress_last_ = 0;
  log_.append(EntryKind::progress, is_urgent, [&](PackWriter& writer) {
    writer.signed_number(context_.step.wall.nanoseconds);
    writer.text(steps);
  });
}

void StreamHost::note_delivered(ConsumerHost& host, const NextMessage& next) {
  host.state().deliver(next, context_.step.now, context_.step.wall);
  note_step(host, next.sequence, Step::delivered);
  if (host.state().config().ack_policy == AckPolicy::none) {
    settle(next.sequence);
    settle_for(host);
  }
}

void StreamHost::acknowledge(ConsumerHost& host, std::uint64_t sequence) {
  settled_.clear();
  host.state().acknowledge(sequence, context_.step.wall, settled_);
  if (settled_.empty()) {
    return;
  }
  note_step(host, sequence, Step::acknowledged);
  for (const std::uint64_t each : settled_) {
    settle(each);
  }
  settle_for(host);
}

// Replicas and restarts know what consumers in memory did only by what left the stream.
void StreamHost::settle_for(ConsumerHost& host) {
  if (!is_logged(host)) {
    for (const Stream::Removed& removed : stream_.removed()) {
      const auto write = [&removed](PackWriter& writer) {
        writer.number(removed.sequence);
        writer.truth(false);
      };
      append(EntryKind::deleted, write, false);  // a confirmed ack flushes it in answer()
    }
  }
  settle_removed();
}

void StreamHost::on_ack(ConsumerHost& host, std::uint64_t sequence, const Ack& ack,
                        std::string_view reply) {
  const std::optional<PendingMessage> pending = host.state().find_pending(sequence);
  const bool is_end = ack.kind == AckKind::done || ack.kind == AckKind::terminated;
  if (is_end && !pending.has_value() && is_to_come(stream_, host.state(), sequence)) {
    return;
  }
  switch (ack.kind) {
    case AckKind::done:
      acknowledge(host, sequence);
      break;
    case AckKind::refused:
      if (host.state().refuse(sequence, ack.delay, context_.step.now)) {
        advisories().nak(host.state(), *pending);
      }
      break;
    case AckKind::in_progress:
      host.state().extend(sequence, context_.step.now);
      break;
    case AckKind::terminated:
      if (pending.has_value()) {
        advisories().terminated(host.state(), *pending, ack.detail);
      }
      acknowledge(host, sequence);
      break;
    case AckKind::next:
      acknowledge(host, sequence);
      host.ask(ack.detail, reply);
      return;
    case AckKind::unknown:
      break;
  }
  answer(reply, {});
  host.pump();
}

bool StreamHost::apply_delivery(Consumer& consumer, std::uint64_t sequence, WallTime wall) {
  const std::optional<PendingMessage> before = consumer.find_pending(sequence);
  if (!before.has_value() && is_standalone_interest()) {
    // In a log without its memory consumers (see evict_unneeded_for), replay may lack the message
    // or still hold earlier ones that were gone at the time.
    const MessageTable& messages = stream_.messages();
    if (!messages.has(sequence) || (consumer.wants(messages.at(sequence).subject) &&
                                    !is_to_come(stream_, consumer, sequence))) {
      return sequence < messages.end();
    }
    consumer.pass_over(stream_, sequence);
  }
  if (!consumer.may_have_delivered(sequence)) {
    return false;
  }
  consumer.deliver({sequence, before.has_value() ? before->deliveries + 1 : 1}, context_.step.now,
                   wall);
  if (consumer.config().ack_policy == AckPolicy::none) {
    settle(sequence);
    settle_removed();
  }
  return true;
}

bool StreamHost::apply_progress(PackReader& reader) {
  const WallTime wall{reader.signed_number()};
  PackReader steps(reader.text());
  ConsumerHost* host = nullptr;
  std::uint64_t sequence = 0;
  while (!steps.failed() && !steps.is_done()) {
    const std::uint64_t step = steps.number();
    const std::uint64_t value = step >> 2U;
    switch (static_cast<StepMark>(step & 3U)) {
      case StepMark::consumer:
        host = find_consumer(static_cast<std::uint32_t>(value));
        break;
      case StepMark::delivered:
        sequence = unfolded(value, sequence);
        if (host == nullptr || !apply_delivery(host->state(), sequence, wall)) {
          return false;
        }
        break;
      case StepMark::acknowledged:
        sequence = unfolded(value, sequence);
        if (host == nullptr) {
          return false;
        }
        settled_.clear();
        host->state().acknowledge(sequence, wall, settled_);
        for (const std::uint64_t each : settled_) {
          settle(each);
        }
        settle_removed();
        break;
      default:
        return false;
    }
  }
  return !steps.failed();
}

}  // namespace rubus
