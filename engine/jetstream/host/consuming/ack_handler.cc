#include "engine/jetstream/host/consuming/ack_handler.h"

#include <algorithm>
#include <utility>

#include "engine/base/scratch_text.h"
#include "engine/base/text_number.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/host/stream_replica.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

// Nullopt for the placeholder of a program that builds its ack subjects itself.
std::optional<WallTime> acknowledged_time(const AckSubject& subject) {
  constexpr std::uint64_t year_2001 = 1'000'000'000'000'000'000;
  const std::uint64_t time = parse_unsigned(subject.time).value_or(0);
  return time >= year_2001 && time < 9 * year_2001
             ? std::optional(WallTime{static_cast<std::int64_t>(time)})
             : std::nullopt;
}

// Charges the bytes if they fit.
bool admit_consumer_state(StreamReplica& home, std::uint64_t bytes) {
  if (!home.log().admits_consumer_state(bytes)) {
    return false;
  }
  home.log().charge_consumer(bytes);
  return true;
}

// The delivery has reserved the memory of a dead letter, but not that of its reason.
std::string_view admitted_detail(StreamReplica& home, std::string_view detail) {
  detail = detail.substr(0, LeavingMessages::detail_size_max);
  return !detail.empty() && admit_consumer_state(home, 4 * detail.size()) ? detail : "";
}

// Another worker may hold the message by now. A NAK would take it away, and free its key.
bool is_overtaken_nak(const Consumer& consumer, const AckSubject& subject) {
  if (consumer.config().settings == ConsumerSettings() || !acknowledged_time(subject).has_value()) {
    return false;
  }
  const PendingMessage current =
      consumer.pending().find(*subject.sequence).value_or(PendingMessage());
  return subject.deliveries < current.deliveries ||
         subject.consumer_sequence < current.consumer_sequence;
}

// As in nats-server, the delay replaces only the first value of `backoff`. Dapr relies on that.
Duration nak_delay(const ConsumerConfig& config, std::uint32_t deliveries,
                   std::optional<Duration> delay) {
  const Duration asked = delay.value_or(Duration());
  if (config.backoff.empty() || !delay.has_value()) {
    return asked;
  }
  const Duration step =
      config.backoff[std::min<std::size_t>(deliveries, config.backoff.size()) - 1];
  const std::int64_t extra = step.nanoseconds - config.backoff.front().nanoseconds;
  std::int64_t sum = 0;
  return __builtin_add_overflow(asked.nanoseconds, extra, &sum)
             ? asked
             : nanoseconds(std::max<std::int64_t>(sum, 0));
}

// After the last delivery, any stated delay ends in a timeout, which announces the message without
// a pull. A NAK without one waits for the next pull.
Duration logged_nak_delay(const ConsumerConfig& config, std::uint32_t deliveries,
                          std::optional<Duration> delay) {
  const bool is_last = config.max_deliver > 0 && deliveries >= config.max_deliver;
  return std::max(nak_delay(config, deliveries, delay),
                  nanoseconds(is_last && delay.has_value() ? 1 : 0));
}

// Such an ack is for a delivery before a reset, or of an earlier consumer with this name. It says
// nothing about the messages that are pending now.
bool is_ahead(const Consumer& consumer, std::uint64_t sequence) {
  return consumer.config().has_cumulative_acks() && sequence > consumer.delivered().stream;
}

}  // namespace

void AckHandler::record(const ConsumerEvent& event) {
  home_.writer().record_event(consumer_, event);
}

bool AckHandler::logs_events() const {
  return feature_level(context_) >= feature::consumer_events ||
         config().settings != ConsumerSettings();
}

// Only such an ack can be for a message of an earlier stream with this name, or for a lost one
// whose sequence this leader has used again.
[[gnu::always_inline]] inline std::optional<WallTime> AckHandler::time_before_reuse(
    const AckSubject& subject) const {
  const WallTime earliest = *subject.sequence > home_.inherited_sequence()
                                ? std::max(home_.stream().created(), home_.led_since())
                                : home_.stream().created();
  // Comparing the digits is cheaper than reading them.
  char digits[number_text_size_max];
  const std::string_view earliest_text = text_between(
      digits, earliest_digits_.write(digits, static_cast<std::uint64_t>(earliest.nanoseconds)));
  if (subject.time.size() == earliest_text.size() && subject.time >= earliest_text) [[likely]] {
    return std::nullopt;
  }
  const std::optional<WallTime> time = acknowledged_time(subject);
  return time.has_value() && *time < earliest ? time : std::nullopt;
}

bool AckHandler::load_for(const AckSubject& subject) const {
  const MessageTable& messages = home_.stream().messages();
  if (const bool is_busy = home_.is_busy(); is_busy || messages.pages().is_all_loaded()) {
    return !is_busy;
  }
  const bool needs_subject =
      !consumer_.filter().matches_all() && !consumer_.pending().contains(*subject.sequence);
  return !(needs_subject || time_before_reuse(subject).has_value()) ||
         messages.load(*subject.sequence);
}

