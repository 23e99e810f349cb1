// KnownServers: the servers that have been part of this cluster, so that a server can be recognised
// after a restart. Names do not suffice, because two installations can share them. See ADR 180.
#pragma once

#include <cstdint>

#include "engine/base/sorted.h"
#include "engine/peer/route_info.h"

namespace rubus {

class KnownServers {
 public:
  // For a server that had a route to this one, or that such a server announced.
  void add(const RouteInfo& info);
  // True for the same process, or for the same store. A server without a Rubus store is recognised
  // by its name, and one that also lacks a name by that lack.
  bool contains(const RouteInfo& info) const;

 private:
  SortedSet<std::uint64_t> keys_;  // digests
};

}  // namespace rubus
