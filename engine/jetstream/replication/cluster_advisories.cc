#include "engine/jetstream/replication/cluster_advisories.h"

#include "engine/jetstream/catalogue/catalogue_keeper.h"
#include "engine/jetstream/catalogue/replicas.h"
#include "engine/jetstream/context/advisory.h"
#include "engine/jetstream/host/stream_table.h"

namespace rubus {

namespace {

template <class Write>
void advise_system(JetStreamContext& context, std::string_view event, std::string_view type,
                   const Write& write) {
  if (Account* const system = context.accounts.find(context.step.options->system_account)) {
    publish_advisory(context, *system, event, type, write);
  }
}

void advise_about_server(JetStreamContext& context, std::string_view event, std::string_view type) {
  advise_system(context, event, type, [&step = context.step](JsonWriter& json) {
    json.text("server", step.options->identity.server_name);
    json.text("server_id", step.options->identity.server_id);
    json.text("cluster", step.cluster_name);
  });
}

}  // namespace

void advise_meta_leader_elected(JetStreamContext& context) {
  advise_system(context, "DOMAIN.LEADER_ELECTED", "domain_leader_elected",
                [&context](JsonWriter& json) {
                  json.text("leader", context.step.options->identity.node_hash);
                  write_replicas(json, context, context.catalogue->group(), true);
                  json.text("cluster", context.step.cluster_name);
                });
}

void advise_server_removed(JetStreamContext& context) {
  advise_about_server(context, "SERVER.REMOVED", "server_removed");
}

void advise_out_of_storage(JetStreamContext& context) {
  advise_about_server(context, "SERVER.OUT_OF_STORAGE", "server_out_of_space");
}

void advise_api_queue_full(JetStreamContext& context, std::uint64_t dropped) {
  advise_system(context, "API.LIMIT_REACHED", "api_limit_reached", [&](JsonWriter& json) {
    json.text("server", context.step.options->identity.server_name);
    json.number("dropped", dropped);
  });
}

void QuorumWatch::on_leader_changed(GroupId group, MemberId leader) {
  if (leader == MemberId()) {
    leaderless_since_.emplace(group, context_.step.now);
  } else {
    leaderless_since_.erase(group);
  }
}

void QuorumWatch::update() {
  erase_if(leaderless_since_, [this](const auto& each) {
    const bool is_overdue = context_.step.now - each.second >= seconds(5);
    if (is_overdue) {
      advise_quorum_lost(each.first);
    }
    return is_overdue;
  });
}

void QuorumWatch::advise_quorum_lost(GroupId id) {
  const StreamHost* const host = streams_.find(context_.groups->log_of(id));
  if (host == nullptr) {
    return;
  }
  const std::string& stream = host->stream().config().name;
  const auto advise = [&](const std::string& event, std::string_view type,
                          std::string_view consumer) {
    publish_group_advisory(context_, host->account(), event, type, [&](JsonWriter& json) {
      json.text("stream", stream);
      json.text_if_set("consumer", consumer);
      write_replicas(json, context_, host->log().group());
    });
  };
  advise("STREAM.QUORUM_LOST." + stream, "stream_quorum_lost", {});
  const std::string prefix = "CONSUMER.QUORUM_LOST." + stream + ".";
  for (const auto& [name, consumer] : host->consumers()) {
    advise(prefix + name, "consumer_quorum_lost", name);
  }
}

}  // namespace rubus
