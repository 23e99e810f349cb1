#include "engine/jetstream/backup/saved_consumers.h"

#include <algorithm>
#include <utility>

#include "engine/consumer/consumer_config_json.h"
#include "engine/jetstream/api/consumer.h"
#include "engine/text/json_writer.h"

namespace rubus {

namespace {

ConsumerPosition position_of(const archive::ConsumerState& state) {
  const auto deliveries = [&state](std::uint64_t sequence) {
    const auto found = state.redeliveries.find(sequence);
    const std::uint64_t repeats = found == state.redeliveries.end() ? 0 : found->second;
    return static_cast<std::uint32_t>(std::min<std::uint64_t>(repeats + 1, UINT32_MAX));
  };
  ConsumerPosition position{{state.delivered.consumer, state.delivered.stream, {}},
                            {state.ack_floor.consumer, state.ack_floor.stream, {}},
                            {},
                            {}};
  for (const auto& [sequence, pending] : state.pending) {
    position.pending.push_back(
        {sequence, pending.consumer_sequence, deliveries(sequence), pending.since});
  }
  for (const auto& [sequence, repeats] : state.redeliveries) {
    if (!state.pending.contains(sequence)) {
      position.dead_letters.push_back({sequence, 0, deliveries(sequence) - 1});
    }
  }
  return position;
}

}  // namespace

archive::SavedConsumer save_consumer(const Consumer& consumer) {
  archive::SavedConsumer saved{{consumer.name(), consumer.created(), {}}, {}};
  ConsumerConfig config = consumer.config();
  config.name = consumer.name();  // the server names an ephemeral consumer
  JsonWriter json(saved.asset.config, JsonStyle::compact);
  write_consumer_config(json, {}, config, nullptr);
  const ConsumerPosition position = consumer.position();
  archive::ConsumerState& state = saved.state;
  state.delivered = {position.delivered.consumer, position.delivered.stream};
  state.ack_floor = {position.ack_floor.consumer, position.ack_floor.stream};
  for (const PendingMessage& message : position.pending) {
    state.pending[message.sequence] = {message.consumer_sequence, message.since};
    if (message.deliveries > 1) {
      state.redeliveries[message.sequence] = message.deliveries - 1;
    }
  }
  // nats-server also counts the attempt that exceeded max_deliver.
  for (const PendingMessage& message : position.dead_letters) {
    state.redeliveries[message.sequence] = message.deliveries;
  }
  return saved;
}

std::optional<ApiError> add_saved_consumer(ApiCall& call, StreamHost& host,
                                           const archive::SavedConsumer& saved) {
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
  const std::uint32_t number = host.state().consumers().last_number() + 1;
  const WallTime created =
      saved.asset.created == WallTime() ? context.step.wall : saved.asset.created;
  host.writer().restore_consumer(
      {{number, saved.asset.name, created, std::move(config)}, position_of(saved.state)});
  context.growth.charge_consumer(host.group(), host.find_consumer(number)->memory_bytes());
  return std::nullopt;
}

}  // namespace rubus
