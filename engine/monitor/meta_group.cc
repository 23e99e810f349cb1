#include "engine/monitor/meta_group.h"

#include <algorithm>

#include "engine/jetstream/api/offline_stream.h"
#include "engine/jetstream/catalogue/replicas.h"
#include "engine/jetstream/replication/replication.h"
#include "engine/meta/lost_quorum.h"
#include "engine/meta/shared_log.h"
#include "engine/monitor/document_writer.h"
#include "engine/text/go_text.h"

namespace rubus {

namespace {

constexpr std::uint64_t work_per_assignment = 8;

// Null: this server keeps its streams alone, or has not read yet what it stored.
const RaftGroup* find_meta_group(const JetStream& jetstream) {
  const Replication* const shared = jetstream.replication();
  return shared == nullptr ? nullptr : shared->groups().find(catalogue_group);
}

void write_reported_state(JsonWriter& json, const Replication& cluster, GroupId group) {
  for (const auto& [member, peer] : cluster.reports().peers()) {
    const auto found = peer.report.streams.find(group);
    if (found == peer.report.streams.end()) {
      continue;
    }
    const StreamSummary& summary = found->second;
    json.text("leader", cluster.catalogue().known_name(member));
    json.begin_object("state");
    json.number("messages", summary.messages);
    json.number("bytes", summary.bytes);
    json.number("last_seq", summary.last_sequence);
    json.text("last_ts", go_time_text(summary.last_time));
    json.number("consumer_count", summary.consumers);
    json.end_object();
    return;
  }
}

}  // namespace

std::string_view meta_leader(const JetStream& jetstream) {
  const RaftGroup* const group = find_meta_group(jetstream);
  return group == nullptr ? std::string_view() : jetstream.context().catalogue->leader_of(*group);
}

std::string_view meta_cluster_name(const JetStream& jetstream) {
  return jetstream.replication() == nullptr ? std::string_view()
                                            : jetstream.context().step.cluster_name;
}

std::uint64_t streams_without_majority(const JetStream& jetstream) {
  const Replication* const shared = jetstream.replication();
  if (shared == nullptr) {
    return 0;
  }
  const Catalogue& metadata = shared->catalogue().certain();
  const std::vector<MemberId> present = shared->catalogue().present();
  std::uint64_t count = shared->survivors().offline_count();
  for (const auto& [group, stream] : metadata.streams()) {
    count += is_stream_lost(metadata, group, stream, &present) ? 1U : 0U;
  }
  return count;
}

std::uint64_t under_replicated_streams(const JetStream& jetstream) {
  std::uint64_t count = 0;
  if (const Replication* const shared = jetstream.replication()) {
    const Catalogue& metadata = shared->catalogue().certain();
    const auto is_known = [&metadata](MemberId member) { return metadata.find(member) != nullptr; };
    for (const auto& [group, stream] : metadata.streams()) {
      count += std::ranges::count_if(stream.members, is_known) < stream.config.replicas ? 1U : 0U;
    }
  }
  return count;
}

bool is_meta_leader(const JetStream& jetstream) {
  const RaftGroup* const group = find_meta_group(jetstream);
  return jetstream.replication() == nullptr ||
         (group != nullptr && group->role() == RaftRole::leader);
}

std::uint64_t shared_groups(const JetStream& jetstream) {
  std::uint64_t count = 0;
  if (const Replication* const shared = jetstream.replication()) {
    shared->groups().for_each([&count](const RaftGroup& group) {
      count += group.membership().voters.size() > 1 ? 1U : 0U;
    });
  }
  return count;
}

const CatalogueStream* next_assignment(const JetStream& jetstream, GroupId& group) {
  if (jetstream.replication() == nullptr) {
    return nullptr;
  }
  const Catalogue::Streams& streams = jetstream.replication()->catalogue().certain().streams();
  const auto found = streams.upper_bound(group);
  if (found == streams.end()) {
    return nullptr;
  }
  group = found->first;
  return &found->second;
}

void write_meta_group(JsonWriter& json, std::string_view key, const JetStream& jetstream,
                      MetaForm form) {
  const RaftGroup* const group = find_meta_group(jetstream);
  if (group == nullptr) {
    return;
  }
  const JetStreamContext& context = jetstream.context();
  const Membership& members = group->membership();
  const CatalogueNode* const leader = context.catalogue->latest().find(group->leader());
  const bool is_brief = form == MetaForm::heartbeat && group->role() != RaftRole::leader;
  json.begin_object(key);
  json.text("name", is_brief ? std::string_view("_meta_") : context.step.cluster_name);
  json.text_if_set("leader", meta_leader(jetstream));
  json.text_if_set("peer", leader == nullptr ? std::string_view() : leader->hash);
  if (!is_brief) {
    write_replicas(json, context, *group);
  }
  json.number("cluster_size", std::uint64_t{members.voters.size() + members.learners.size()});
  json.number("quorum_needed", std::uint64_t{members.quorum()});
  json.number("pending", std::uint64_t{jetstream.waiting_requests()});
  json.number("pending_requests", std::uint64_t{jetstream.waiting_requests()});
  json.number("pending_infos", std::uint64_t{0});
  json.begin_object("snapshot");
  json.number("pending_entries", group->log().last().index - group->checkpoint().at.index);
  json.end_object();
  if (key == "meta_cluster") {
    json.number_if_set("feature_level",
                       std::uint64_t{context.catalogue->certain().feature_level()});
  }
  json.end_object();
}

void write_stream_conflicts(JsonWriter& json, const JetStream& jetstream) {
  const Replication* const cluster = jetstream.replication();
  if (cluster == nullptr || cluster->adoption().conflicts().empty()) {
    return;
  }
  json.begin_array("conflicting_streams");
  for (const StreamAdoption::Conflict& conflict : cluster->adoption().conflicts()) {
    json.begin_object({});
    json.text("account", conflict.account);
    json.text("name", conflict.name);
    json.text("reason", conflict.reason);
    json.end_object();
  }
  json.end_array();
}

void write_unreachable_streams(JsonWriter& json, const JetStream& jetstream) {
  std::size_t count = 0;
  for (const auto& [account, streams] : jetstream.streams().accounts()) {
    if (!jetstream.streams().is_unreachable(*streams)) {
      continue;
    }
    for (const auto& [name, host] : streams->by_name) {
      if (count == NodeReport::streams_max) {
        break;
      }
      if (count++ == 0) {
        json.begin_array("unreachable_streams");
      }
      json.begin_object({});
      json.text("account", account);
      json.text("name", name);
      json.end_object();
    }
  }
  if (count > 0) {
    json.end_array();
  }
}

PageStage waiting_streams_stage() {
  return [group = GroupId(), count = std::size_t{0}](const MonitorFacts& facts,
                                                     PageText& page) mutable {
    const JetStreamContext& context = facts.jetstream.context();
    JsonWriter& json = page.json();
    const CatalogueStream* const stream = next_assignment(facts.jetstream, group);
    if (stream == nullptr || count == NodeReport::streams_max) {
      if (count > 0) {
        json.end_array();
      }
      return true;
    }
    page.charge(work_per_assignment);
    if (context.is_unavailable(group)) {
      if (count++ == 0) {
        json.begin_array("waiting_streams");
      }
      json.begin_object({});
      json.text("account", stream->account);
      json.text("name", stream->config.name);
      json.text("waits_for", awaited_by(context, group, *stream));
      json.end_object();
    }
    return false;
  };
}

PageStage remote_streams_stage() {
  return [group = GroupId(), count = std::size_t{0}, is_open = false](const MonitorFacts& facts,
                                                                      PageText& page) mutable {
    const Replication* const cluster = facts.jetstream.replication();
    JsonWriter& json = page.json();
    if (cluster != nullptr && !std::exchange(is_open, true)) {
      json.begin_array("remote_streams");
    }
    const CatalogueStream* const stream = next_assignment(facts.jetstream, group);
    if (cluster == nullptr || stream == nullptr || count == NodeReport::streams_max) {
      if (is_open) {
        json.end_array();
      }
      return true;
    }
    page.charge(work_per_assignment);
    if (cluster->groups().find(group) == nullptr) {
      ++count;
      cluster->reports().want_stream_summaries();
      json.begin_object({});
      json.text("account", stream->account);
      json.text("name", stream->config.name);
      json.number("replicas", std::uint64_t{stream->members.size()});
      write_reported_state(json, *cluster, group);
      json.end_object();
    }
    return false;
  };
}

}  // namespace rubus
