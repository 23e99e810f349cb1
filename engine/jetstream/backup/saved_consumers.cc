#include "engine/jetstream/backup/saved_consumers.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "engine/archive/message_block.h"
#include "engine/consumer/consumer_config_json.h"
#include "engine/consumer/dead_letter_headers.h"
#include "engine/jetstream/api/consumer.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/text/json_writer.h"

namespace rubus {

namespace {

// The saved time of a NAK without a delay. Every reader finds it overdue, and tar keeps it exactly.
constexpr WallTime plain_nak_time{seconds(1).nanoseconds};

std::uint32_t clamped_deliveries(std::uint64_t count) {
  return static_cast<std::uint32_t>(std::min<std::uint64_t>(count, UINT32_MAX));
}

// nats-server lists them in any order. A sequence that is repeated counts once.
void sort_by_sequence(std::vector<PendingMessage>& messages) {
  std::sort(messages.begin(), messages.end(), [](const PendingMessage& a, const PendingMessage& b) {
    return std::tuple(a.sequence, a.consumer_sequence, a.deliveries, a.since) <
           std::tuple(b.sequence, b.consumer_sequence, b.deliveries, b.since);
  });
  const auto is_same = [](const PendingMessage& a, const PendingMessage& b) {
    return a.sequence == b.sequence;
  };
  messages.erase(std::unique(messages.begin(), messages.end(), is_same), messages.end());
}

std::size_t fewest_dead_letters(const archive::ConsumerState& state) {
  return state.redeliveries.size() - std::min(state.redeliveries.size(), state.pending.size());
}

ConsumerPosition position_of(const archive::ConsumerState& state) {
  ConsumerPosition position{{state.delivered.consumer, state.delivered.stream, {}},
                            {state.ack_floor.consumer, state.ack_floor.stream, {}},
                            {},
                            {}};
  std::vector<PendingMessage>& pending = position.pending;
  pending.reserve(state.pending.size());
  for (archive::DeliveryList::Cursor at; state.pending.next(at);) {
    pending.push_back({at.row.sequence, at.row.number, 1, at.row.since});
  }
  sort_by_sequence(pending);
  position.dead_letters.reserve(fewest_dead_letters(state));
  for (archive::DeliveryList::Cursor at; state.redeliveries.next(at);) {
    const auto found = std::partition_point(
        pending.begin(), pending.end(),
        [&at](const PendingMessage& each) { return each.sequence < at.row.sequence; });
    const std::uint32_t deliveries = clamped_deliveries(at.row.number + 1);
    if (found != pending.end() && found->sequence == at.row.sequence) {
      found->deliveries = deliveries;
    } else {
      position.dead_letters.push_back({at.row.sequence, 0, deliveries - 1});
    }
  }
  sort_by_sequence(position.dead_letters);
  return position;
}

// nats-server saves a NAK's delay as the time from which the usual timeout ends with it.
WallTime saved_time(const ConsumerConfig& config, const PendingMessage& message) {
  if (!archive::is_valid_time(message.since)) {
    return {};
  }
  if (!message.nak_delay.has_value()) {
    return message.since;
  }
  if (*message.nak_delay <= Duration()) {
    return plain_nak_time;
  }
  const std::int64_t start = message.since.nanoseconds;
  const std::int64_t shift =
      message.nak_delay->nanoseconds - ack_timeout(config, message.deliveries).nanoseconds;
  return {start + std::clamp(shift, 1 - start, archive::time_max.nanoseconds - start)};
}

// A future time in the log counts as now, because the clock of a replica may be wrong. The leader
// therefore logs the rest of each delay as a NAK.
void resume_nak_delays(StreamHost& host, Consumer& consumer, const ConsumerPosition& position,
                       WallTime wall) {
  const WallTime now = std::max(wall, host.stream().last_time());
  for (const PendingMessage& saved : position.pending) {
    const std::optional<PendingMessage> message = consumer.pending().find(saved.sequence);
    if (saved.since > now && message.has_value()) {
      const Instant rest = Instant{(saved.since - now).nanoseconds} +
                           ack_timeout(consumer.config(), message->deliveries);  // saturates
      host.writer().record_event(consumer,
                                 {ConsumerEvent::Kind::nak, saved.sequence, rest.nanoseconds});
    } else if (saved.since == plain_nak_time && message.has_value()) {
      host.writer().record_event(consumer, {ConsumerEvent::Kind::nak, saved.sequence});
    }
  }
}

// The archive's format knows no deferred messages. Ending before the first held one skips none.
// The delivery of a redriven copy can have taken the position beyond unread messages.
ConsumerPosition portable_position(const Consumer& consumer) {
  ConsumerPosition position = saved_position(consumer);
  const DeferredMessages& deferred = consumer.deferred();
  position.delivered.stream = std::min(position.delivered.stream, consumer.unread().first() - 1);
  if (!deferred.held().empty()) {
    position.delivered.stream = std::min(position.delivered.stream, *deferred.held().begin() - 1);
  }
  const auto is_left_out = [&](const PendingMessage& each) {
    return each.sequence > position.delivered.stream || deferred.contains(each.sequence);
  };
  if (!deferred.empty()) {
    std::erase_if(position.pending, is_left_out);
    std::erase_if(position.dead_letters, is_left_out);
  }
  return position;
}

std::optional<ApiError> check_copies(const JetStreamContext& context, const StreamHost& host,
                                     const ConsumerConfig& config,
                                     const std::optional<std::vector<RedrivenMessage>>& copies) {
  const auto is_misplaced = [&](const RedrivenMessage& each) {
    return each.sequence > host.stream().last_sequence() ||
           config.ack_policy != AckPolicy::explicit_acks;
  };
  if (!copies.has_value() || std::ranges::any_of(*copies, is_misplaced)) {
    return api_errors::consumer_create_failed.with("its redriven messages are corrupt");
  }
  if (!copies->empty() && feature_level(context) < feature::consumer_settings) {
    return api_errors::consumer_create_failed.with(
        "its redriven messages require feature level 4 on every server");
  }
  return std::nullopt;
}

// The stream delivers an original again if the saved position ends before it, unless a limit
// removes it first. So its copy stays too, under a new sequence, if the stream can give one.
void add_copies(StreamHost& host, ConsumerHost& consumer,
                const std::vector<RedrivenMessage>& copies) {
  const Stream& stream = host.stream();
  const Consumer& state = consumer.state();
  for (const RedrivenMessage& copy : copies) {
    if (!state.find_pending(copy.sequence).has_value() &&
        (copy.sequence < state.unread().first() || !stream.messages().has(copy.sequence))) {
      consumer.redrive(copy.sequence, copy.bytes);
    } else if (!stream.config().mirror.has_value() && !stream.config().is_sealed) {
      const std::uint64_t sequence = stream.last_sequence() + 1;
      host.writer().skip_to(sequence + 1);
      consumer.redrive(sequence, renumbered_bytes(copy));
    }
  }
}

// Checked before the position is expanded, which takes as much memory again for a moment.
bool has_memory_for_position(const StreamHost& host, const archive::ConsumerState& state,
                             const std::vector<RedrivenMessage>& copies) {
  constexpr std::uint64_t pending_bytes = 72;
  constexpr std::uint64_t dead_letter_bytes = 40;
  std::uint64_t bytes =
      state.pending.size() * pending_bytes + fewest_dead_letters(state) * dead_letter_bytes;
  for (const RedrivenMessage& each : copies) {
    bytes += 3 * each.bytes.size();
  }
  return host.log().admits({.demand = Demand::consumer, .bytes = bytes});
}

}  // namespace

archive::SavedConsumer save_consumer(const Consumer& consumer) {
  archive::SavedConsumer saved{{consumer.name(), consumer.created(), {}}, {}};
  ConsumerConfig config = consumer.config();
  config.name = consumer.name();  // the server names an ephemeral consumer
  JsonWriter json(saved.asset.config, JsonStyle::compact);
  write_consumer_config(json, {}, config, nullptr);
  const ConsumerPosition position = portable_position(consumer);
  archive::ConsumerState& state = saved.state;
  state.delivered = {position.delivered.consumer, position.delivered.stream};
  state.ack_floor = {position.ack_floor.consumer, position.ack_floor.stream};
  for (const PendingMessage& message : position.pending) {
    state.pending.add({message.sequence, message.consumer_sequence, saved_time(config, message)});
    if (message.deliveries > 1) {
      state.redeliveries.add({message.sequence, message.deliveries - 1});
    }
  }
  // nats-server also counts the attempt that exceeded max_deliver.
  for (const PendingMessage& message : position.dead_letters) {
    state.redeliveries.add({message.sequence, message.deliveries});
  }
  return saved;
}

std::optional<ApiError> add_saved_consumer(ApiCall& call, StreamHost& host,
                                           const archive::SavedConsumer& saved,
                                           std::string_view attachment) {
  JetStreamContext& context = call.context;
  ConsumerRequest request;
  if (auto error = read_consumer_request(R"({"config":)" + saved.asset.config + "}",
                                         call.is_strict(), request)) {
    return error;
  }
  ConsumerConfig& config = request.config;
  if (config.replicas != host.stream().config().replicas &&
      (config.replicas > 1 || host.stream().config().retention != Retention::limits)) {
    config.replicas = 0;  // the restore has changed the stream's replica count
  }
  if (auto error = check_restored_consumer(call, host, saved.asset.name, config)) {
    return error;
  }
  const auto copies = read_saved_copies(attachment, saved.asset.name);
  if (auto error = check_copies(context, host, config, copies)) {
    return error;
  }
  if (!has_memory_for_position(host, saved.state, *copies)) {
    return api_errors::insufficient_resources;
  }
  const std::uint32_t number = host.state().consumers().last_number() + 1;
  const WallTime created =
      saved.asset.created == WallTime() ? context.step.wall : saved.asset.created;
  const RestoredConsumerEntry entry{{number, saved.asset.name, created, std::move(config)},
                                    position_of(saved.state)};
  host.writer().restore_consumer(entry);
  host.consumers().sync();
  resume_nak_delays(host, host.find_consumer(number)->state(), entry.position, context.step.wall);
  add_copies(host, *host.find_consumer(number), *copies);
  host.log().charge_consumer(host.find_consumer(number)->count_memory());
  return std::nullopt;
}

archive::SavedConsumer placeholder_for(const archive::SavedConsumer& saved) {
  archive::SavedConsumer placeholder{{saved.asset.name, saved.asset.created, {}},
                                     {saved.state.ack_floor, saved.state.ack_floor, {}, {}}};
  JsonWriter json(placeholder.asset.config, JsonStyle::compact);
  json.begin_object({});
  json.text("durable_name", saved.asset.name);
  json.text("description", "Keeps the messages of a consumer that could not be restored");
  json.text("ack_policy", "explicit");
  json.end_object();
  return placeholder;
}

}  // namespace rubus
