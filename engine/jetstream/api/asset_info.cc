#include "engine/jetstream/api/asset_info.h"

#include <algorithm>

#include "engine/base/digest.h"
#include "engine/base/text_number.h"
#include "engine/consumer/consumer_config_json.h"
#include "engine/consumer/consumer_config_rules.h"
#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/jetstream/catalogue/replicas.h"
#include "engine/jetstream/host/consuming/dead_letter_mover.h"
#include "engine/jetstream/host/consuming/ordered_delivery.h"
#include "engine/jetstream/host/sourcing/stream_sources.h"
#include "engine/jetstream/host/stream_table.h"
#include "engine/stream/stream_config_json.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

constexpr std::string_view no_time = "0001-01-01T00:00:00Z";

std::string time_text(WallTime time) {
  return time.nanoseconds == 0 ? std::string(no_time) : go_time_text(time);
}

void write_sequences(JsonWriter& json, std::string_view key, const SequencePair& pair) {
  json.begin_object(key);
  json.number("consumer_seq", pair.consumer);
  json.number("stream_seq", pair.stream);
  if (pair.last_active.has_value()) {
    json.text("last_active", go_time_text(*pair.last_active));
  }
  json.end_object();
}

// "desired", while the stream's replicas move.
void write_move(JsonWriter& json, const JetStreamContext& context, GroupId group) {
  const Catalogue& catalogue = context.catalogue->certain();
  if (catalogue.find_move(group) == nullptr) {
    return;
  }
  json.begin_object("desired");
  json.text("name", context.step.cluster_name);
  json.begin_array("replicas");
  for (const MemberId member : catalogue.find(group)->members) {
    if (const CatalogueNode* const node = catalogue.find(member)) {
      json.begin_object({});
      json.text("name", node->server_name);
      json.text("peer", node->hash);
      json.end_object();
    }
  }
  json.end_array();
  json.end_object();
}

// The stream and its mirrors, if it has any.
void write_alternates(JsonWriter& json, const JetStreamContext& context, const StreamHost& host) {
  const std::string& own = host.stream().config().name;
  std::vector<std::string_view> names{own};
  const Catalogue& catalogue = context.catalogue->certain();
  for (const GroupId group : catalogue.stream_index().mirrors_of(host.account().name(), own)) {
    if (const StreamConfig& config = catalogue.find(group)->config; config.name != own) {
      names.emplace_back(config.name);
    }
  }
  if (names.size() == 1) {
    return;
  }
  json.begin_array("alternates");
  for (const std::string_view name : names) {
    json.begin_object({});
    json.text("name", name);
    json.text_if_set("domain", context.step.options->jetstream.domain);
    json.text("cluster", context.step.cluster_name);
    json.end_object();
  }
  json.end_array();
}

void write_key_order(JsonWriter& json, const Consumer& consumer, const OrderedDelivery* order) {
  constexpr std::size_t listed_keys_max = 20;
  json.number("held_back", std::uint64_t{consumer.deferred().held().size()});
  if (order == nullptr) {
    return;
  }
  json.truth("look_ahead_full", order->is_full());
  json.number("num_blocked_keys", order->keys().blocked_keys());
  json.begin_array("blocked_keys");
  for (const KeyOrder::BlockedKey& key : order->keys().most_blocked(listed_keys_max)) {
    const PendingMessage blocker = consumer.pending().find(key.blocker).value_or(PendingMessage());
    json.begin_object({});
    json.text("key", key.name);
    json.number("waiting", key.waiting);
    json.number("stream_seq", key.blocker);
    json.number("deliveries", std::uint64_t{blocker.deliveries});
    json.text("since", time_text(blocker.since));
    json.text("state", consumer.leaving().contains(key.blocker) ? "dead_letter"
                       : blocker.nak_delay.has_value()          ? "nak"
                                                                : "unacknowledged");
    json.end_object();
  }
  json.end_array();
}

