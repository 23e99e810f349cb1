// The state of this server's replicas and of its membership, as /healthz judges it. All functions
// require a cluster.
#pragma once

#include <string>

#include "engine/jetstream/replication/replication.h"
#include "engine/monitor/document.h"

namespace rubus {

bool is_kept_here(const Replication& shared, const CatalogueStream& stream);
bool lacks_account(const MonitorFacts& facts, GroupId id, const CatalogueStream& stream);
// What this server lacks of a stream that it is to keep; empty: nothing.
std::string replica_trouble(const MonitorFacts& facts, GroupId id, const CatalogueStream& stream);
// Not empty if the stream lacks a replica that the meta leader may still assign to this server, or
// if every server needs one and this one, on a new disk, does not qualify.
std::string placement_trouble(const MonitorFacts& facts, GroupId id, const CatalogueStream& stream);
// True while this server joins, or replaces its former self.
bool is_joining(const CatalogueKeeper& keeper);

}  // namespace rubus
