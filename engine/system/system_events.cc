#include "engine/system/system_events.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "engine/accounts/account_exports.h"
#include "engine/delivery.h"
#include "engine/monitor/accstatz.h"
#include "engine/monitor/jetstream_stats.h"
#include "engine/monitor/jwt_fields.h"
#include "engine/monitor/snapshot.h"
#include "engine/resolver/account_directory.h"
#include "engine/system/server_json.h"
#include "engine/text/address_text.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

// Another server that said nothing for so long is gone (it would speak every ten seconds).
constexpr Duration server_silence_max = seconds(35);
constexpr Duration heartbeat_max = seconds(10);
// Any user of the system account can invent servers.
constexpr std::size_t servers_max = 1024;
// Numbers of accounts are told anew with every so many heartbeats.
constexpr std::uint32_t account_refresh = 3;

void write_by_kind_if_any(JsonWriter& json, std::string_view key, std::uint64_t clients,
                          std::uint64_t routes, std::uint64_t leafs) {
  if (clients + routes + leafs > 0) {
    write_by_kind(json, key, clients, routes, leafs);
  }
}

void write_routes(JsonWriter& json, const std::vector<RouteRecord>& routes) {
  if (routes.empty()) {
    return;
  }
  json.begin_array("routes");
  for (const RouteRecord& route : routes) {
    const Traffic& traffic = route.connection.traffic;
    json.begin_object({});
    json.number("rid", route.connection.number.value);
    json.text_if_set("name", route.remote_name);
    write_flow(json, "sent", traffic.out_messages, traffic.out_bytes);
    write_flow(json, "received", traffic.in_messages, traffic.in_bytes);
    json.number("pending", route.connection.pending_bytes);
    json.end_object();
  }
  json.end_array();
}

std::string_view account_told(const ConnectionRecord& record) {
  if (!record.account.empty()) {
    return record.account;
  }
  return record.is_leaf ? std::string_view("N/A") : global_account_name;
}

}  // namespace

void SystemEvents::start_heartbeat() {
  context_.output->sample_process = true;
  arm(heartbeat_);
}

void SystemEvents::arm(Duration delay) {
  next_heartbeat_ = context_.now + delay;
  context_.timers.arm({next_heartbeat_, {no_connection_slot, 0}, TimerKind::heartbeat});
}

void SystemEvents::on_timer(const Timer& timer) {
  if (EarlyEvents::owns(timer)) {
    early_events_.on_timer();
    return;
  }
  for (auto at = servers_.begin(); at != servers_.end();) {
    at = context_.now - at->second > server_silence_max ? servers_.erase(at) : std::next(at);
  }
  context_.output->sample_process = true;
  tell_statsz();
  if (heartbeat_ == heartbeat_max && ++quiet_heartbeats_ == account_refresh) {
    quiet_heartbeats_ = 0;
    news_.all_accounts =
        std::any_of(accounts_.all().begin(), accounts_.all().end(),
                    [this](const auto& each) { return are_numbers_wanted(each.first); });
  }
  heartbeat_ = std::min(heartbeat_ * 2, heartbeat_max);
  arm(heartbeat_);
}

void SystemEvents::on_remote(std::string_view id, bool is_shutdown) {
  if (id == context_.options->identity.server_id) {
    return;
  }
  const auto found = servers_.find(id);
  if (is_shutdown) {
    if (found != servers_.end()) {
      servers_.erase(found);
    }
  } else if (found != servers_.end()) {
    found->second = context_.now;
  } else if (servers_.size() < servers_max) {
    servers_.emplace(std::string(id), context_.now);
  }
}

void SystemEvents::tell_statsz() {
  news_.statsz = news_.statsz || outbox_.is_wanted(statsz_subject());
}

void SystemEvents::begin_telling() {
  telling_ = std::exchange(news_, {});
  desk_.gather(std::make_shared<const MonitorQuestion>(), [this](const MonitorFacts& facts) {
    const News news = std::move(*std::exchange(telling_, std::nullopt));
    tell(news, facts);
  });
}

std::string SystemEvents::statsz_subject() const {
  return "$SYS.SERVER." + context_.options->identity.server_id + ".STATSZ";
}