void write_extension_state(JsonWriter& json, const ConsumerHost& host) {
  const Consumer& consumer = host.state();
  const ConsumerSettings& settings = consumer.config().settings;
  if (settings == ConsumerSettings() && consumer.deferred().empty()) {
    return;
  }
  json.begin_object("rubus_settings");
  json.text_if_set("dead_letter", settings.dead_letter);
  json.text_if_set("order_by", settings.order_by);
  json.end_object();
  json.begin_object("rubus");
  json.number("redriven", std::uint64_t{consumer.deferred().copies()});
  if (!settings.dead_letter.empty()) {
    json.number("dead_letters_waiting", consumer.dead_letters().waiting());
    json.number("dead_letters_moved", consumer.leaving().moved());
    json.number("dead_letters_lost", consumer.leaving().lost());
    json.text_if_set("dead_letter_error", host.mover() == nullptr ? "" : host.mover()->error());
  }
  if (!settings.order_by.empty()) {
    write_key_order(json, consumer, host.order());
  }
  json.end_object();
}

}  // namespace

std::string raft_group_name(char of, const StreamHost& home, std::string_view consumer) {
  constexpr std::string_view digits =
      "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
  constexpr int digits_shown = 8;
  if (!home.log().may_fail_over()) {
    return {};
  }
  const RaftGroup& group = home.log().group();
  std::string name{of};
  name.append("-R").append(number_text(std::uint64_t{group.membership().voters.size()}));
  name.append(home.stream().config().storage == StorageKind::file ? "F-" : "M-");
  Digest digest;
  digest.add(group.id().value);
  if (!consumer.empty()) {
    digest.add(consumer);
  }
  std::uint64_t rest = digest.value();
  for (int place = 0; place < digits_shown; ++place) {
    name.push_back(digits[rest % digits.size()]);
    rest /= digits.size();
  }
  return name;
}

std::string_view stream_leader(const JetStreamContext& context, const StreamHost& home) {
  return context.catalogue == nullptr ? std::string_view(context.step.options->identity.server_name)
                                      : context.catalogue->leader_of(home.log().group());
}

void write_cluster(JsonWriter& json, const JetStreamContext& context, const StreamHost& home,
                   char of, bool is_single, std::string_view consumer) {
  json.begin_object("cluster");
  if (context.catalogue == nullptr) {
    json.text("leader", stream_leader(context, home));
    json.end_object();
    return;
  }
  const RaftGroup& group = home.log().group();
  json.text("name", context.step.cluster_name);
  if (of == 'S') {
    write_move(json, context, group.id());
  }
  if (is_single || (group.followers().empty() && group.membership().voters.size() <= 1)) {
    json.text_if_set("leader", context.catalogue->leader_of(group));
    json.end_object();
    return;
  }
  json.text("raft_group", raft_group_name(of, home, consumer));
  if (group.leader().value != 0) {
    json.text("leader", context.catalogue->leader_of(group));
    if (home.led_since().nanoseconds != 0) {
      json.text("leader_since", go_time_text(home.led_since()));
    }
  }
  json.truth("system_account", true);
  json.text("traffic_account", context.step.options->system_account);
  write_replicas(json, context, group);
  json.end_object();
}

void write_stream_state(JsonWriter& json, const StreamHost& home, const StreamInfoWishes& wishes) {
  const Stream& stream = home.stream();
  const MessageTable& messages = stream.messages();
  const bool was_used = stream.last_time().nanoseconds != 0 || stream.last_sequence() > 0;
  json.begin_object("state");
  const OversizedStream* const oversized = wishes.oversized;
  const std::uint64_t first = oversized == nullptr ? messages.first() : oversized->first;
  json.number("messages", oversized == nullptr ? messages.messages() : oversized->messages_max());
  json.number("bytes", oversized == nullptr ? stream.bytes() : oversized->bytes);
  json.number("first_seq", was_used ? first : std::uint64_t{0});
  json.text("first_ts", messages.empty() ? std::string(no_time)
                                         : time_text(messages.time_bound(messages.first())));
  json.number("last_seq", stream.last_sequence());
  json.text("last_ts", time_text(stream.last_time()));
  json.number_if_set("num_subjects", std::uint64_t{messages.subjects().size()});
  if (!wishes.subjects_json.empty()) {
    json.literal("subjects", wishes.subjects_json);
  }
  const std::uint64_t deleted = messages.end() - messages.first() - messages.messages();
  if (deleted > 0) {
    json.number("num_deleted", deleted);
    if (!wishes.deleted_json.empty()) {
      json.literal("deleted", wishes.deleted_json);
    }
  }
  json.number("consumer_count", home.state().consumers().counts().listed);
  json.end_object();
}

