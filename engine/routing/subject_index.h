// SubjectIndex: the subscriptions of one account, found by the subject of a message.
//
// Subscriptions without wildcards live in a hash table keyed by subject, those with wildcards in a
// trie of tokens; a match is one look-up and one walk. Borrows Subscriptions, owns only nodes.
// Invariants: a subscription is in at most one place; match() returns each matching subscription
// exactly once; queue members are grouped by queue name over all matching subjects.
// The order within a result follows insertion history, never addresses.
// Source: client_protocol.md §2 and §5; equality with the brute-force matcher is property-tested.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/lookup.h"
#include "engine/routing/subscription.h"

namespace rubus {

struct QueueMatch {
  std::string_view name;                // text of the first member
  std::vector<Subscription*> members;   // clients of this shard
  std::vector<Subscription*> remotes;   // peers with members behind them
  std::vector<Subscription*> imported;  // leaf nodes of accounts that import the stream
};

struct MatchResult {
  std::vector<Subscription*> plain;  // clients
  std::vector<QueueMatch> queues;
  std::vector<Subscription*> peers;     // plain interest behind a peer; a peer may come up twice
  std::vector<Subscription*> services;  // the engine itself
  bool has_imported_streams = false;    // `plain` has shadows that are for streams
  std::uint64_t seed = 0;               // of the next
  LookupMap<std::string_view, std::size_t, SeededHash> by_name;  // of `queues`, if they are many

  bool empty() const {
    return plain.empty() && queues.empty() && peers.empty() && services.empty();
  }
  std::size_t fanout() const {
    return plain.size() + queues.size() + peers.size() + services.size();
  }
  // Heap that it holds, also what is left of a larger one.
  std::size_t bytes() const;
  void clear() {
    plain.clear();
    queues.clear();
    peers.clear();
    services.clear();
    has_imported_streams = false;
    by_name.clear();
  }
  void add(Subscription* subscription);

 private:
  QueueMatch& queue_of(const Subscription& subscription);
};

class SubjectIndex {
 public:
  explicit SubjectIndex(std::uint64_t seed);
  ~SubjectIndex();
  SubjectIndex(const SubjectIndex&) = delete;
  SubjectIndex& operator=(const SubjectIndex&) = delete;

  // The subject must be valid.
  void insert(Subscription* subscription);
  void remove(Subscription* subscription);

  // Adds to `result` all subscriptions that want a message on `subject`; wildcards in it count
  // as text, an empty token matches nothing. Returns the size of the prefix that decided it,
  // which may exceed the subject. A subject with that prefix, as many tokens and no empty one has
  // the same result, unless has_literal() is true for it.
  std::size_t match(std::string_view subject, MatchResult& result) const;
  bool has_literal(std::string_view subject) const { return find_literal(subject) != nullptr; }

  using Predicate = bool (*)(const Subscription&);
  bool hides() const { return is_hidden_ != nullptr; }
  // From now on match() omits the subscriptions for which `is_hidden` is true; null: none. Call it
  // again whenever its answer changes for one of them.
  void hide(Predicate is_hidden) {
    is_hidden_ = is_hidden;
    ++changes_;
    ++wildcard_generation_;
  }

  std::size_t size() const { return size_; }
  std::uint64_t changes() const { return changes_; }
  // Changes whenever a wildcard subscription comes or goes, and with hide(); literal ones change
  // only results for their own subject.
  std::uint64_t wildcard_generation() const { return wildcard_generation_; }

  template <class V>
  void visit(V& v) const {
    v("subscriptions", size_);
    v("wildcard_generation", wildcard_generation_);
  }

 private:
  static constexpr std::size_t size_classes = 64;

  struct Node;

  struct SubjectHash {
    using is_transparent = void;
    std::uint64_t seed = 0;
    std::size_t operator()(std::string_view text) const { return hash_of(text, seed); }
    std::size_t operator()(const Subscription* sub) const { return hash_of(sub->subject(), seed); }
  };
  struct SubjectEqual {
    using is_transparent = void;
    static std::string_view text_of(std::string_view text) { return text; }
    static std::string_view text_of(const Subscription* sub) { return sub->subject(); }
    template <class A, class B>
    bool operator()(const A& a, const B& b) const {
      return text_of(a) == text_of(b);
    }
  };

  Subscription* find_literal(std::string_view subject) const {
    Subscription* const* const head =
        literals_by_size_[subject.size() % size_classes] == 0 ? nullptr : literals_.find(subject);
    return head == nullptr ? nullptr : *head;
  }
  void add_chain(Subscription* head, MatchResult& result) const;
  void insert_literal(Subscription* subscription);
  void remove_literal(Subscription* subscription);
  void insert_wildcard(Subscription* subscription);
  void remove_wildcard(Subscription* subscription);

  const std::uint64_t seed_;
  LookupSet<Subscription*, SubjectHash, SubjectEqual> literals_;  // head of each subject's chain
  std::array<std::uint32_t, size_classes> literals_by_size_{};    // spares most misses their hash
  std::unique_ptr<Node> root_;
  Predicate is_hidden_ = nullptr;
  // Used within match() alone, kept so that it allocates nothing.
  mutable std::vector<const Node*> current_;
  mutable std::vector<const Node*> following_;
  std::size_t size_ = 0;
  std::uint64_t changes_ = 0;
  std::uint64_t wildcard_generation_ = 0;
};

}  // namespace rubus
