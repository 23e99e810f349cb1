// InterestTable: who wants what in one account, counted by where the wish comes from.
//
// Peers are told of wishes once per subject and queue, however many there are; so each change of
// a subscription becomes a change of a count here, and PeerLinks decides from the counts what each
// peer hears. Kept only where there can be peers (cluster, leaf nodes, shards).
// Weights: a plain subscription counts 1, a queue subscription of a peer its weight.
// Source: cluster_protocol.md sections C and D.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/sorted.h"
#include "engine/routing/subscription.h"

namespace rubus {

enum class InterestSide : std::uint8_t {
  local,        // clients of this shard, and services but for imports
  imports,      // service imports: every server with the same configuration has them
  hub_imports,  // what a hub wants through stream imports: every server that joins it has them
  stand_ins,    // for stream leaders: every server with JetStream has them
  siblings,     // other shards of this process
  routes,       // other servers of the cluster
  leaf_direct,  // a leaf cluster at this server
  leaf_routed,  // a leaf cluster at another server or shard
  leaf_hub,     // a hub that this server joined as a leaf node
};

// Of leaf clusters: of one, or of all together.
struct LeafInterest {
  std::uint64_t direct = 0;
  std::uint64_t routed = 0;
  std::uint64_t hub = 0;

  bool empty() const { return direct == 0 && routed == 0 && hub == 0; }
};

// The part of an interest that cannot respond to requests.
struct Observers {
  std::uint32_t local = 0;
  std::uint32_t siblings = 0;
  std::uint32_t routes = 0;

  bool empty() const { return local == 0 && siblings == 0 && routes == 0; }
};

struct Interest {
  std::uint64_t local = 0;
  std::uint64_t imports = 0;
  std::uint64_t hub_imports = 0;
  std::uint64_t stand_ins = 0;
  std::uint64_t siblings = 0;
  std::uint64_t routes = 0;
  LeafInterest leafs;  // all clusters together
  Observers observers;

  bool empty() const {
    return local == 0 && imports == 0 && hub_imports == 0 && stand_ins == 0 && siblings == 0 &&
           routes == 0 && leafs.empty();
  }
};

// Each leaf cluster. Few, but a peer may name as many as it likes: nothing walks over them for a
// change of one.
using InterestByOrigin = SortedMap<OriginNumber, LeafInterest>;

struct InterestChange {
  std::string_view subject;
  std::string_view queue;
  InterestSide side = InterestSide::local;
  OriginNumber origin = 0;
  Interest before;
  Interest after;
  LeafInterest origin_before;  // of `origin`
  LeafInterest origin_after;
  const InterestByOrigin* origins = nullptr;  // as they are now; null: there are none
};

// Whether any peer can notice: a plain wish is told of with the first and the last only.
bool is_news(const InterestChange& change);

class InterestTable {
 public:
  // Adds `delta` (negative: takes away) to one count. The change is valid until the next call.
  const InterestChange& add(const Subscription& subscription, InterestSide side,
                            std::int64_t delta) {
    return add(subscription, side, delta, subscription.is_observer ? delta : 0);
  }
  const InterestChange& add(const Subscription& subscription, InterestSide side, std::int64_t delta,
                            std::int64_t observers_delta);

  // In the order of subject and queue, until `visit` returns false. Returns false if it did.
  template <class Visit>
  bool for_each_from(std::string_view subject, std::string_view queue, const Visit& visit) const {
    for (auto at = entries_.lower_bound(View{subject, queue}); at != entries_.end(); ++at) {
      if (!visit(at->first.subject, at->first.queue, at->second.interest, at->second.origins)) {
        return false;
      }
    }
    return true;
  }
  std::size_t size() const { return entries_.size(); }

  template <class V>
  void visit(V& v) const {
    v("interest", entries_.size());
    for (const auto& [key, entry] : entries_) {
      v("subject", std::string_view(key.subject));
      v("queue", std::string_view(key.queue));
      v("local", entry.interest.local);
      v("siblings", entry.interest.siblings);
      v("routes", entry.interest.routes);
    }
  }

 private:
  struct View {
    std::string_view subject;
    std::string_view queue;
  };
  struct Key {
    std::string subject;
    std::string queue;
  };
  struct Entry {
    Interest interest;
    InterestByOrigin origins;
  };
  struct Before {
    using is_transparent = void;
    template <class A, class B>
    bool operator()(const A& a, const B& b) const {
      const int order = std::string_view(a.subject).compare(b.subject);
      return order != 0 ? order < 0 : std::string_view(a.queue) < std::string_view(b.queue);
    }
  };

  SortedMap<Key, Entry, Before> entries_;
  InterestChange change_;
};

}  // namespace rubus
