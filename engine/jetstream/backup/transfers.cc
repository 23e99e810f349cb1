#include "engine/jetstream/backup/transfers.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "engine/jetstream/api/asset_info.h"
#include "engine/jetstream/api/stream_lifecycle.h"
#include "engine/jetstream/api/unserved_streams.h"
#include "engine/jetstream/backup/backup_errors.h"
#include "engine/jetstream/backup/backup_session.h"
#include "engine/jetstream/backup/restore_capacity.h"
#include "engine/jetstream/backup/restore_session.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/host/stream_table.h"
#include "engine/mqtt_state/protocol.h"
#include "engine/routing/origin_rules.h"
#include "engine/routing/subject.h"
#include "engine/stream/source_rules.h"
#include "engine/stream/stream_config_json.h"

namespace rubus {

namespace {

constexpr std::string_view too_many_transfers = "too many backups and restores are in progress";

bool refuses_level(ApiCall& call, const ApiErrorKind& kind) {
  const bool is_too_low = feature_level(call.context) < feature::backups;
  if (is_too_low) {
    call.refuse(kind.with("this needs feature level 2; upgrade all servers first"));
  }
  return is_too_low;
}

void request_backup(ApiCall& call) { call.transfers->begin_backup(call); }

// An edited backup must not make the MQTT state stream drop messages: no update could undo that.
std::optional<ApiError> check_restored_mqtt_state(const StreamConfig& config) {
  if (config.name == mqtt_state::state_stream_name &&
      (config.max_messages > 0 || config.max_bytes > 0 || config.max_age > Duration() ||
       config.max_messages_per_subject > 0 || config.max_message_size > 0 ||
       config.retention != Retention::limits || config.storage != StorageKind::file ||
       config.is_async || config.is_sealed || !config.origins().empty() || !config.allow_rollup ||
       !config.allow_message_ttl)) {
    return api_errors::stream_invalid_config.with(
        "this stream is reserved for MQTT: restore it with its original configuration");
  }
  return std::nullopt;
}

// Accepts what updates can lead to, although a new stream may not have it.
std::optional<ApiError> complete_restored(const ApiCall& call, RestoreRequest& request) {
  StreamConfig& config = request.config;
  StreamConfig as_new = config;
  as_new.is_sealed = as_new.mirror_direct = false;
  if (auto error = check_new(call.name(0), as_new)) {
    return error;
  }
  // first_seq has an effect only at creation, so it can have been raised above stored messages.
  if (request.state.last_sequence > 0 && request.state.first_sequence < config.first_sequence) {
    config.first_sequence = 0;
  }
  if (auto error = complete(config, stream_rules(call, config, false))) {
    return error;
  }
  if (config.is_sealed) {  // delete markers imply other values, but sealing overrides that
    config.deny_purge = as_new.deny_purge;
    config.allow_rollup = as_new.allow_rollup;
  }
  const Catalogue& catalogue = call.context.metadata->latest();
  return check_source_cycle(config, [&](std::string_view name) {
    const CatalogueStream* const stream =
        catalogue.find(catalogue.find(call.streams.account.name(), name));
    return stream == nullptr ? nullptr : &stream->config;
  });
}

// Always refuses: with "name in use" if it finds no other obstacle.
void answer_replacement_check(ApiCall& call, const RestoreRequest& request,
                              const CatalogueStream* existing) {
  if (existing == nullptr) {
    call.refuse(check_unserved(call, request.config.name).value_or(api_errors::stream_not_found));
  } else if (assign_new_stream(call, request.config).has_value()) {
    call.refuse(check_replacement_capacity(call.context, call.streams, *existing, request)
                    .value_or(api_errors::restore_name_in_use));
  }
}

// The meta leader assigns a hidden stream; its leader continues in Transfers::begin_restore().
void request_restore(ApiCall& call) {
  const MetaGroup* const metadata = call.find_metadata();
  RestoreRequest request;
  if (metadata == nullptr || call.refuses(read_request(call.body, call.is_strict(), request)) ||
      refuses_level(call, api_errors::restore_failed)) {
    return;
  }
  StreamConfig& config = request.config;
  if (config.name.empty()) {
    config.name = call.name(0);
  }
  if (call.refuses(check_restored_mqtt_state(config)) ||
      call.refuses(complete_restored(call, request))) {
    return;
  }
  const GroupId existing = metadata->latest().find(call.streams.account.name(), config.name);
  if (request.replaced_bytes.has_value()) {
    answer_replacement_check(call, request, metadata->latest().find(existing));
    return;
  }
  if (existing != GroupId()) {
    call.refuse(api_errors::restore_name_in_use);
    return;
  }
  config.is_restoring = true;
  if (std::optional<StreamWanted> wanted = assign_new_stream(call, std::move(config))) {
    wanted->created = request.created.value_or(wanted->created);
    propose_assignment(call, *std::move(wanted), StreamAnswer::created);
  }
}

constexpr ApiEndpoint restore_endpoint{"STREAM.RESTORE.*", "stream_restore",
                                       R"(,"deliver_subject":"")", request_restore};
constexpr auto transfer_table = std::to_array<ApiEndpoint>(
    {{"STREAM.SNAPSHOT.*", "stream_snapshot", "", request_backup}, restore_endpoint});

}  // namespace

std::span<const ApiEndpoint> transfer_endpoints() { return transfer_table; }

struct Transfers::Session {
  template <class Kind, class... Arguments>
  explicit Session(std::in_place_type_t<Kind> type, Arguments&&... arguments)
      : kind(type, std::forward<Arguments>(arguments)...) {}