// A worker can outlive a restore, a recovery or the deletion of its stream, after which sequences
// repeat.
[[gnu::always_inline]] inline bool AckHandler::is_for_another_message(
    const AckSubject& subject) const {
  const std::uint64_t sequence = *subject.sequence;
  if (const DeferredMessages::Copy* const copy = consumer_.deferred().find_copy(sequence)) {
    const WallTime own = read_message(copy->bytes).value_or(MessageView()).time;
    return acknowledged_time(subject).value_or(own) != own;
  }
  const std::optional<WallTime> time = time_before_reuse(subject);
  const MessageTable& messages = home_.stream().messages();
  // Within one stream, an earlier message can have a later time if the clock was set back.
  if (!time.has_value() || !(messages.has(sequence) || (config().has_cumulative_acks() &&
                                                        *time < home_.stream().created()))) {
    return false;
  }
  const std::uint64_t newest = messages.has(sequence) ? sequence : messages.previous(sequence);
  return newest != 0 && *time < messages.time_bound(newest);
}

bool AckHandler::on_ack(const AckSubject& subject, const Ack& ack) {
  if (is_for_another_message(subject)) {
    return true;  // answered like a repeated ack
  }
  const std::uint64_t sequence = *subject.sequence;
  const PendingMessages& pending = consumer_.pending();
  const bool has_destination = !config().settings.dead_letter.empty();
  if (consumer_.leaving().contains(sequence) &&
      (has_destination || pending.contains(sequence) || ack.kind != AckKind::done)) {
    return true;  // only the dead-letter stream can finish it
  }
  std::optional<PendingMessage> message = consumer_.find_pending(sequence);
  if (message.has_value()) {  // advisories name the delivery that the client refers to
    message->consumer_sequence = subject.consumer_sequence;
    message->deliveries = subject.deliveries;
  } else if ((ack.kind == AckKind::done || ack.kind == AckKind::terminated) &&
             (consumer_.deferred().contains(sequence) || is_ahead(consumer_, sequence) ||
              home_.state().is_outstanding(consumer_, sequence))) {
    return false;
  } else if (finishes_forgotten_job(sequence, ack.kind)) {
    record({ConsumerEvent::Kind::finished, sequence});
  }
  const auto is_active = [&] {
    return pending.contains(sequence) && !pending.exhausted().contains(sequence);
  };
  // Also while the leader drains for a checkpoint: nothing repeats a termination later.
  const auto can_keep = [this] { return feature_level(context_) >= feature::safe_dead_letters; };
  switch (ack.kind) {
    case AckKind::done:
    case AckKind::next:
      if (!config().sample_frequency.empty() && is_active()) {
        sample(*message);
      }
      acknowledge(subject);
      break;
    case AckKind::refused:
      if (is_active() && !is_overtaken_nak(consumer_, subject)) {
        const std::uint32_t deliveries = pending.find(sequence).value_or(*message).deliveries;
        record({ConsumerEvent::Kind::nak, sequence,
                logged_nak_delay(config(), deliveries, ack.delay).nanoseconds});
        home_.advisories().nak(consumer_, *message);
        leave_after_last_delivery(sequence);
      }
      break;
    case AckKind::in_progress:
      if (is_active() && !pending.is_queued(sequence)) {
        record({ConsumerEvent::Kind::in_progress, sequence});
      }
      break;
    case AckKind::terminated:
      if (message.has_value()) {
        home_.advisories().terminated(consumer_, *message, ack.detail);
      }
      // A redriven copy may be all that is left of its message, so it waits for a destination.
      if (pending.contains(sequence) &&
          (has_destination ||
           (consumer_.deferred().find_copy(sequence) != nullptr && can_keep()))) {
        record({ConsumerEvent::Kind::leaving, sequence, 1, admitted_detail(home_, ack.detail)});
      } else if (has_destination && message.has_value() && can_keep()) {
        record({ConsumerEvent::Kind::set_aside, sequence, 1});
      } else {
        acknowledge(subject);
      }
      break;
    case AckKind::unknown:
      break;
  }
  return true;
}

// For a message that is not pending: a reset has passed it while its worker was still running.
bool AckHandler::finishes_forgotten_job(std::uint64_t sequence, AckKind kind) const {
  const bool is_final = kind == AckKind::done || kind == AckKind::next ||
                        (kind == AckKind::terminated && config().settings.dead_letter.empty());
  if (!is_final || sequence >= consumer_.unread().gapless_from()) {
    return false;
  }
  const MessageTable& messages = home_.stream().messages();
  return home_.stream().config().retention == Retention::workqueue && messages.has(sequence) &&
         !config().feeds_stream() &&
         (consumer_.filter().matches_all() ||
          consumer_.filter().matches(messages.at(sequence).subject)) &&
         !home_.state().is_outstanding(consumer_, sequence) &&
         feature_level(context_) >= feature::unreadable_skips;
}