std::string SystemEvents::statsz(const MonitorFacts& facts) {
  const Counters counters = all_counters(facts);
  Traffic all = counters.traffic;
  all.add(counters.route_traffic);
  all.add(counters.leaf_traffic);
  const std::vector<AccountRecord> accounts = all_accounts(facts);
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  json.text("start", go_time_text(context_.started));
  json.number("mem", facts.process.resident_bytes);
  json.number("cores", std::uint64_t{facts.process.cores});
  json.literal("cpu", go_fraction_text(facts.process.cpu_percent_hundredths, 100));
  json.number("connections", counters.connections);
  json.number("total_connections", counters.connections_total);
  json.number("active_accounts",
              static_cast<std::uint64_t>(
                  std::count_if(accounts.begin(), accounts.end(), [](const AccountRecord& account) {
                    return account.connections + account.leafnodes > 0;
                  })));
  json.number("subscriptions", all_subscriptions(facts));
  write_flow(json, "sent", all.out_messages, all.out_bytes);
  write_flow(json, "sent_to_clients", counters.traffic.out_messages, counters.traffic.out_bytes);
  write_flow(json, "received", all.in_messages, all.in_bytes);
  write_flow(json, "received_from_clients", counters.traffic.in_messages,
             counters.traffic.in_bytes);
  json.number("slow_consumers",
              counters.slow_consumers + counters.slow_routes + counters.slow_leafs);
  write_by_kind_if_any(json, "slow_consumer_stats", counters.slow_consumers, counters.slow_routes,
                       counters.slow_leafs);
  json.number_if_set("stale_connections",
                     counters.stale_connections + counters.stale_routes + counters.stale_leafs);
  write_by_kind_if_any(json, "stale_connection_stats", counters.stale_connections,
                       counters.stale_routes, counters.stale_leafs);
  json.number_if_set("stalled_clients", counters.stalled_clients);
  write_routes(json, facts.peers.routes);
  // Servers that are connected count before their first heartbeat.
  json.number("active_servers", std::max<std::uint64_t>(servers_.size(), facts.peers.remotes) + 1);
  if (context_.options->jetstream.enabled) {
    write_jetstream(json, facts.jetstream, context_.options->jetstream, MetaForm::heartbeat);
  }
  json.number("gomaxprocs", std::uint64_t{facts.process.threads});
  json.end_object();
  return text;
}

std::string SystemEvents::account_event(const AccountRecord& account) {
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  write_event_head(json, context_, "account_connections", ++events_);
  write_server(json, "server", context_, outbox_.next_sequence());
  write_account_numbers(json, account);
  json.end_object();
  return text;
}

std::string SystemEvents::client_event(std::string_view type, const ConnectionRecord& record,
                                       std::string_view reason) {
  const bool is_end = record.is_closed();
  const std::string_view account = account_told(record);
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  json.begin_object({});
  write_event_head(json, context_, type, ++events_);
  write_server(json, "server", context_, outbox_.next_sequence());
  json.begin_object("client");
  json.text("start", go_time_text(record.start));
  json.text_if_set("host", host_text(record.remote));
  json.number_if_set("id", record.number.value);
  json.text("acc", account);
  json.text_if_set("user", record.user);
  json.text_if_set("name", record.name);
  json.text_if_set("lang", record.lang);
  json.text_if_set("ver", record.version);
  json.number_if_set("rtt", static_cast<std::uint64_t>(record.round_trip.nanoseconds));
  if (is_end) {
    json.text("stop", go_time_text(record.stop));
  }
  write_user_jwt(json, record, record.is_leaf ? std::string_view(record.account) : account);
  json.text("kind", record.is_leaf ? "Leafnode" : "Client");
  json.text_if_set("client_type", record.client_type());
  json.text_if_set("client_id", record.mqtt_client);
  json.end_object();
  if (is_end) {
    // As the client sees it: what it sent and received.
    write_flow(json, "sent", record.traffic.in_messages, record.traffic.in_bytes);
    write_flow(json, "received", record.traffic.out_messages, record.traffic.out_bytes);
    json.text("reason", reason.empty() ? close_reason_text(record.reason) : reason);
  }
  json.end_object();
  return text;
}

void SystemEvents::tell(const News& news, const MonitorFacts& facts) {
  if (news.statsz) {
    outbox_.publish(statsz_subject(), outbox_.envelope("statsz", statsz(facts)));
  }
  if (news.accounts.empty() && !news.all_accounts) {
    return;
  }
  for (const AccountRecord& account : all_accounts(facts)) {
    const bool is_in_use = account.connections + account.leafnodes > 0;
    if (news.accounts.count(account.name) != 0 ||
        (news.all_accounts && is_in_use && are_numbers_wanted(account.name))) {
      std::string event = account_event(account);
      outbox_.publish("$SYS.SERVER.ACCOUNT." + account.name + ".CONNS", event);
      outbox_.publish("$SYS.ACCOUNT." + account.name + ".SERVER.CONNS", std::move(event));
    }
  }
}

