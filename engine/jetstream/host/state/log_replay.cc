#include "engine/jetstream/host/state/log_replay.h"

#include <algorithm>
#include <utility>

#include "engine/base/ensure.h"
#include "engine/consumer/progress_steps.h"
#include "engine/jetstream/catalogue/feature_gate.h"

namespace rubus {

namespace {

constexpr std::uint64_t work_per_configuration = 2000;

FeatureLevel level_of(const ConsumerEvent& event) {
  if (event.kind >= ConsumerEvent::Kind::set_aside) {
    return std::max({feature::safe_dead_letters, feature::consumer_handover,
                     feature::kept_first_values, feature::unreadable_skips, feature::reselections,
                     feature::endless_pulls});
  }
  return event.needs_consumer_settings() ? feature::consumer_settings : feature::consumer_events;
}

// A follower can get hundreds at once that remove a slice of messages, hold a configuration or have
// headers.
bool is_costly(const StoredEntry& entry) {
  const EntryKind kind{PackReader(entry.bytes.view()).byte()};
  if (kind == EntryKind::message) {
    const std::optional<MessageView> message = read_message(entry.bytes.view());
    return message.has_value() && message->header_size > 0;
  }
  return kind == EntryKind::expired || kind == EntryKind::trimmed ||
         kind == EntryKind::consumer_config || kind == EntryKind::stream_config;
}

}  // namespace

bool LogReplay::replay(const StoredEntry& entry) {
  PackReader reader(entry.bytes.view());
  const EntryKind kind{reader.byte()};
  if (kind == EntryKind::batch_dropped) {
    drop_batch();
    return reader.is_done();
  }
  if (kind == EntryKind::loss_declared) {
    drop_batch();
  }
  if (!is_in_batch() && kind == EntryKind::batch) {
    batch_left_ = reader.number();
    return reader.is_done();
  }
  if (!is_in_batch()) {
    return submit(entry);
  }
  batch_.push_back(entry);
  if (--batch_left_ > 0) {
    return true;
  }
  const std::vector<StoredEntry> entries = std::exchange(batch_, {});
  return std::all_of(entries.begin(), entries.end(),
                     [this](const StoredEntry& each) { return submit(each); });
}

bool LogReplay::submit(const StoredEntry& entry) {
  if (!state_.is_busy() &&
      (!context_.step.work.is_spent() || !(is_costly(entry) || state_.consumers().has_many()) ||
       state_.stream().messages().pages().may_work())) {
    if (const bool is_applied = dispatch(entry); !std::exchange(must_wait_, false)) {
      return is_applied;
    }
  }
  state_.backlog().push(entry);
  return true;
}

bool LogReplay::continue_backlog() {
  constexpr std::uint64_t work_per_entry = 24;
  constexpr std::uint64_t slice_work_min = 16 * work_per_entry;
  const PageSet& pages = state_.stream().messages().pages();
  const std::uint64_t used = context_.step.work.used();
  for (EntryBacklog& backlog = state_.backlog(); !backlog.empty() && !state_.is_executing();
       backlog.pop()) {
    if (context_.step.work.used() - used >= slice_work_min && !pages.may_work()) {
      break;
    }
    pages.charge(work_per_entry);
    if (!dispatch(backlog.front())) {
      return std::exchange(must_wait_, false);
    }
  }
  return true;
}

void LogReplay::drop_batch() {
  for (const StoredEntry& entry : std::exchange(batch_, {})) {
    if (entry.sequence != 0) {
      ensure(submit({0, 0, entry.sequence, {}}), "a sequence can always be skipped");
    }
  }
  batch_left_ = 0;
}

bool LogReplay::end_unlogged_consumers() { return std::exchange(unneeded_from_, 0) != 0; }

template <class Entry>
bool LogReplay::decode_and_apply(PackReader& reader) {
  Entry entry;
  return entry.read(reader) && reader.is_done() && state_.apply(entry);
}

bool LogReplay::dispatch(const StoredEntry& entry) {
  if (entry.index == 0 && entry.bytes.empty()) {  // from drop_batch()
    return state_.apply(DiscardedMessage{entry.sequence});
  }
  PackReader reader(entry.bytes.view());
  switch (EntryKind{reader.byte()}) {
    case EntryKind::message:
      return replay_message(entry);
    case EntryKind::progress:
      return replay_progress(reader);
    case EntryKind::skipped:
      return decode_and_apply<SkippedEntry>(reader);
    case EntryKind::sequences_skipped:
      return decode_and_apply<SkipToEntry>(reader);
    case EntryKind::loss_declared: {
      LossDeclaredEntry loss;
      return loss.read(reader) && reader.is_done() && loss.number <= chosen_sequence_max &&
             state_.apply(SkipToEntry{state_.stream().last_sequence() + 1 + loss.number});
    }
    case EntryKind::source_position:
      return decode_and_apply<SourcePosition>(reader);
    case EntryKind::stream_config:
      state_.stream().messages().pages().charge(work_per_configuration);
      return decode_and_apply<StreamUpdateEntry>(reader);
    case EntryKind::purged:
      return decode_and_apply<PurgedEntry>(reader);
    case EntryKind::removal_deferred:
      return supported_feature_level(context_) >= feature::trims &&
             decode_and_apply<RemovalDeferredEntry>(reader);
    case EntryKind::trimmed:
      return supported_feature_level(context_) >= feature::trims &&
             decode_and_apply<TrimmedEntry>(reader);
    case EntryKind::deleted:
      return replay_deletion(reader);
    case EntryKind::expired:
      return decode_and_apply<ExpiredEntry>(reader);
    case EntryKind::stream_deleted:
      return decode_and_apply<StreamDeletedEntry>(reader);
    case EntryKind::consumer_config:
      return replay_consumer(reader);
    case EntryKind::consumer_restored:
      return supported_feature_level(context_) >= feature::backups &&
             decode_and_apply<RestoredConsumerEntry>(reader);
    case EntryKind::mqtt:
      return supported_feature_level(context_) >= feature::mqtt_sessions &&
             decode_and_apply<MqttEntry>(reader);
    case EntryKind::consumer_deleted:
      return decode_and_apply<ConsumerDeletedEntry>(reader);
    case EntryKind::clock_set_back:
      return supported_feature_level(context_) >= feature::clock_corrections &&
             decode_and_apply<ClockSetBackEntry>(reader);
    case EntryKind::message_ids_shifted:
      return supported_feature_level(context_) >= feature::shifted_message_ids &&
             decode_and_apply<IdsShiftedEntry>(reader);
    case EntryKind::batches_handed_over:
      return supported_feature_level(context_) >= feature::batch_handover &&
             decode_and_apply<BatchHandoverEntry>(reader);
    case EntryKind::memory_consumers_lost:
      end_unlogged_consumers();
      return decode_and_apply<MemoryConsumersLostEntry>(reader);
    case EntryKind::batch:
    case EntryKind::batch_dropped:
      break;  // see replay()
  }
  return false;
}

// An erasure drops the payload at once, so the message must go at once too.
bool LogReplay::replay_deletion(PackReader& reader) {
  DeletedEntry entry;
  if (!entry.read(reader) || !reader.is_done()) {
    return false;
  }
  return state_.stream().messages().load_for_removal(entry.sequence) ? state_.apply(entry) : wait();
}

bool LogReplay::replay_consumer(PackReader& reader) {
  ConsumerEntry entry;
  if (!entry.read(reader) || !reader.is_done()) {
    return false;
  }
  state_.stream().messages().pages().charge(work_per_configuration);
  const bool is_new = state_.consumers().find(entry.number) == nullptr;
  return is_new && !Consumer::load_start(entry.config, state_.stream()) ? wait()
                                                                        : state_.apply(entry);
}

bool LogReplay::replay_message(const StoredEntry& entry) {
  const std::optional<MessageView> message = read_message(entry.bytes.view());
  if (!message.has_value()) {
    return false;
  }
  if (state_.may_lack_memory_consumers() && !state_.stream().config().is_restoring &&
      !state_.stream().config().allow_schedules && !evict_unneeded_for(*message)) {
    return wait();
  }
  const auto apply_with = [&](const PublishHeaders& headers) {
    return state_.stream().load_for(*message, headers)
               ? state_.apply(MessageEntry{entry.sequence, *message, headers})
               : wait();
  };
  if (message->header_size == 0) {
    return apply_with(no_publish_headers);
  }
  constexpr std::uint64_t work_per_header_block = 40;
  state_.stream().messages().pages().charge(work_per_header_block);
  return apply_with(read_publish_headers(message->headers()));
}

bool LogReplay::replay_progress(PackReader& reader) {
  const WallTime wall{reader.signed_number()};
  ProgressReader steps(reader.text());
  constexpr std::uint64_t work_per_progress = 24;
  const PageSet& pages = state_.stream().messages().pages();
  const std::uint64_t first_step = steps_done_;
  for (std::uint64_t step = 0; steps.next(); ++step) {
    if (step < steps_done_) {
      continue;
    }
    steps_done_ = step;
    if (state_.is_executing() || (step % 64 == 63 && step > first_step && !pages.may_work())) {
      return wait();
    }
    pages.charge(work_per_progress);
    Consumer* const consumer = state_.consumers().find(steps.consumer());
    if (consumer == nullptr) {
      return false;
    }
    bool is_valid = false;
    if (const ConsumerEvent* const event = steps.event()) {
      if (event->needs_last_values() &&
          !Consumer::load_start(consumer->config(), state_.stream())) {
        return wait();
      }
      is_valid = supported_feature_level(context_) >= level_of(*event) &&
                 state_.apply(EventStep{*consumer, *event, wall});
    } else if (steps.is_delivery()) {
      is_valid = replay_delivery(*consumer, steps.sequence(), wall);
    } else {
      is_valid = state_.apply(AckStep{*consumer, steps.sequence(), wall});
    }
    if (!is_valid) {
      return false;
    }
  }
  steps_done_ = 0;
  return !steps.failed() && reader.is_done();
}

bool LogReplay::replay_delivery(Consumer& consumer, std::uint64_t sequence, WallTime wall) {
  const std::optional<PendingMessage> before = consumer.find_pending(sequence);
  if (!before.has_value() && !consumer.deferred().contains(sequence) &&
      state_.may_lack_memory_consumers()) {
    // In a log without its memory consumers (see evict_unneeded_for), replay may lack the message
    // or still hold earlier ones that were gone at the time.
    const MessageTable& messages = state_.stream().messages();
    if (consumer.unread().is_counting() || !messages.load(sequence, Prefetch::later)) {
      return wait();
    }
    if (!messages.has(sequence) || (consumer.filter().matches(messages.at(sequence).subject) &&
                                    !state_.is_outstanding(consumer, sequence))) {
      return sequence < messages.end();
    }
    const std::uint64_t left = consumer.left();
    const bool has_passed = consumer.unread().pass_over(sequence);
    if (consumer.left() != left) {
      state_.consumers().suspect_all_messages();
    }
    if (!has_passed) {
      return wait();
    }
  }
  if (before.has_value()) {
    constexpr std::uint64_t work_per_redelivery = 24;  // its lookups are in the middle of the table
    state_.stream().messages().pages().charge(work_per_redelivery);
  }
  const NextMessage message{sequence, before.has_value() ? before->deliveries + 1 : 1};
  const bool can_have_happened = consumer.unread().size() > 0 || consumer.unread().is_counting() ||
                                 consumer.pending().contains(sequence) ||
                                 consumer.deferred().contains(sequence);
  return can_have_happened && state_.apply(DeliveryStep{consumer, message, wall});
}

// Releases before feature level 1 did not log the memory consumers of a standalone interest stream,
// nor the removals that their deletion caused. A logged message that no consumer wants reveals such
// a log. Messages kept for those consumers must then not push needed ones over the stream's limits.
// Returns false if it has to wait for the index.
bool LogReplay::evict_unneeded_for(const MessageView& message) {
  if (unneeded_from_ == 0 && state_.consumers().wants(message.subject)) {
    return true;
  }
  const Stream& stream = state_.stream();
  const MessageTable& messages = stream.messages();
  const auto exceeds = [](std::uint64_t value, std::int64_t limit) {
    return limit > 0 && value > static_cast<std::uint64_t>(limit);
  };
  unneeded_from_ = messages.next(unneeded_from_);
  while (unneeded_from_ < messages.end() &&
         (exceeds(messages.messages() + 1, stream.config().max_messages) ||
          exceeds(stream.bytes() + stream.size_of(message), stream.config().max_bytes))) {
    if (!messages.load_for_removal(unneeded_from_)) {
      return false;
    }
    if (!state_.is_needed(unneeded_from_)) {
      ensure(state_.apply(DeletedEntry{unneeded_from_, false}), "a message can be deleted");
    }
    unneeded_from_ = messages.next(unneeded_from_ + 1);
  }
  return true;
}

// ---- without the index --------------------------------------------------------------------------

bool LogReplay::continue_without_index() {
  for (EntryBacklog& backlog = state_.backlog(); !backlog.empty(); backlog.pop()) {
    const StoredEntry& entry = backlog.front();
    PackReader reader(entry.bytes.view());
    const EntryKind kind{reader.byte()};
    bool is_valid = false;
    if (kind == EntryKind::purged) {
      PurgedEntry purge;
      is_valid = purge.read(reader) && reader.is_done();
      if (is_valid && purge.command.removes_all_below(state_.stream().messages().end())) {
        return true;
      }
    } else if (kind == EntryKind::message) {
      is_valid = skip_message(entry);
    } else if (kind == EntryKind::progress) {
      is_valid = count_progress(reader);
    } else {
      is_valid = kind == EntryKind::deleted ? note_erasure(reader) : dispatch(entry);
    }
    if (!is_valid) {
      return false;
    }
  }
  return true;
}

bool LogReplay::skip_message(const StoredEntry& entry) {
  const std::optional<MessageView> message = read_message(entry.bytes.view());
  if (!message.has_value() || entry.sequence != state_.stream().last_sequence() + 1) {
    return false;
  }
  const PublishHeaders headers =
      message->header_size == 0 ? PublishHeaders() : read_publish_headers(message->headers());
  if (!headers.stream_source.empty()) {
    state_.source_positions().on_header(headers.stream_source, state_.stream().config());
  }
  return state_.apply(SkippedEntry{message->time, headers.message_id});
}

bool LogReplay::count_progress(PackReader& reader) {
  const WallTime wall{reader.signed_number()};
  ProgressReader steps(reader.text());
  while (steps.next()) {
    Consumer* const consumer = state_.consumers().find(steps.consumer());
    if (consumer == nullptr) {
      return false;
    }
    if (const ConsumerEvent* const event = steps.event()) {
      ensure(state_.apply(EventStep{*consumer, *event, wall}), "an event always applies");
    } else if (consumer->deferred().contains(steps.sequence())) {  // a copy needs no index
      if (!(steps.is_delivery() ? replay_delivery(*consumer, steps.sequence(), wall)
                                : state_.apply(AckStep{*consumer, steps.sequence(), wall}))) {
        return false;
      }
    } else if (steps.is_delivery()) {
      consumer->count_delivery(wall);
    } else {
      consumer->set_last_ack_time(wall);
    }
  }
  return !steps.failed() && reader.is_done();
}

bool LogReplay::note_erasure(PackReader& reader) {
  DeletedEntry entry;
  if (!entry.read(reader) || !reader.is_done()) {
    return false;
  }
  if (entry.is_erased) {
    state_.released().erased.push_back(entry.sequence);
    state_.released().dropped.push_back({entry.sequence, entry.sequence});
  }
  return true;
}

}  // namespace rubus