[[gnu::always_inline]] inline void AckHandler::acknowledge(const AckSubject& subject) {
  if (!config().has_cumulative_acks()) {
    home_.writer().record_ack(consumer_, *subject.sequence);
    return;
  }
  if (is_ahead(consumer_, *subject.sequence)) {
    return;
  }
  const std::uint64_t floor_before = consumer_.ack_floor().stream;
  const bool was_pending = consumer_.pending().contains(*subject.sequence);
  home_.writer().record_ack(consumer_, *subject.sequence);
  // While others are pending, the floor stays at the message's first delivery, if that is known.
  const bool is_finished = consumer_.pending().empty();
  const std::uint64_t delivery =
      is_finished ? consumer_.delivered().consumer : subject.consumer_sequence;
  const SequencePair& floor = consumer_.ack_floor();
  if ((is_finished || !was_pending) && floor.stream != floor_before && delivery > floor.consumer &&
      logs_events()) {
    record(
        {ConsumerEvent::Kind::ack_floor, *subject.sequence, static_cast<std::int64_t>(delivery)});
  }
}

// Samples evenly rather than at random: 25% is every fourth acknowledgement.
void AckHandler::sample(const PendingMessage& message) {
  if (config().ack_policy != AckPolicy::explicit_acks) {
    return;
  }
  const std::string_view text = config().sample_frequency;
  std::int64_t percent = 0;
  go_parse_integer(text.substr(0, text.find('%')), percent);
  sample_credit_ += std::clamp<std::int64_t>(percent, 0, 100);
  if (sample_credit_ >= 100) {
    sample_credit_ -= 100;
    home_.advisories().ack_sample(consumer_, message);
  }
}

// Without a destination, the next pull request finds such a message, as in nats-server.
void AckHandler::leave_after_last_delivery(std::uint64_t sequence) {
  const PendingMessage message = consumer_.pending().find(sequence).value_or(PendingMessage());
  if (!config().settings.dead_letter.empty() &&
      consumer_.pending().is_last_delivery(message.deliveries)) {
    record({ConsumerEvent::Kind::leaving, sequence});
    home_.advisories().max_deliver(consumer_, message);
  }
}

bool AckHandler::may_set_aside() const {
  return home_.serves() && feature_level(context_) >= feature::safe_dead_letters;
}

// Without a destination they wait for one, but hold up no other message.
void AckHandler::set_leaving_messages_aside() {
  if (consumer_.dead_letters().pending_leaving() == 0 || !may_set_aside()) {
    return;
  }
  for (const auto& [sequence, entry] : consumer_.leaving().all()) {
    if (consumer_.pending().contains(sequence)) {
      record({ConsumerEvent::Kind::set_aside, sequence});  // leaves leaving() as it is
    }
  }
}

// They reached max_deliver while there was no destination. A few at a time bound the memory, but
// those without hops remain, so each further one has to be admitted.
void AckHandler::move_earlier_dead_letters() {
  constexpr std::size_t leaving_max = 64;
  while (!consumer_.dead_letters().empty() && consumer_.leaving().movable() < leaving_max &&
         may_set_aside()) {
    const std::optional<std::uint64_t> sequence = consumer_.dead_letters().first_staying();
    if (!sequence.has_value() || (consumer_.leaving().all().size() >= leaving_max &&
                                  !admit_consumer_state(home_, LeavingMessages::bytes_each))) {
      return;
    }
    record({ConsumerEvent::Kind::set_aside, *sequence});
  }
}

void AckHandler::announce_given_up() {
  const SortedSet<std::uint64_t>& exhausted = consumer_.pending().exhausted();
  const bool has_destination = !config().settings.dead_letter.empty();
  while (!exhausted.empty() && home_.leads() && !home_.is_busy() && logs_events()) {
    const std::uint64_t sequence = *exhausted.begin();
    // A redriven copy may be all that is left of its message.
    const bool leaves = has_destination || consumer_.deferred().contains(sequence);
    record({leaves ? ConsumerEvent::Kind::leaving : ConsumerEvent::Kind::dead_letter, sequence});
  }
  has_destination ? move_earlier_dead_letters() : set_leaving_messages_aside();
  for (const GivenUp& each : std::exchange(consumer_.pending().given_up(), {})) {
    if (each.reason == GivenUp::Reason::deliveries) {
      home_.advisories().max_deliver(consumer_, each.message);
      continue;
    }
    consumer_.set_last_ack_time(context_.step.wall);
    if (each.reason == GivenUp::Reason::removed) {
      home_.advisories().terminated(consumer_, each.message, "Unacknowledged message was deleted");
    }
  }
}

}  // namespace rubus