// The system account's JWT may not have been resolved yet.
bool SystemEvents::may_be_exported() const {
  const std::string& name = outbox_.account_name();
  if (!name.empty() && accounts_.directory != nullptr && !accounts_.directory->is_valid(name)) {
    return true;
  }
  const AccountOptions* const system = find_account_options(accounts_.effective(), name);
  return system != nullptr && !system->stream_exports.empty();
}

void SystemEvents::publish(EarlyEvents::Event event) {
  if (event.account.empty()) {
    outbox_.publish(std::move(event.subject), std::move(event.payload));
  } else if (Account* const account = accounts_.find(event.account)) {
    delivery_.publish_internal(*account, OriginKind::event, event.subject, event.payload);
  }
}

// Only an export leads to a stream, whose interest is unknown until it has started.
void SystemEvents::publish_client_event(std::string subject, std::string_view type,
                                        const ConnectionRecord& record) {
  if (early_events_.is_holding() && may_be_exported()) {
    early_events_.add({{}, std::move(subject), client_event(type, record)});
  } else if (outbox_.is_wanted(subject)) {
    outbox_.publish(std::move(subject), client_event(type, record));
  }
}

void SystemEvents::on_connect(const ConnectionRecord& connection) {
  const std::string& account = connection.account;
  tell_account(account);
  publish_client_event("$SYS.ACCOUNT." + account + ".CONNECT", "client_connect", connection);
}

// A client that has not logged in belongs to the global account, as far as is told; a leaf node to
// none, and then its end is no event.
void SystemEvents::on_disconnect(const ConnectionRecord& closed) {
  if (!closed.account.empty()) {
    tell_account(closed.account);
  }
  std::string refused = "$SYS.SERVER." + context_.options->identity.server_id + ".CLIENT.AUTH.ERR";
  if (closed.reason == CloseReason::authentication_failure) {
    publish_client_event(std::move(refused), "client_disconnect", closed);
  }
  if (closed.is_leaf && closed.account.empty()) {
    return;
  }
  std::string subject =
      std::string("$SYS.ACCOUNT.").append(account_told(closed)).append(".DISCONNECT");
  publish_client_event(std::move(subject), "client_disconnect", closed);
}

void SystemEvents::on_shutdown() {
  early_events_.release_all();
  tell_server_event("SHUTDOWN");
}

void SystemEvents::on_callout_refusal(const ConnectionRecord& refused, std::string_view reason) {
  if (const Account* const account = accounts_.find(refused.account)) {
    EarlyEvents::Event event{std::string(account->name()), "$SYS.ACCOUNT.CLIENT.AUTH.ERR",
                             client_event("client_disconnect", refused, reason)};
    early_events_.is_holding() ? early_events_.add(std::move(event)) : publish(std::move(event));
  }
}

// Of the global account they are told only to who asks, as nats-server does.
bool SystemEvents::are_numbers_wanted(const std::string& account) const {
  return account != global_account_name &&
         (outbox_.is_wanted("$SYS.SERVER.ACCOUNT." + account + ".CONNS") ||
          outbox_.is_wanted("$SYS.ACCOUNT." + account + ".SERVER.CONNS"));
}

// The numbers are those of the whole process, so shard 0 tells them; once for all changes of the
// present input.
void SystemEvents::tell_account(const std::string& account) {
  if (context_.options->shard.index == 0 && are_numbers_wanted(account)) {
    news_.accounts.insert(account);
  }
}

void SystemEvents::tell_server_event(std::string_view word) {
  std::string subject =
      "$SYS.SERVER." + context_.options->identity.server_id + "." + std::string(word);
  if (context_.options->shard.index != 0 || !outbox_.is_wanted(subject)) {
    return;
  }
  // The server alone, without an envelope around it.
  std::string text;
  JsonWriter json(text, JsonStyle::compact);
  write_server(json, {}, context_, outbox_.next_sequence());
  outbox_.publish(std::move(subject), std::move(text));
}

}  // namespace rubus
