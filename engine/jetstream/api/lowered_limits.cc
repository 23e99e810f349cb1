#include "engine/jetstream/api/lowered_limits.h"

#include <utility>

#include "engine/base/text_number.h"
#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/jetstream/host/state/consumer_limits.h"
#include "engine/mqtt_state/protocol.h"
#include "engine/text/quoted.h"

namespace rubus {

namespace {

// The limits that `fresh` lowers. The others are unlimited here, so that an excess from before the
// start does not block every later reload.
AccountJetstream lowered_limits(const AccountJetstream& old, const AccountJetstream& fresh) {
  const auto if_lower = [](std::int64_t before, std::int64_t after, std::int64_t least) {
    return after >= least && (before < least || after < before) ? after : -1;
  };
  AccountJetstream lowered;
  lowered.max_streams = if_lower(old.max_streams, fresh.max_streams, 0);
  lowered.max_consumers = if_lower(old.max_consumers, fresh.max_consumers, 1);
  lowered.max_ack_pending = if_lower(old.max_ack_pending, fresh.max_ack_pending, 1);
  lowered.memory_max_stream_bytes =
      if_lower(old.memory_max_stream_bytes, fresh.memory_max_stream_bytes, 1);
  lowered.disk_max_stream_bytes =
      if_lower(old.disk_max_stream_bytes, fresh.disk_max_stream_bytes, 1);
  lowered.max_bytes_required = fresh.max_bytes_required && !old.max_bytes_required;
  return lowered;
}

// Empty if the stream and its consumers keep the limits. `host` is null without a local replica.
std::string excess_of_stream(const StreamConfig& config, const StreamHost* host,
                             const AccountJetstream& limits) {
  const bool is_file = config.storage == StorageKind::file;
  const std::int64_t largest =
      is_file ? limits.disk_max_stream_bytes : limits.memory_max_stream_bytes;
  if (largest > 0 && config.max_bytes > largest) {
    return is_file ? "exceeds disk_max_stream_bytes" : "exceeds memory_max_stream_bytes";
  }
  if (limits.max_bytes_required && config.max_bytes <= 0) {
    return "has no max_bytes, which max_bytes_required demands";
  }
  if (host == nullptr) {
    return {};
  }
  const ConsumerSet& consumers = host->state().consumers();
  if (exceeds_count(consumers, limits.max_consumers)) {
    return "has more consumers than max_consumers";
  }
  const std::string names = names_exceeding(consumers, {Duration(), limits.max_ack_pending}, 0);
  return names.empty() ? names : "has consumers that exceed max_ack_pending: " + names;
}

std::string excess_of_account(const Catalogue& catalogue, const AccountStreams& streams,
                              const AccountJetstream& limits) {
  std::string excess;
  std::uint64_t count = 0;
  catalogue.for_each_stream(
      streams.account.name(), [&](GroupId /*group*/, const CatalogueStream& stream) {
        ++count;
        const StreamConfig& config = stream.config;
        if (excess.empty() && config.name != mqtt_state::state_stream_name) {
          const std::string text = excess_of_stream(config, streams.find(config.name), limits);
          excess = text.empty() ? text : "stream " + in_quotes(config.name) + " " + text;
        }
      });
  return limits.max_streams >= 0 && std::cmp_greater(count, limits.max_streams)
             ? "its " + number_text(count) + " streams exceed max_streams"
             : excess;
}

}  // namespace

std::optional<std::string> find_exceeded_limit(const JetStreamContext& context,
                                               const StreamTable& table, const Options& fresh) {
  for (const AccountOptions& account : fresh.accounts) {
    const AccountStreams* const streams = table.find_account(account.name);
    if (context.metadata == nullptr || streams == nullptr || !account.jetstream.has_value()) {
      continue;
    }
    const std::string excess = excess_of_account(
        context.metadata->certain(), *streams, lowered_limits(streams->limits, *account.jetstream));
    if (!excess.empty()) {
      return "cannot lower the JetStream limits of account " + in_quotes(account.name) + ": " +
             excess;
    }
  }
  return std::nullopt;
}

}  // namespace rubus
