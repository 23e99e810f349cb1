// The group that keeps the catalogue, as operators know it: who leads JetStream in this cluster,
// and how far the others are.
//
// "meta" of /varz and STATSZ, "meta_cluster" of /jsz: the same members in the same order. What is
// not known here is left out: the bytes behind the last checkpoint, and when it was made. A server
// that keeps its streams alone has no such group and leads itself.
#pragma once

#include <cstdint>
#include <string_view>

#include "engine/jetstream/jetstream.h"
#include "engine/monitor/document.h"
#include "engine/text/json_writer.h"

namespace rubus {

struct CatalogueStream;

// Heartbeats name the others only if they come from the leader.
enum class MetaForm : std::uint8_t { document, heartbeat };

// By the name of its server; empty: nobody leads, or there is no such group.
std::string_view meta_leader(const JetStream& jetstream);
std::string_view meta_cluster_name(const JetStream& jetstream);  // empty without such a group
std::uint64_t streams_without_majority(const JetStream& jetstream);
std::uint64_t under_replicated_streams(const JetStream& jetstream);
bool is_meta_leader(const JetStream& jetstream);
// Groups that this server keeps with others, with that of the catalogue.
std::uint64_t shared_groups(const JetStream& jetstream);

// Moves `group` to the next stream of the cluster metadata. Null at the end, or without a cluster.
const CatalogueStream* next_assignment(const JetStream& jetstream, GroupId& group);

void write_meta_group(JsonWriter& json, std::string_view key, const JetStream& jetstream,
                      MetaForm form);

// "conflicting_streams": standalone streams that the cluster could not adopt, if there are any.
void write_stream_conflicts(JsonWriter& json, const JetStream& jetstream);
// "unreachable_streams": up to 1,000 local streams of accounts without JetStream, if there are any.
void write_unreachable_streams(JsonWriter& json, const JetStream& jetstream);
// "waiting_streams": up to 1,000 whose leader this server no longer waits for, if there are any.
PageStage waiting_streams_stage();
// "remote_streams": up to 1,000 without a replica here. Their state is that of the previous call.
PageStage remote_streams_stage();

}  // namespace rubus
