#include "engine/jetstream/api/stream_lifecycle.h"

#include <algorithm>
#include <utility>

#include "engine/base/text_number.h"
#include "engine/jetstream/api/extension_settings.h"
#include "engine/jetstream/api/offline_stream.h"
#include "engine/jetstream/api/page.h"
#include "engine/jetstream/api/stream_assignment.h"
#include "engine/jetstream/api/unserved_streams.h"
#include "engine/jetstream/host/state/consumer_limits.h"
#include "engine/jetstream/host/stream_table.h"
#include "engine/meta/config_memory.h"
#include "engine/meta/promises.h"
#include "engine/mqtt_state/protocol.h"
#include "engine/routing/origin_rules.h"
#include "engine/routing/pattern_set.h"
#include "engine/routing/reply_address.h"
#include "engine/stream/source_rules.h"
#include "engine/stream/stream_config_json.h"
#include "engine/text/quoted.h"

namespace rubus {

namespace {

RequestOrigin origin_for_command(const ApiCall& call) {
  return call.context.metadata->understands(feature::request_origins) ? call.origin()
                                                                      : RequestOrigin();
}

// Calls `use` with the account's other streams that share their limits with `config`.
template <class Use>
void for_each_in_tier(const ApiCall& call, const StreamConfig& config, const Use& use) {
  call.context.metadata->latest().for_each_stream(
      call.streams.account.name(), [&](GroupId /*group*/, const CatalogueStream& other) {
        if (other.config.name != config.name &&
            (call.streams.tiers.empty() || other.config.replicas == config.replicas)) {
          use(other.config);
        }
      });
}

std::optional<ApiError> check_tier(const ApiCall& call, const StreamConfig& config) {
  if (call.streams.lacks_tier(config.replicas)) {
    return api_errors::no_tier;
  }
  if (const std::int64_t limit = call.streams.limits_for(config.replicas).max_streams; limit >= 0) {
    std::int64_t count = 0;
    for_each_in_tier(call, config, [&count](const StreamConfig& /*other*/) { ++count; });
    if (count >= limit) {
      return api_errors::too_many_streams;
    }
  }
  return std::nullopt;
}

// Unlike the limit of a whole account, that of a tier counts `max_bytes` once, not per replica.
bool fits_tier(const ApiCall& call, const StreamConfig& config) {
  const AccountJetstream& limits = call.streams.limits_for(config.replicas);
  if ((config.storage == StorageKind::file ? limits.max_file : limits.max_memory) == 0) {
    return false;  // not even a stream without `max_bytes`
  }
  const AccountJetstream* const tier = call.streams.find_tier(config.replicas);
  if (tier == nullptr) {
    return true;
  }
  std::uint64_t reserved = 0;
  for_each_in_tier(call, config, [&](const StreamConfig& other) {
    if (other.storage == config.storage && other.max_bytes > 0 && config.max_bytes > 0) {
      reserved =
          std::min(reserved + static_cast<std::uint64_t>(other.max_bytes), std::uint64_t{1} << 63U);
    }
  });
  return StorageRoom{tier->max_memory, tier->max_file}.can_promise(config, reserved);
}

// Every server holds the configuration of every stream. `before` is null for a new stream.
std::optional<ApiError> check_config_memory(const ApiCall& call, const StreamConfig* before,
                                            const StreamConfig& config) {
  const auto bytes_of = [](const StreamConfig& each) {
    return catalogue_config_bytes(each) + replica_config_bytes(each);
  };
  // An operator can always change limits and replicas, which may be what frees memory.
  constexpr std::uint64_t small_change = 512;
  const std::uint64_t bytes = bytes_of(config);
  const std::uint64_t added = bytes - std::min(bytes, before == nullptr ? 0 : bytes_of(*before));
  const GrowthGate& gate = call.context.growth;
  const std::uint64_t held = GrowthGate::configuration_bytes(
      call.context.metadata->latest().memory_bytes(), gate.own_replicas());
  if (added <= small_change || gate.all_servers_admit({Demand::growth, held, added})) {
    return std::nullopt;
  }
  ++call.context.step.counters.memory_refusals;
  return api_errors::insufficient_resources;
}

// The account and the servers that already hold the stream must be able to reserve `max_bytes`.
std::optional<ApiError> check_reservation(const ApiCall& call, const StreamWanted& wanted) {
  const MetaGroup& metadata = *call.context.metadata;
  const AccountJetstream& limits = call.streams.limits;
  const std::vector<MemberId> full =
      nodes_without_room(metadata.latest(), metadata.rooms(), wanted.account, wanted.config);
  call.context.step.work.charge(wanted.config.max_bytes > 0 ? metadata.latest().streams().size()
                                                            : 0);
  if (!has_room(metadata.latest(), {limits.max_memory, limits.max_file}, wanted.account,
                wanted.config) ||
      !fits_tier(call, wanted.config) ||
      std::ranges::find_first_of(full, wanted.members) != full.end()) {
    return no_room_for(wanted.config);
  }
  return std::nullopt;
}

// An older release that finds a reply address in the metadata log would take it for a subject.
std::string reply_for_command(const ApiCall& call) {
  const MetaGroup& metadata = *call.context.metadata;
  const bool is_understood =
      metadata.commits_at_once() || metadata.understands(feature::reply_addresses);
  return std::string(is_understood ? call.reply : read_reply_address(call.reply).subject);
}

bool is_unrecovered(const ApiCall& call, std::string_view name) {
  return call.streams.find(name) == nullptr && call.table.has_lost(call.streams, name);
}

// A stream that an older release gave such a destination can still be changed in other ways.
std::optional<ApiError> check_republish(const ApiCall& call, const StreamConfig* current,
                                        const StreamConfig& wanted) {
  if (!wanted.republish.has_value() ||
      (current != nullptr && current->republish == wanted.republish) ||
      is_valid_destination(wanted.republish->destination, call.streams.account.is_system())) {
    return std::nullopt;
  }
  return api_errors::stream_invalid_config.with("republish destination " +
                                                in_quotes(wanted.republish->destination) +
                                                " is a reserved subject");
}

std::optional<ApiError> complete_request(const ApiCall& call, StreamRequest& request,
                                         const StreamRules& rules) {
  if (auto error = complete(request.config, rules)) {
    return error;
  }
  const Catalogue& catalogue = call.context.metadata->latest();
  const auto find = [&](std::string_view name) {
    const CatalogueStream* const stream =
        catalogue.find(catalogue.find(call.streams.account.name(), name));
    return stream == nullptr ? nullptr : &stream->config;
  };
  if (auto error = check_republish(call, find(request.config.name), request.config)) {
    return error;
  }
  return complete_from_origins(request.config, find, request.pedantic);
}

// Limits on the MQTT state stream would delete acknowledged messages. `current` is null for a new
// stream.
std::optional<ApiError> check_mqtt_state(const StreamConfig* current, const StreamConfig& wanted) {
  if (wanted.name != mqtt_state::state_stream_name) {
    return std::nullopt;
  }
  StreamConfig allowed = current == nullptr ? StreamConfig() : *current;
  allowed.replicas = wanted.replicas;
  allowed.has_placement = wanted.has_placement;
  allowed.placement = wanted.placement;
  allowed.compression = wanted.compression;
  allowed.metadata = wanted.metadata;
  if (allowed == wanted) {
    return std::nullopt;
  }
  return api_errors::stream_invalid_config.with(
      "this stream is reserved for MQTT: only its replicas, placement, compression and metadata "
      "can be changed");
}

void create_stream(ApiCall& call) {
  const MetaGroup* const metadata = call.find_metadata();
  StreamRequest request;
  if (metadata == nullptr ||
      call.refuses(read_stream_request(call.body, call.is_strict(), request)) ||
      call.refuses(check_mqtt_state(nullptr, request.config)) ||
      call.refuses(check_new(call.name(0), request.config)) ||
      call.refuses(
          complete_request(call, request, stream_rules(call, request.config, request.pedantic)))) {
    return;
  }
  const GroupId group = metadata->latest().find(call.streams.account.name(), call.name(0));
  const CatalogueStream* const existing = metadata->latest().find(group);
  if (existing == nullptr) {
    if (std::optional<StreamWanted> wanted = assign_new_stream(call, std::move(request.config))) {
      propose_assignment(call, *std::move(wanted), StreamAnswer::created);
    }
    return;
  }
  request.config.durability = existing->config.durability;  // a policy may have changed since
  if (!(existing->config == request.config)) {
    call.refuse(api_errors::stream_name_in_use);
  } else if (!call.refuses(check_available(call.context, group))) {
    propose_assignment(call, current_assignment(group, *existing), StreamAnswer::found);
  }
}

// As in nats-server, a missing stream is reported after the account's rules for `max_bytes`, but
// before its consumer limit.
StreamRules update_rules(const ApiCall& call, const StreamRequest& request) {
  StreamRules rules = stream_rules(call, request.config, request.pedantic);
  if (call.context.metadata->latest().find(call.streams.account.name(), call.name(0)) ==
      GroupId()) {
    rules.max_consumers = 0;
  }
  return rules;
}

// False if a consumer exceeds the new limits, or if the stream's leader is being asked.
bool consumers_fit(ApiCall& call, const StreamWanted& current, const StreamConfig& wanted) {
  constexpr ApiErrorKind violated{500, 10069, "change to limits violates consumers: {err}"};
  const std::int64_t before = current.config.max_consumers;
  const std::int64_t count_max =
      before <= 0 || wanted.max_consumers < before ? wanted.max_consumers : 0;
  const ConsumerLimits& limits = wanted.consumer_limits;
  if (count_max <= 0 && limits == current.config.consumer_limits) {
    return true;
  }
  const StreamHost* const host = call.streams.find(call.name(0));
  const auto& ask = call.context.metadata->ask_consumers_exceeding;
  if (!call.consumers_exceeding.has_value() && ask != nullptr &&
      (host == nullptr || !host->leads())) {
    const auto retry = [kept = call.keep()](std::string_view found) {
      kept->consumers_exceeding = found;
      kept->serve();
    };
    const MetaGroup::Asked asked = ask({current.group, limits, count_max, retry, call.size()});
    if (asked == MetaGroup::Asked::too_often) {
      call.refuse(api_errors::too_many_requests);
    }
    if (asked != MetaGroup::Asked::nobody) {
      return false;
    }
  }
  const std::string names = call.consumers_exceeding.value_or(
      host == nullptr ? std::string()
                      : names_exceeding(host->state().consumers(), limits, count_max));
  if (!names.empty()) {
    call.refuse(violated.with(names));
  }
  return names.empty();
}

void update_stream(ApiCall& call) {
  if (StreamHost* const host = call.streams.find(call.name(0));
      host != nullptr && call.context.metadata->commits_at_once() && host->is_busy()) {
    call.retry_later(*host);
    return;
  }
  const MetaGroup* const metadata = call.find_metadata();
  StreamRequest request;
  if (metadata == nullptr ||
      call.refuses(read_stream_request(call.body, call.is_strict(), request)) ||
      call.refuses(complete_request(call, request, update_rules(call, request))) ||
      call.refuses(check_name(call.name(0), request.config))) {
    return;
  }
  std::optional<StreamWanted> wanted =
      find_assignment(call, call.streams.account.name(), call.name(0));
  if (!wanted.has_value() || call.refuses(check_mqtt_state(&wanted->config, request.config)) ||
      call.refuses(check_update(wanted->config, request.config)) ||
      call.refuses(check_available(call.context, wanted->group)) ||
      !consumers_fit(call, *wanted, request.config) ||
      call.refuses(
          resolve_settings(call.context, wanted->account, &wanted->config, request.config))) {
    return;
  }
  const StreamConfig before = std::exchange(wanted->config, std::move(request.config));
  const StreamConfig& config = wanted->config;
  if (call.refuses(check_growth(call, before, *wanted)) ||
      call.refuses(
          check_subject_overlap(call.context, metadata->latest(), wanted->account, config)) ||
      (config.subjects != before.subjects && call.refuses(check_unserved_subjects(call, config)))) {
    return;
  }
  const bool is_moved =
      before.has_placement != config.has_placement || !(before.placement == config.placement);
  const bool is_scaled = before.replicas != config.replicas;
  if (is_moved && is_scaled) {
    call.refuse(api_errors::move_and_scale);
  } else if (is_moved
                 ? !call.refuses(place_replicas(call.context, *wanted))
                 : !is_scaled || !call.refuses(place_requested_replicas(call.context, *wanted))) {
    propose_assignment(call, *std::move(wanted), StreamAnswer::updated);
  }
}

void delete_stream(ApiCall& call) {
  MetaGroup* const metadata = call.find_metadata();
  if (metadata == nullptr || call.refuses(check_empty(call.body))) {
    return;
  }
  if (is_unrecovered(call, call.name(0))) {
    call.log_removal("Deleting stream");
    call.table.give_up_lost(call.streams, call.name(0));
    call.answer(nullptr, [](JsonWriter& json) { json.truth("success", true); });
  } else if (const auto stream =
                 find_assignment(call, call.streams.account.name(), call.name(0), true)) {
    call.log_removal("Deleting stream");
    metadata->propose(StreamUnwanted{stream->group, stream->account, reply_for_command(call),
                                     origin_for_command(call)});
  }
}

void name_streams(ApiCall& call) {
  const MetaGroup* const metadata = call.find_metadata();
  StreamListRequest request;
  const auto selected = metadata == nullptr ? std::nullopt : select_streams(call, request);
  if (!selected.has_value()) {
    return;
  }
  const std::vector<GroupId>& groups = *selected;
  const std::vector<std::string> unserved =
      request.subject.empty() ? unserved_streams(call) : std::vector<std::string>();
  const auto name_at = [&](std::uint64_t at) -> std::string_view {
    if (at >= groups.size()) {
      return unserved[at - groups.size()];
    }
    return metadata->certain().find(groups[at])->config.name;
  };
  call.answer(nullptr, [&](JsonWriter& json) {
    write_stream_names(json, groups.size() + unserved.size(), request.offset, name_at);
  });
}

// Works for an account that is no longer configured, too.
void purge_account(ApiCall& call) {
  MetaGroup* const metadata = call.find_metadata();
  if (metadata == nullptr) {
    return;
  }
  const std::string account(call.name(0));
  std::vector<GroupId> groups;
  metadata->latest().for_each_stream(
      account,
      [&groups](GroupId group, const CatalogueStream& /*stream*/) { groups.push_back(group); });
  bool has_committed_streams = false;
  metadata->certain().for_each_stream(
      account,
      [&](GroupId /*group*/, const CatalogueStream& /*stream*/) { has_committed_streams = true; });
  if (groups.empty() && has_committed_streams) {  // their deletion may yet be undone
    call.refuse(api_errors::cluster_not_available);
    return;
  }
  call.context.step.log(LogLevel::warning,
                        "JetStream purges account " + in_quotes(account) +
                            ", streams: " + number_text(std::uint64_t{groups.size()}) + ", " +
                            std::string(call.sender));
  RequestOrigin origin = call.origin();
  origin.account = call.streams.account.name();
  const bool has_origins = metadata->understands(feature::request_origins);
  // The leader that commits the last deletion replies.
  const bool replies_at_commit = has_origins && !groups.empty() && !call.reply.empty();
  for (const GroupId group : groups) {
    StreamUnwanted command{group, account, {}};
    if (replies_at_commit && group == groups.back()) {
      command.reply = reply_for_command(call);
      command.origin = origin;
    } else if (has_origins) {
      command.origin.account = origin.account;
    }
    metadata->propose(command);
  }
  call.table.delete_lost_if([&account](LogId /*log*/, const StreamTable::Lost& lost) {
    return lost.holds_name && lost.account == account;
  });
  if (!replies_at_commit) {
    answer_account_purge(call.context, call.table, call.reply, origin);
  }
}

constexpr auto lifecycle_table = std::to_array<ApiEndpoint>({
    {"STREAM.CREATE.*", "stream_create", "", create_stream},
    {"STREAM.UPDATE.*", "stream_update", "", update_stream},
    {"STREAM.DELETE.*", "stream_delete", "", delete_stream},
    {"STREAM.NAMES", "stream_names", R"(,"total":0,"offset":0,"limit":0,"streams":null)",
     name_streams},
    {"ACCOUNT.PURGE.*", "account_purge", "", purge_account, true},
});

}  // namespace

std::span<const ApiEndpoint> lifecycle_endpoints() { return lifecycle_table; }

std::optional<StreamWanted> assign_new_stream(ApiCall& call, StreamConfig config) {
  const MetaGroup& metadata = *call.context.metadata;
  if (metadata.expects_streams()) {
    call.refuse(api_errors::cluster_not_available);
    return std::nullopt;
  }
  if (is_unrecovered(call, config.name)) {
    call.refuse(
        api_errors::stream_invalid_config.with("a stream with this name exists but could not be "
                                               "recovered: restore its files, or delete it"));
    return std::nullopt;
  }
  const Catalogue& catalogue = metadata.latest();
  const CatalogueStream* const replaced =
      catalogue.find(catalogue.find(call.streams.account.name(), config.name));
  StreamWanted wanted{
      {}, call.streams.account.name(), call.context.step.wall, std::move(config), {}, {}};
  if (replaced != nullptr) {
    wanted.members = replaced->members;  // so that their present load is no obstacle
  }
  if (call.refuses(resolve_settings(call.context, wanted.account, nullptr, wanted.config)) ||
      call.refuses(check_tier(call, wanted.config)) ||
      call.refuses(check_config_memory(call, replaced == nullptr ? nullptr : &replaced->config,
                                       wanted.config)) ||
      call.refuses(check_reservation(call, wanted)) ||
      call.refuses(check_subject_overlap(call.context, catalogue, wanted.account, wanted.config)) ||
      call.refuses(check_unserved_subjects(call, wanted.config)) ||
      call.refuses(place_requested_replicas(call.context, wanted))) {
    return std::nullopt;
  }
  return wanted;
}

std::optional<StreamWanted> find_assignment(ApiCall& call, std::string_view account,
                                            std::string_view name, bool includes_restoring) {
  const MetaGroup& metadata = *call.context.metadata;
  const GroupId group = metadata.latest().find(account, name);
  if (group == GroupId() && account == call.streams.account.name() &&
      call.refuses(check_unserved(call, name))) {
    return std::nullopt;
  }
  if (group == GroupId() ||
      (metadata.latest().find(group)->config.is_restoring && !includes_restoring)) {
    call.refuse(metadata.expects_streams() ? api_errors::cluster_not_available
                                           : api_errors::stream_not_found);
    return std::nullopt;
  }
  return current_assignment(group, *metadata.latest().find(group));
}

std::optional<std::vector<GroupId>> select_streams(ApiCall& call, StreamListRequest& request) {
  if (call.refuses(read_request(call.body, call.is_strict(), request))) {
    return std::nullopt;
  }
  std::vector<GroupId> groups;
  const Catalogue& catalogue = call.context.metadata->certain();
  const std::string& account = call.streams.account.name();
  const std::span subject(&request.subject, 1);
  const auto select = [&](GroupId group, const CatalogueStream& stream) {
    call.context.step.work.charge(1);
    if (!stream.config.is_restoring &&
        (request.subject.empty() || subjects_collide(stream.config.subjects, subject))) {
      groups.push_back(group);
    }
  };
  if (!is_valid_literal(request.subject)) {
    catalogue.for_each_stream(account, select);
    return groups;
  }
  // Clients find a stream this way before they subscribe. At most one matches.
  for (const GroupId group : catalogue.stream_index().overlap_candidates(account, subject)) {
    select(group, *catalogue.find(group));
  }
  return groups;
}

std::optional<ApiError> check_growth(const ApiCall& call, const StreamConfig& before,
                                     const StreamWanted& wanted) {
  const StreamConfig& config = wanted.config;
  const bool changes_tier = !call.streams.tiers.empty() && config.replicas != before.replicas;
  if (auto error = changes_tier ? check_tier(call, config) : std::nullopt) {
    return error;
  }
  if (auto error = check_config_memory(call, &before, config)) {
    return error;
  }
  const bool reserves_more =
      changes_tier || config.max_bytes > before.max_bytes || config.replicas > before.replicas;
  return reserves_more ? check_reservation(call, wanted) : std::nullopt;
}

void propose_assignment(ApiCall& call, StreamWanted wanted, StreamAnswer answer) {
  wanted.reply = reply_for_command(call);
  wanted.answer = answer;
  wanted.origin = origin_for_command(call);
  if (wanted.account != call.streams.account.name()) {
    wanted.origin.account = call.streams.account.name();
  }
  const Catalogue& catalogue = call.context.metadata->latest();
  const std::uint64_t before = catalogue.memory_bytes();
  const std::uint64_t replica_bytes = replica_config_bytes(wanted.config);
  call.context.metadata->propose(CatalogueCommand(std::move(wanted)));
  if (catalogue.memory_bytes() > before) {
    call.context.growth.charge_locally(catalogue.memory_bytes() - before + replica_bytes);
  }
}

}  // namespace rubus
