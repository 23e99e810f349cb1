// Who keeps a stream: a pure function of the catalogue, of who is there, and of what is asked for.
//
// Replicas lie on different nodes that have all the tags, on those that keep the fewest so far; of
// equals the one with the smaller number. Of those that keep a stream already, one that cannot be
// reached goes first: the others could not agree on anything without it, nor bring it back. Who
// keeps the fewest streams as the first of their members is to lead.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "engine/meta/catalogue.h"

namespace rubus {

struct PlacementRequest {
  std::size_t replicas = 1;
  std::vector<MemberId> kept;          // keep it already and stay if they can
  std::vector<std::string> tags;       // whatever their case
  std::vector<MemberId> full = {};     // have no room for it (promises.h); who keeps it stays
  std::vector<MemberId> avoided = {};  // chosen only if the others are too few
  // Every added member has a tag with this prefix that no other member has; empty: no such rule.
  std::string unique_tag = {};
  // Servers that may get a replica if the reachable ones are too few but form a majority.
  std::vector<MemberId> offline = {};
  MemberId leader = {};                                       // the last of `kept` to go
  std::optional<std::vector<std::string>> tags_of_kept = {};  // if they need fewer than `tags`
};

bool has_tags(const CatalogueNode& node, const std::vector<std::string>& tags);
// A server with the tag "!jetstream" keeps its replicas, but gets no new ones.
bool refuses_replicas(const CatalogueNode& node);

// Empty: there are not enough nodes. `present`: those that can be reached now.
std::vector<MemberId> place(const Catalogue& catalogue, const std::vector<MemberId>& present,
                            const PlacementRequest& request);

}  // namespace rubus
