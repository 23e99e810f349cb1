#include "engine/jetstream/host/consuming/ack_handler.h"

#include <algorithm>
#include <utility>

#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/host/stream_replica.h"
#include "engine/text/go_text.h"

namespace rubus {

void AckHandler::record(const ConsumerEvent& event) {
  home_.writer().record_event(consumer_, event);
}

bool AckHandler::logs_events() const {
  return feature_level(context_) >= feature::consumer_events ||
         config().settings != ConsumerSettings();
}

bool AckHandler::on_ack(const AckSubject& subject, const Ack& ack) {
  const std::uint64_t sequence = *subject.sequence;
  if (consumer_.leaving().contains(sequence)) {
    return true;  // only the dead-letter stream can finish it
  }
  const PendingMessages& pending = consumer_.pending();
  std::optional<PendingMessage> message = consumer_.find_pending(sequence);
  if (message.has_value()) {  // advisories name the delivery that the client refers to
    message->consumer_sequence = subject.consumer_sequence;
    message->deliveries = subject.deliveries;
  } else if ((ack.kind == AckKind::done || ack.kind == AckKind::terminated) &&
             (consumer_.deferred().contains(sequence) ||
              home_.state().is_outstanding(consumer_, sequence))) {
    return false;
  }
  const auto is_active = [&] {
    return pending.contains(sequence) && !pending.exhausted().contains(sequence);
  };
  switch (ack.kind) {
    case AckKind::done:
    case AckKind::next:
      if (!config().sample_frequency.empty() && is_active()) {
        sample(*message);
      }
      acknowledge(subject);
      break;
    case AckKind::refused:
      if (is_active()) {
        record({ConsumerEvent::Kind::nak, sequence, ack.delay.nanoseconds});
        home_.advisories().nak(consumer_, *message);
        leave_after_last_delivery(sequence);
      }
      break;
    case AckKind::in_progress:
      if (is_active() && !pending.queued().contains(sequence)) {
        record({ConsumerEvent::Kind::in_progress, sequence});
      }
      break;
    case AckKind::terminated:
      if (message.has_value()) {
        home_.advisories().terminated(consumer_, *message, ack.detail);
      }
      if (!config().settings.dead_letter.empty() && pending.contains(sequence)) {
        record({ConsumerEvent::Kind::leaving, sequence, 1,
                ack.detail.substr(0, LeavingMessages::detail_size_max)});
      } else {
        acknowledge(subject);
      }
      break;
    case AckKind::unknown:
      break;
  }
  return true;
}

void AckHandler::acknowledge(const AckSubject& subject) {
  const std::uint64_t floor_before = consumer_.ack_floor().stream;
  home_.writer().record_ack(consumer_, *subject.sequence);
  const SequencePair& floor = consumer_.ack_floor();
  if (config().has_cumulative_acks() && floor.stream != floor_before &&
      subject.consumer_sequence > floor.consumer && logs_events()) {
    record({ConsumerEvent::Kind::ack_floor, *subject.sequence,
            static_cast<std::int64_t>(subject.consumer_sequence)});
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

// Without a destination they end as they would have ended without the setting.
void AckHandler::return_leaving_messages() {
  const LeavingMessages& leaving = consumer_.leaving();
  while (!leaving.empty() && home_.serves()) {
    const std::uint64_t sequence = leaving.all().begin()->first;
    const bool is_terminated = leaving.all().begin()->second.is_terminated;
    record({ConsumerEvent::Kind::dead_letter, sequence});
    if (is_terminated) {
      home_.writer().record_ack(consumer_, sequence);
    }
  }
}

void AckHandler::announce_given_up() {
  const SortedSet<std::uint64_t>& exhausted = consumer_.pending().exhausted();
  const bool has_destination = !config().settings.dead_letter.empty();
  while (!exhausted.empty() && home_.leads() && !home_.is_busy() && logs_events()) {
    record({has_destination ? ConsumerEvent::Kind::leaving : ConsumerEvent::Kind::dead_letter,
            *exhausted.begin()});
  }
  if (!has_destination) {
    return_leaving_messages();
  }
  for (const GivenUp& each : std::exchange(consumer_.given_up(), {})) {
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
