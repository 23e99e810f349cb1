#include "engine/jetstream/catalogue/replicas.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "engine/base/text_number.h"
#include "engine/jetstream/catalogue/catalogue_keeper.h"

namespace rubus {

namespace {

Replica follower_of(const RaftGroup& group, const FollowerProgress& each, Instant now) {
  const std::uint64_t last = group.log().last().index;
  Replica replica;
  replica.id = each.id;
  replica.is_current = (each.match + 1 >= group.commit() || group.keeps_up(each)) && each.match > 0;
  replica.silence = each.match == 0 ? Duration() : now - group.heard_at(each);
  replica.lag = last - std::min(last, each.match);
  return replica;
}

// Where nobody leads, this server is one of them.
std::vector<Replica> members_of(const RaftGroup& group, MemberId self) {
  std::vector<Replica> found;
  for (const std::vector<MemberId>* const members :
       {&group.membership().voters, &group.membership().learners}) {
    for (const MemberId each : *members) {
      if (each != self || group.leader().value == 0) {
        found.emplace_back().id = each;
        found.back().is_current = each == self || each == group.leader();
      }
    }
  }
  return found;
}

// Of a server that was removed and had no successor only the number is left; clients refuse a
// replica without a name.
void write_replica(JsonWriter& json, const CatalogueKeeper& catalogue, const Replica& each) {
  const CatalogueNode* const node = catalogue.latest().find(each.id);
  const std::string peer = node == nullptr ? number_text(each.id.value) : node->hash;
  json.begin_object({});
  json.text("name", each.name.empty() ? "Server name unknown at this time (peerID: " + peer + ")"
                                      : std::string(each.name));
  json.truth("current", each.is_current);
  json.truth_if_set("offline", each.is_offline);
  json.number("active", each.silence.nanoseconds);
  json.number_if_set("lag", each.is_current ? std::uint64_t{0} : each.lag);
  json.text("peer", peer);
  json.truth_if_set("pending", each.is_learner);
  json.end_object();
}

}  // namespace

std::vector<Replica> replicas_of(const JetStreamContext& context, const RaftGroup& group) {
  const CatalogueKeeper& catalogue = *context.catalogue;
  std::vector<Replica> found;
  if (group.role() == RaftRole::leader) {
    for (const FollowerProgress& each : group.followers()) {
      found.push_back(follower_of(group, each, context.step.now));
    }
  } else {
    found = members_of(group, catalogue.self());
  }
  for (Replica& each : found) {
    each.name = catalogue.known_name(each.id);
    each.is_offline = each.id != catalogue.self() && !catalogue.is_connected(each.id);
    each.is_learner = group.membership().is_learner(each.id);
    each.is_current = each.is_current && !each.is_offline && !each.is_learner;
  }
  std::sort(found.begin(), found.end(), [](const Replica& a, const Replica& b) {
    return std::pair(a.name, a.id) < std::pair(b.name, b.id);
  });
  return found;
}

void write_replicas(JsonWriter& json, const JetStreamContext& context, const RaftGroup& group,
                    bool with_leader) {
  std::vector<Replica> replicas = replicas_of(context, group);
  if (with_leader) {
    Replica& own = *replicas.emplace(replicas.begin());
    own.id = context.catalogue->self();
    own.name = context.catalogue->known_name(own.id);
    own.is_current = true;
  }
  if (replicas.empty()) {
    return;
  }
  json.begin_array("replicas");
  for (const Replica& each : replicas) {
    write_replica(json, *context.catalogue, each);
  }
  json.end_array();
}

}  // namespace rubus
