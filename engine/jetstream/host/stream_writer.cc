#include "engine/jetstream/host/stream_writer.h"

#include <optional>
#include <string>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/mqtt_state/protocol.h"
#include "engine/text/go_text.h"
#include "engine/text/json_members.h"

namespace rubus {

namespace {

constexpr std::uint64_t sweep_checks_per_entry = 1024;

}  // namespace

void StreamWriter::correct_times() {
  const Stream& stream = state_.stream();
  const WallTime wall = context_.step.wall;
  if (stream.is_ahead_of(wall) && !state_.is_busy() &&
      feature_level(context_) >= feature::clock_corrections) {
    context_.step.log(LogLevel::warning,
                      "JetStream stream '" + account_.name() + " > " + stream.config().name +
                          "' has a timestamp " + go_duration_text(stream.last_time() - wall) +
                          " ahead of this server's clock; new messages get the current time. "
                          "Check time synchronization on all servers");
    submit(ClockSetBackEntry{wall});
  }
  if (!state_.is_busy() && stream.message_ids().has_id_after(wall + clock_step_min)) {
    shift_message_ids({});  // an earlier shift followed a clock that was wrong
  }
}

void StreamWriter::shift_message_ids(Duration jump) {
  if (feature_level(context_) >= feature::shifted_message_ids && context_.step.wall >= WallTime()) {
    submit(IdsShiftedEntry{jump, context_.step.wall}, Urgency::lazy);
  }
}

// The MQTT coordinator relies on removals that take effect at once.
void StreamWriter::defer_next_removal() {
  constexpr std::size_t trims_max = 64;
  const Stream& stream = state_.stream();
  if (feature_level(context_) >= feature::trims && !state_.is_busy() &&
      stream.trims().size() < trims_max && !stream.trims().defers_next() &&
      stream.config().name != mqtt_state::state_stream_name) {
    submit(RemovalDeferredEntry{});
  }
}

bool StreamWriter::defer_next_sweep() {
  if (state_.stream().messages().messages() > sweep_checks_per_entry) {
    defer_next_removal();
  }
  return state_.stream().trims().defers_next();
}

[[gnu::noinline]] void StreamWriter::defer_large_rollup(std::string_view subject,
                                                        std::string_view rollup) {
  const Stream& stream = state_.stream();
  if (rollup.empty() || !stream.config().allow_rollup || stream.config().allow_schedules ||
      stream.messages().messages() <= atomic_removal_max) {
    return;
  }
  if (equals_ignoring_case(rollup, "all") ||
      is_large_purge(stream.messages(), {0, 0, std::string(subject)})) {
    defer_next_removal();
  }
}

std::uint64_t StreamWriter::store(const MessageView& message, const PublishHeaders& headers,
                                  const Slice* source) {
  if (!headers.rollup.empty()) {
    defer_large_rollup(message.subject, headers.rollup);
  }
  return store_one(message, headers, source);
}

bool StreamWriter::discards(const MessageView& message, const PublishHeaders& headers) const {
  const StreamConfig& config = state_.stream().config();
  return config.retention == Retention::interest && !state_.consumers().wants(message.subject) &&
         !(config.allow_schedules && !headers.scheduler.empty());
}

std::uint64_t StreamWriter::store_one(const MessageView& message, const PublishHeaders& headers,
                                      const Slice* source) {
  const std::uint64_t sequence = state_.last_sequence() + 1;
  if (!headers.time_to_live.empty() && store_with_raised_ttl(message, headers)) [[unlikely]] {
    return sequence;
  }
  if (discards(message, headers)) {
    skip_unwanted(message.time, headers.message_id);
    state_.backlog().note_sequence(sequence);
    return sequence;
  }
  append_message(message, headers, source);
  return sequence;
}

// False if the message keeps its TTL, and is not stored yet.
[[gnu::noinline]] bool StreamWriter::store_with_raised_ttl(const MessageView& message,
                                                           const PublishHeaders& headers) {
  std::string body = state_.stream().headers_with_raised_ttl(message, headers);
  if (body.empty()) {
    return false;
  }
  MessageView raised = message;
  raised.header_size = static_cast<std::uint32_t>(body.size());
  raised.body = body.append(message.body.substr(message.header_size));
  store_one(raised, read_publish_headers(raised.headers()), nullptr);
  return true;
}

[[gnu::noinline]] void StreamWriter::skip_unwanted(WallTime time, std::string_view message_id) {
  const bool logs_id = (!message_id.empty() || !state_.stream().last_message_id().empty() ||
                        !state_.backlog().empty()) &&
                       feature_level(context_) >= feature::skipped_message_ids;
  submit(SkippedEntry{time, logs_id ? std::optional(message_id) : std::nullopt});
}

void StreamWriter::store_at(std::uint64_t sequence, const MessageView& message,
                            const PublishHeaders& headers, const Slice* source) {
  ensure(sequence > state_.last_sequence(), "a sequence is used once");
  skip_to(sequence);
  if (message.time < state_.stream().last_time()) {
    submit(ClockSetBackEntry{message.time});
  }
  if (state_.stream().config().is_restoring) {
    append_message(message, headers, source);
  } else {
    store(message, headers, source);
  }
}

void StreamWriter::skip_to(std::uint64_t next) {
  if (next > state_.last_sequence() + 1) {
    submit(SkipToEntry{next});
    state_.backlog().note_sequence(next - 1);
  }
}

[[gnu::always_inline]] inline void StreamWriter::append_message(const MessageView& message,
                                                                const PublishHeaders& headers,
                                                                const Slice* source) {
  const std::uint64_t sequence = state_.last_sequence() + 1;
  begin_entry();
  if (const StreamConfig& config = state_.stream().config();
      config.republish.has_value() && !config.is_restoring) {
    republisher_.add(context_, account_, state_.stream(), message, sequence);
  }
  Slice body = source == nullptr
                   ? Slice::copy_of(context_.step.pool, message.body)
                   : source->part(static_cast<std::size_t>(message.body.data() - source->data()),
                                  message.body.size());
  log_.append(sequence, std::move(body), true, [this, &message](std::string& text) {
    message_starts_.write(text, message.time, message.subject, message.header_size);
  });
  if (!state_.is_busy() && state_.stream().load_for(message, headers)) [[likely]] {
    apply(MessageEntry{sequence, message, headers});
  } else {
    defer_message(message, sequence);
  }
}

[[gnu::noinline]] void StreamWriter::defer_message(const MessageView& message,
                                                   std::uint64_t sequence) {
  std::string bytes;
  write_message_start(bytes, message.time, message.subject, message.header_size);
  defer(bytes.append(message.body), sequence);
  if (const StreamConfig& config = state_.stream().config();
      config.republish.has_value() && !config.is_restoring) {
    republisher_.note_deferred(message.subject, sequence);
  }
  state_.backlog().note_sequence(sequence);
}

std::uint64_t StreamWriter::store_batch(const std::deque<BatchMember>& members) {
  for (const BatchMember& member : members) {
    defer_large_rollup(member.subject, member.headers.rollup);
  }
  append(BatchEntry{members.size()});
  std::uint64_t last = 0;
  for (const BatchMember& member : members) {
    last = store_one(member.view, member.headers, nullptr);
  }
  std::uint64_t sequence = last - members.size();
  for (const BatchMember& member : members) {
    complete_rollup(++sequence, member.subject, member.headers.rollup);
  }
  return last;
}

void StreamWriter::complete_rollup(std::uint64_t sequence, std::string_view subject,
                                   std::string_view rollup) {
  // For a message in the backlog the purge may repeat what its own entry does.
  if (!rollup.empty() && (has_wildcard(subject) || !state_.stream().messages().has(sequence))) {
    const bool is_all = equals_ignoring_case(rollup, "all");
    submit(PurgedEntry{{sequence, 0, is_all ? std::string() : std::string(subject)}});
  }
}

bool StreamWriter::remove_message(std::uint64_t sequence, bool is_erased) {
  if (!state_.stream().messages().has(sequence)) {
    return false;
  }
  submit(DeletedEntry{sequence, is_erased});
  return true;
}

void StreamWriter::begin_sweep() {
  const Stream& stream = state_.stream();
  sweep_ = {stream.messages().first(), stream.messages().end()};
  continue_sweep();
}

void StreamWriter::continue_sweep() {
  constexpr std::uint64_t work_per_check = 8;
  const MessageTable& messages = state_.stream().messages();
  bool has_page = true;
  while (has_page && sweep_.next < sweep_.end && !state_.is_busy() &&
         state_.stream().config().retention != Retention::limits) {
    ExpiredEntry entry;
    std::uint64_t& at = sweep_.next;
    std::uint64_t checked = 0;
    for (at = messages.next(at); at < sweep_.end && checked < sweep_checks_per_entry;
         at = messages.next(at + 1), ++checked) {
      has_page = messages.load(at, Prefetch::later);
      if (!has_page) {
        break;
      }
      if (state_.is_unneeded(at)) {
        entry.sequences.push_back(at);
      }
    }
    if (!entry.sequences.empty()) {
      submit(entry);
    }
    messages.pages().charge(checked * work_per_check);
    if (at < sweep_.end && !messages.pages().may_work()) {
      return;
    }
  }
}

void StreamWriter::remove_unneeded() {
  if (state_.consumers().empty()) {
    submit(PurgedEntry{});
  } else {
    begin_sweep();
  }
}

void StreamWriter::remove_if_unneeded(std::uint64_t sequence) {
  const Stream& stream = state_.stream();
  if (stream.config().retention == Retention::interest && stream.messages().has(sequence) &&
      !state_.is_needed(sequence)) {
    submit(DeletedEntry{sequence, false});
  }
}

void StreamWriter::put_consumer(const ConsumerEntry& entry) {
  if (state_.is_logged(entry.config)) {
    append(entry);
  }
  apply(entry);
}

void StreamWriter::restore_consumer(const RestoredConsumerEntry& entry) {
  if (state_.is_logged(entry.consumer.config)) {
    append(entry);
  }
  apply(entry);
}

void StreamWriter::delete_consumer(const Consumer& consumer) {
  const bool is_logged = state_.is_logged(consumer.config());
  const bool needs_sweep =
      state_.holds_acknowledged(consumer) && !(is_logged && defer_next_sweep());
  const ConsumerDeletedEntry entry{consumer.number()};
  if (is_logged) {
    append(entry);
  }
  apply(entry);
  if (needs_sweep) {
    begin_sweep();
  }
}

void StreamWriter::record_delivery(Consumer& consumer, const NextMessage& message) {
  apply(DeliveryStep{consumer, message, context_.step.wall});
  log_step(consumer, StepMark::delivered, message.sequence);
}

void StreamWriter::record_ack(Consumer& consumer, std::uint64_t sequence) {
  const auto record = [&](std::uint64_t each) {
    apply(AckStep{consumer, each, context_.step.wall});
    if (!state_.finished().empty()) {
      log_step(consumer, StepMark::acknowledged, each);
    }
  };
  record(sequence);
  // A step clears only the dead letter that it names, and the meaning of a step never changes.
  const DeadLetters& dead = consumer.dead_letters();
  while (consumer.config().has_cumulative_acks() && !dead.empty() && dead.first() < sequence) {
    record(dead.first());
  }
}

void StreamWriter::record_event(Consumer& consumer, const ConsumerEvent& event) {
  const bool has_settings = consumer.config().settings != ConsumerSettings() ||
                            !consumer.deferred().empty() || consumer.leaving().was_used();
  apply(EventStep{consumer, event, context_.step.wall});
  // A stream can elect a leader whose metadata is behind. The consumer's state proves the level.
  const bool is_understood = feature_level(context_) >= feature::consumer_events || has_settings;
  if (state_.is_logged(consumer.config()) && is_understood) {
    scheduler_.request_end_round();
    progress_.add(consumer.number(), event);
  } else if (event.kind == ConsumerEvent::Kind::finished &&
             state_.stream().config().retention == Retention::workqueue) {
    log_removals();
  }
}

[[gnu::always_inline]] inline void StreamWriter::log_step(const Consumer& consumer, StepMark mark,
                                                          std::uint64_t sequence) {
  if (state_.is_logged(consumer.config())) {
    scheduler_.request_end_round();
    progress_.add(consumer.number(), mark, sequence);
  } else if (state_.stream().config().retention == Retention::workqueue) {
    log_removals();
  }
}

// The log does not know the consumer, so it records the messages that its step removed.
[[gnu::noinline]] void StreamWriter::log_removals() {
  for (const std::uint64_t removed : state_.finished()) {
    append(DeletedEntry{removed, false}, Urgency::lazy);
  }
}

}  // namespace rubus
