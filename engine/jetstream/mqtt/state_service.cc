#include "engine/jetstream/mqtt/state_service.h"

#include <algorithm>

#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/jetstream/catalogue/feature_gate.h"
#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/jetstream/mqtt/coordinator/coordinator.h"
#include "engine/jetstream/mqtt/gateway/gateway.h"
#include "engine/jetstream/mqtt/state_stream.h"
#include "engine/jetstream/mqtt/stream_intake.h"
#include "engine/mqtt/workspace.h"

namespace rubus::mqtt_state {

namespace {

// With old metadata it would acknowledge messages without the streams that must store them.
bool may_start_coordinator(const JetStreamContext& context, const StreamHost* host) {
  return host != nullptr && host->serves() &&
         (!host->log().may_fail_over() || context.catalogue->is_current());
}

}  // namespace

StateService::StateService(JetStreamContext& context, StreamTable& streams,
                           std::function<bool()> is_store_open)
    : context_(context),
      streams_(streams),
      is_store_open_(std::move(is_store_open)),
      random_(
          context.step.table_seed ^ static_cast<std::uint64_t>(context.step.started.nanoseconds),
          "mqtt state") {}

StateService::~StateService() = default;

void StateService::start() {
  if (bus_ != nullptr) {
    return;
  }
  gateway_id_ =
      hash_of(context_.step.options->identity.server_name) << 32U | random_.next() >> 32U | 1U;
  context_.mqtt_service = this;
  context_.step.mqtt_workspace->state_figures = [this](std::string_view account) {
    return figures_of(account);
  };
  bus_ = std::make_unique<Bus>(context_);
  intake_ = std::make_unique<StreamIntake>(context_, streams_, *bus_);
  route_sync_ = std::make_unique<RouteSync>(context_.step, *bus_, gateway_id_);
  bus_->listen(bus_->gateway_address(gateway_id_));
  bus_->listen(bus_->all_gateways_address());
  bus_->listen(bus_->streams_address());
}

void StateService::stop() {
  job_.cancel();
  coordinators_.clear();
  bus_.reset();
}

void StateService::count_interest(const Account& account) const {
  if (bus_ != nullptr) {
    bus_->count_interest(account);
  }
}

mqtt::SessionLink& StateService::open(Account& account, const mqtt::SessionRequest& request,
                                      mqtt::SessionClient& client) {
  start();
  std::unique_ptr<Gateway>& gateway = gateways_[account.name()];
  if (gateway == nullptr) {
    gateway =
        std::make_unique<Gateway>(context_, *bus_, *route_sync_, random_, account, gateway_id_,
                                  [this, &account] { return find_table(account.name()); });
    create_at_ = {};
  }
  if (is_serving_) {
    gateway->set_feature_level(feature_level(context_));
  }
  return gateway->open(request, client);
}

StreamHost* StateService::find_host(std::string_view account) const {
  const AccountStreams* const streams = streams_.find_account(account);
  return is_serving_ && streams != nullptr ? streams->find(state_stream_name) : nullptr;
}

bool StateService::remove_session(const StreamHost& host, std::string_view client_id) {
  const auto found = coordinators_.find(host.account().name());
  return found != coordinators_.end() && found->second != nullptr && found->second->leads(&host) &&
         host.serves() && found->second->remove_session(client_id);
}

const SessionTable* StateService::find_table(std::string_view account) const {
  const StreamHost* const host = find_host(account);
  return host == nullptr || host->state().is_loading() ? nullptr
                                                       : host->state().find_mqtt_sessions();
}

void StateService::observe_replicas() {
  for (const auto& [account, times] : store_times_) {
    if (const StreamHost* const host = find_host(account)) {
      times->observe(*host, context_.step.now, context_.peer_clocks);
    }
  }
}

std::optional<mqtt::StateFigures> StateService::figures_of(std::string_view account) const {
  const SessionTable* const table = find_table(account);
  if (table == nullptr) {
    return std::nullopt;
  }
  const Stream& stream = find_host(account)->stream();
  mqtt::StateFigures figures{table->sessions().size(), 0, count_retained(stream),
                             stream.messages().messages(), stream.bytes()};
  for (const auto& [gateway, record] : table->gateways()) {
    figures.connected += record.connections.size();
  }
  return figures;
}

bool StateService::run() {
  // A local exchange takes several passes. What remains makes wake_at() ask for another step.
  constexpr int passes_max = 8;
  is_serving_ = is_store_open_();
  if (bus_ != nullptr) {
    provision();
  }
  find_state_streams();
  if (bus_ == nullptr) {
    return false;
  }
  observe_replicas();
  for (int pass = 0; pass < passes_max && wake_at() <= context_.step.now; ++pass) {
    while (bus_->has_received()) {
      dispatch(bus_->take().view());
    }
    run_coordinators();
    observe_replicas();
    if (is_serving_) {
      intake_->run();
    }
    run_gateways();
  }
  if (context_.step.work.is_spent() && wake_at() <= context_.step.now) {
    context_.step.note_activity("MQTT sessions");
    job_.schedule();
  }
  return true;
}

void StateService::run_gateways() {
  mqtt::Statistics& statistics = context_.step.mqtt_workspace->statistics;
  statistics.degraded_accounts = statistics.unstored_retained = 0;
  route_sync_->run();
  for (const auto& [account, gateway] : gateways_) {
    if (is_serving_) {
      gateway->set_feature_level(feature_level(context_));
    }
    gateway->run();
    statistics.degraded_accounts += gateway->is_degraded() ? 1U : 0U;
    statistics.unstored_retained += gateway->unstored_retained();
  }
  route_sync_->run();
}

void StateService::find_state_streams() {
  if (!is_serving_ || feature_level(context_) < feature::mqtt_sessions) {
    return;
  }
  const Catalogue& catalogue = context_.metadata->certain();
  if (std::exchange(metadata_index_, catalogue.applied()) == catalogue.applied()) {
    return;
  }
  // One lookup for each account that has streams.
  const Catalogue::Names& names = catalogue.names();
  for (auto at = names.begin(); at != names.end();
       at = names.lower_bound({at->first.first + '\0', {}})) {
    if (catalogue.find(at->first.first, state_stream_name) != GroupId()) {
      start();
      if (coordinators_.try_emplace(at->first.first).second) {
        store_times_[at->first.first] = std::make_unique<StoreTimes>();
      }
    }
  }
}

// Needs no timer of its own: a gateway with clients, and a cluster, cause regular steps.
void StateService::provision() {
  const Instant now = context_.step.now;
  const bool may_create = is_serving_ && now >= create_at_;
  for (const auto& [account, gateway] : gateways_) {
    const AccountStreams* const streams = streams_.find_account(account);
    if (streams == nullptr || !streams->is_enabled) {
      gateway->close_links("MQTT requires JetStream, which is not enabled for the account");
    } else if (may_create && !gateway->is_idle()) {
      create_at_ = now + milliseconds(200);
      if (const auto error = create_state_stream(context_, streams_, *streams)) {
        gateway->close_links(*error);
      }
    }
  }
  if (is_serving_ && now >= scale_at_) {
    scale_at_ = now + seconds(1);
    for (const auto& [account, coordinator] : coordinators_) {
      if (const AccountStreams* const streams = streams_.find_account(account)) {
        scale_state_stream(context_, *streams);
      }
    }
  }
}

void StateService::run_coordinators() {
  for (auto& [account, coordinator] : coordinators_) {
    StreamHost* const host = find_host(account);
    if (coordinator != nullptr && !coordinator->leads(host)) {
      coordinator.reset();
    }
    if (coordinator == nullptr && may_start_coordinator(context_, host)) {
      coordinator =
          std::make_unique<Coordinator>(context_, *bus_, random_, *host, *store_times_[account]);
    }
    if (coordinator != nullptr) {
      coordinator->run();
    }
  }
}

void StateService::dispatch(std::string_view bytes) {
  Envelope envelope;
  if (!decode(bytes, envelope)) {
    context_.drops.add(context_.step.options->system_account, {}, "invalid MQTT state message");
    return;
  }
  const auto* const timed = std::get_if<TimedRequest>(&envelope.content);
  if (const Request* const request =
          timed == nullptr ? std::get_if<Request>(&envelope.content) : &timed->request) {
    const auto found = coordinators_.find(envelope.account);
    if (found != coordinators_.end() && found->second != nullptr &&
        found->second->leads(find_host(envelope.account))) {
      found->second->on_request(timed == nullptr ? TimedRequest{*request} : *timed);
    }
  } else if (const auto* const store = std::get_if<StoreRequest>(&envelope.content)) {
    if (is_serving_) {
      intake_->on_request(envelope.account, *store);
    }
  } else if (const auto* const sync = std::get_if<SyncRound>(&envelope.content)) {
    route_sync_->on_message(*sync);
  } else if (const auto gateway = gateways_.find(envelope.account); gateway != gateways_.end()) {
    if (const auto* const frame = std::get_if<Frame>(&envelope.content)) {
      gateway->second->on_frame(*frame);
    } else if (const auto* const reply = std::get_if<StoreReply>(&envelope.content)) {
      gateway->second->on_reply(*reply);
    } else if (const auto* const notice = std::get_if<OutageNotice>(&envelope.content)) {
      gateway->second->on_notice(*notice);
    }
  }
}

bool StateService::has_pending_commands() const {
  return std::ranges::any_of(gateways_,
                             [](const auto& each) { return each.second->has_pending_commands(); });
}

Instant StateService::wake_at() const {
  if (bus_ == nullptr) {
    return Instant::never();
  }
  const Instant now = context_.step.now;
  if (bus_->has_received() || (is_serving_ && intake_->has_work())) {
    return now;
  }
  Instant first = route_sync_->wake_at();
  for (const auto& [account, coordinator] : coordinators_) {
    const StreamHost* const host = find_host(account);
    if (coordinator == nullptr ? may_start_coordinator(context_, host)
                               : !coordinator->leads(host)) {
      return now;
    }
    first = coordinator == nullptr ? first : std::min(first, coordinator->wake_at());
  }
  for (const auto& [account, gateway] : gateways_) {
    first = std::min(first, gateway->wake_at());
  }
  return first;
}

}  // namespace rubus::mqtt_state