  const Transfer& common() const {
    return *std::visit([](const Transfer& each) { return &each; }, kind);
  }
  bool is_active() const {
    const auto* const restore = std::get_if<RestoreSession>(&kind);
    return restore == nullptr || restore->is_active();
  }

  std::variant<BackupSession, RestoreSession> kind;
};

template <class Kind, class... Arguments>
Kind& Transfers::add(std::uint32_t stream, Arguments&&... arguments) {
  auto session =
      std::make_unique<Session>(std::in_place_type<Kind>, std::forward<Arguments>(arguments)...);
  return std::get<Kind>((by_stream_[stream] = std::move(session))->kind);
}

Transfers::Transfers(JetStreamContext& context, StreamTable& table)
    : context_(context), table_(table) {}

Transfers::~Transfers() = default;

void Transfers::clear() {
  by_stream_.clear();
  job_.cancel();
}

bool Transfers::has_capacity() const {
  constexpr std::uint64_t budget_per_transfer = std::uint64_t{32} << 20U;
  constexpr std::size_t with_ending_max = 256;
  const auto active = static_cast<std::uint64_t>(
      std::count_if(by_stream_.begin(), by_stream_.end(),
                    [](const auto& each) { return each.second->is_active(); }));
  return active <
             std::clamp<std::uint64_t>(context_.step.memory.limit() / budget_per_transfer, 1, 32) &&
         by_stream_.size() < with_ending_max;
}

void Transfers::begin_backup(ApiCall& call) {
  BackupRequest request;
  StreamHost* const host = call.find_stream();
  if (host == nullptr || call.refuses(read_request(call.body, call.is_strict(), request)) ||
      refuses_level(call, api_errors::backup_failed)) {
    return;
  }
  if (!is_valid_literal(request.deliver_subject) ||
      !is_valid_destination(request.deliver_subject, call.streams.account.is_system())) {
    call.refuse(api_errors::backup_subject_invalid);
  } else if (by_stream_.contains(host->number())) {
    call.refuse(api_errors::backup_failed.with("snapshot in progress"));
  } else if (!has_capacity()) {
    call.refuse(api_errors::backup_failed.with(too_many_transfers));
  } else if (!host->stream().trims().empty()) {
    // An archive cannot hold a trim, so a restored stream would keep part of what it removes.
    call.retry_after_trim(*host, host->stream().trims().back());
  } else {
    host->replica().flush_lazy_entries();
    call.answer(host, [host](JsonWriter& json) {
      write_stream_config(json, "config", host->stream().config(), nullptr);
      write_stream_state(json, *host, {});
    });
    add<BackupSession>(host->number(), context_, *host, request, call.origin().client);
  }
}

void Transfers::begin_restore(StreamHost& host, const JetStreamContext::RestoreClient& client) {
  ApiCall call(context_, table_, host.streams());
  call.resume(restore_endpoint, client.inbox, client.origin);
  RestoreRequest request;
  read_request(call.body, false, request);  // the meta leader has validated it
  const std::optional<ApiError> error =
      has_capacity() ? check_restore_capacity(context_, host.streams(), host.stream().config(), 0,
                                              request.state.bytes)
                     : api_errors::restore_failed.with(too_many_transfers);
  if (call.refuses(error)) {
    add<RestoreSession>(host.number(), context_, host, error->description);
    return;
  }
  const RestoreSession& session = add<RestoreSession>(host.number(), call, host, request.state);
  call.answer(&host,
              [&session](JsonWriter& json) { json.text("deliver_subject", session.subject()); });
}

bool Transfers::on_message(const Account& account, std::string_view subject,
                           std::string_view payload, std::string_view reply) {
  for (const auto& [number, session] : by_stream_) {
    if (&session->common().account() == &account &&
        subject.starts_with(session->common().subject())) {
      std::visit([&](auto& each) { each.on_message(subject, payload, reply); }, session->kind);
      return true;
    }
  }
  return false;
}

void Transfers::advance() {
  for (const auto& [number, client] : std::exchange(context_.led_restores, {})) {
    StreamHost* const host = table_.find(number);
    if (host == nullptr || !host->stream().config().is_restoring || by_stream_.contains(number)) {
      continue;
    }
    if (client.has_value() && host->leads()) {
      begin_restore(*host, *client);
    } else {
      add<RestoreSession>(number, context_, *host, "interrupted by a restart or a leader change");
    }
  }
  if (!context_.step.work.is_spent()) {
    worked_at_ = context_.step.now;
  } else if (worked_at_ != context_.step.now) {
    job_.schedule();  // others may spend the allowance of every step
  }
  // The transfer that uses up a step's work goes last in the next step.
  std::vector<std::uint32_t> order;
  order.reserve(by_stream_.size());
  for (const auto& each : by_stream_) {
    order.push_back(each.first);
  }
  std::rotate(order.begin(), std::lower_bound(order.begin(), order.end(), next_turn_), order.end());
  wake_at_ = Instant::never();
  for (const std::uint32_t number : order) {
    next_turn_ = !context_.step.work.is_spent() ? number + 1 : next_turn_;
    const Instant due =
        std::visit([host = table_.find(number)](auto& each) { return each.advance(host); },
                   by_stream_[number]->kind);
    wake_at_ = std::min(wake_at_, due);
    if (due == Instant::never()) {
      by_stream_.erase(number);
    }
  }
}

void Transfers::count_interest(const Account& account) const {
  for (const auto& [number, session] : by_stream_) {
    if (&session->common().account() == &account) {
      session->common().count_interest();
    }
  }
}

}  // namespace rubus
