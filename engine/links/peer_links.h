// PeerLinks: the links whose other end is known, and what each of them is told of wishes.
//
// A link joins when its handshake is over and is then told the whole interest; from then on each
// change of a count that it can see becomes one line. What a peer can see:
//   route           own clients and siblings (RS+), leaf clusters at this server (LS+); not of a
//                   hub that this server joined: the others join it themselves
//   sibling         of shard 0: everything but siblings; of the others: own clients
//   leaf, as hub    everything but what came from its own cluster
//   hub, as leaf    own clients, siblings, and leaf clusters at this server
// Links are told in the order in which they joined.
// Source: cluster_protocol.md sections C and D; architecture.md section 5.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/base/time.h"
#include "engine/links/subscriber_pacing.h"
#include "engine/routing/interest.h"
#include "engine/seam/input.h"

namespace rubus {

class Account;
class PeerLink;
class SubjectMappings;

InterestSide side_of(const Subscription& subscription);
// Of a peer's subscription.
ConnectionKind peer_kind_of(const Subscription& subscription);
bool peer_reads_paths(const Subscription& subscription);
// Of any kind, shadows included.
bool is_of_closed_connection(const Subscription& subscription);

class PeerLinks {
 public:
  void join(PeerLink& link);
  void leave(PeerLink& link);
  const std::vector<PeerLink*>& all() const { return links_; }
  // How many have joined or left.
  std::uint64_t changes() const { return changes_; }

  // When this server last closed a route or a leaf connection for its silence. The clients behind
  // it may still be connected, and do not know what it has lost (ADR 121).
  void note_silent_peer(Instant now) { silent_at_ = now; }
  std::optional<Instant> silent_at() const { return silent_at_; }

  // A route has many more subscription changes to apply. Tells the other shards too.
  void note_interest_backlog(Instant now);
  SubscriberPacing& subscriber_pacing() { return subscriber_pacing_; }

  // Some other shard of the process lags.
  bool has_full_sibling() const;

  // A count of `account` changed: tells who can see it.
  void on_change(Account& account, const InterestChange& change) const;
  // The mappings of `account` have changed, and with them the groups that leaf connections hear of.
  void on_mappings(const Account& account, const SubjectMappings& before) const;
  // Whether the permissions that a hub has given `account` exclude this subscription.
  bool hub_forbids(const Account* account, std::string_view subject, std::string_view queue) const;
  // Whether this shard has joined that cluster as a leaf node.
  bool is_hub(OriginNumber cluster) const;

  // All other shards hear how many clients of `account` this one has.
  void tell_connections(const Account& account) const;

  // Pings every other shard for `client`. Each answers once it has applied everything that this
  // shard sent before. False: there is no other shard.
  bool sync_shards(ConnectionId client);
  // The next client whose ping all shards have answered.
  std::optional<ConnectionId> take_synced_client();

  // Names of leaf clusters as numbers, for as long as somebody uses them: each acquire_origin() has
  // its release_origin(), after which the number may come to mean another name.
  OriginNumber acquire_origin(std::string_view name);
  void release_origin(OriginNumber number);
  // 0: the name is empty, or nobody uses it.
  OriginNumber find_origin(std::string_view name) const;
  std::string_view origin_name(OriginNumber number) const;

 private:
  struct Origin {
    std::string name;
    std::uint64_t users = 0;
  };

  std::vector<PeerLink*> links_;
  std::uint64_t changes_ = 0;
  std::optional<Instant> silent_at_;
  SubscriberPacing subscriber_pacing_;
  std::deque<ConnectionId> syncing_clients_;  // oldest first; a client waits for one ping at a time
  SortedMap<std::string, OriginNumber> origin_numbers_;
  std::vector<Origin> origins_;  // by number - 1
  std::vector<OriginNumber> free_origins_;
};

}  // namespace rubus