bool write_stream_info(JsonWriter& json, const JetStreamContext& context, const StreamHost& home,
                       const StreamInfoWishes& wishes) {
  const ApiServer server = context.server();
  write_stream_config(json, "config", home.stream().config(),
                      wishes.form == InfoForm::list ? nullptr : &server);
  json.text("created", go_time_text(home.stream().created()));
  write_stream_state(json, home, wishes);
  if (wishes.form == InfoForm::info) {
    json.text_if_set("domain", context.step.options->jetstream.domain);
  }
  if (context.catalogue != nullptr || wishes.form == InfoForm::info) {
    write_cluster(json, context, home, 'S');
  }
  if (home.sources() != nullptr) {
    home.sources()->write_info(json);
  }
  if (context.catalogue != nullptr && wishes.form == InfoForm::info) {
    write_alternates(json, context, home);
  }
  json.text("ts", go_time_text(context.step.wall));
  return !json.is_full();
}

void write_consumer_info(JsonWriter& json, const JetStreamContext& context, const StreamHost& home,
                         ConsumerHost& host, InfoForm form) {
  const Consumer& state = host.state();
  const ApiServer server = context.server();
  json.text("stream_name", home.stream().config().name);
  json.text("name", state.name());
  json.text("created", go_time_text(state.created()));
  if (form != InfoForm::state) {
    const auto scaled = scaled_with(state.config(), home.stream().config());
    write_consumer_config(json, "config", scaled.has_value() ? *scaled : state.config(),
                          form == InfoForm::list ? nullptr : &server);
  }
  write_sequences(json, "delivered", state.delivered());
  write_sequences(json, "ack_floor", reported_ack_floor(state));
  json.number("num_ack_pending", std::uint64_t{state.pending().unacknowledged()});
  json.number("num_redelivered", std::uint64_t{count_redelivered(state)});
  json.number("num_waiting", std::uint64_t{host.waiting()});
  // Exporters publish every server's value, and dashboards add them up. Autoscalers read the server
  // that `cluster` names, even while it takes over or hands over.
  const bool is_leader = home.log().is_leader();
  json.number("num_pending", is_leader ? state.left() : std::uint64_t{0});
  if (!is_leader) {
    json.number("replica_pending", state.left());
  }
  if (context.catalogue != nullptr) {
    write_cluster(json, context, home, 'C',
                  state.config().replicas == 1 || state.config().in_memory, state.name());
  }
  json.truth_if_set("push_bound", host.is_bound());
  if (const std::optional<WallTime>& until = state.config().pause_until;
      until.has_value() && *until > context.step.wall) {
    json.truth("paused", true);
    json.number("pause_remaining", (*until - context.step.wall).nanoseconds);
  }
  json.text("ts", go_time_text(context.step.wall));
  write_extension_state(json, host);
  if (!state.config().priority_groups.empty()) {  // as in nats-server, all groups share one pin
    json.begin_array("priority_groups");
    json.begin_object({});
    json.text("group", state.config().priority_groups.front());
    json.text_if_set("pinned_client_id", host.pin().id);
    json.text("pinned_ts", time_text(host.pin().since));
    json.end_object();
    json.end_array();
  }
}

}  // namespace rubus
