// CatalogueKeeper: this node's copy of the catalogue (engine/meta/), and what a node does for it.
//
// The group of the catalogue is formed once, when as many nodes as the configuration names have met
// and none of them knows of an earlier one; the first of them by name writes its first entry.
// Later nodes are taken in by whoever leads. A node whose directory was lost comes back as a new
// member under its old name and takes the place of the old one.
//
// There are two copies: what is certain, by which everybody acts, and what is proposed on top of
// it, by which the leader judges requests. Invariant: certain() is latest() without proposed_.
// Source: architecture.md section 6; thesis section 4.
#pragma once

#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "engine/jetstream/catalogue/bootstrap.h"
#include "engine/jetstream/catalogue/cluster_identity.h"
#include "engine/jetstream/catalogue/greeting.h"
#include "engine/jetstream/catalogue/meta_group.h"
#include "engine/jetstream/catalogue/replica_replacer.h"
#include "engine/jetstream/context/jetstream_context.h"
#include "engine/links/member_links.h"
#include "engine/meta/catalogue.h"
#include "engine/meta/catalogue_decoder.h"
#include "engine/meta/saved_catalogue.h"
#include "engine/meta/shared_log.h"
#include "engine/raft/group_table.h"

namespace rubus {

class CatalogueKeeper {
 public:
  CatalogueKeeper(JetStreamContext& context, GroupTable& groups, MemberLinks& links)
      : context_(context), groups_(groups), links_(links) {}

  // ---- start ------------------------------------------------------------------------------------
  // Call in each step until it returns true, and then restore(), which sets halt_reason() if the
  // checkpoint cannot be read.
  bool decode_ahead(std::span<const CheckpointPart> checkpoint) {
    return restored_.add_checkpoint(checkpoint, context_.step.work);
  }
  void restore(std::span<const CheckpointPart> checkpoint);
  void restore_identity(const SaveVote& stored) { identity_.restore(stored); }
  // Everything was found that there is; the group exists from here on.
  void begin();

  // ---- questions --------------------------------------------------------------------------------
  const Catalogue& certain() const { return certain_; }
  const Catalogue& latest() const { return latest_; }
  const RaftGroup& group() const { return *groups_.find(catalogue_group); }
  bool leads() const { return is_leading_ && group().is_leading(); }
  MemberId leader() const { return leader_; }  // 0: nobody is known to lead
  // This node has applied what was committed before the leader's term, or while the node was away.
  bool is_current() const;
  // Somebody took this server out of the cluster; below feature level 2, until it restarts.
  bool is_out() const { return is_dismissed(self()); }
  // Servers that can be reached, though some may have lost what they had: enough for a leader, or
  // all that take part.
  bool has_quorum() const { return reached_voters() >= group().membership().quorum(); }
  bool has_all() const { return reached_voters() == group().membership().voters.size(); }
  // The loss of one more server may cost more than that server: this one is no full member yet, its
  // former self still is, or a stream changes its members.
  // With `skips_stalled`, a change that waits for an absent server does not count.
  bool is_moving_in(bool skips_stalled) const;
  // True if the metadata still has this server's name under the identity of a lost store.
  bool has_former_self() const;
  std::vector<MemberId> present() const;           // nodes that can be reached, with this one
  SortedMap<MemberId, StorageRoom> rooms() const;  // of these
  std::vector<MemberId> avoided() const;
  // Also before a new cluster has set its level, unless an older server keeps it from rising.
  bool expects_streams() const {
    return expects_streams_ && (latest_.feature_level() >= feature::stream_adoption ||
                                !has_peer_below(feature::stream_adoption));
  }
  void set_expects_streams(bool expects) { expects_streams_ = expects; }
  MemberId self() const { return groups_.self(); }
  bool is_connected(MemberId member) const { return links_.find(member) != nullptr; }
  // The level that a connected peer has announced; 0 until its greeting has arrived.
  FeatureLevel peer_level(MemberId member) const;
  bool has_peer_below(FeatureLevel level) const;  // among those that have announced theirs
  // True if the peer has announced less than the committed level, or belongs to another cluster;
  // its link must be closed.
  bool refuses(MemberId member) const;
  // Why this server has stopped applying the metadata log for good; empty while it applies.
  const std::string& halt_reason() const { return halt_reason_; }
  const std::string& bootstrap_problem() const { return bootstrap_.problem(); }
  // Of a server, here or not; empty: nobody knows it.
  std::string_view known_name(MemberId member) const;
  // Who leads a group, by the name of its server; empty: nobody.
  std::string_view leader_of(const RaftGroup& group) const { return known_name(group.leader()); }

  // ---- what is done -----------------------------------------------------------------------------
  // leads() is true.
  void propose(const CatalogueCommand& command);
  void submit(const CatalogueCommand& command);
  bool on_proposal(std::string_view frame);
  void mark_evacuated(MemberId member) {
    propose(NodeEvacuated{member, std::string(process_of(member))});
  }
  // The member is to be here no more: its streams go to others. leads()
  // is true.
  void dismiss(MemberId member);
  // A change that is certain from now on: `command` concerned `group`.
  struct Change {
    GroupId group;
    CatalogueCommand command;
    std::string deleted_name;  // of the stream, if the command deleted one
  };
  std::vector<Change> on(const EntriesCommitted& news);
  std::vector<Change> on(const CommitAdvanced& news);
  void on(const LeaderChanged& news);
  void undo();
  void halt(std::string reason) { halt_reason_ = std::move(reason); }
  void save_checkpoint();
  // Entries up to `index` are committed and applied; the next checkpoint covers Raft's own, too.
  void skip_to(std::uint64_t index) {
    if (proposed_.empty()) {
      certain_.skip_to(index);
    }
  }
  // What the log no longer holds, for a member that needs it; and at the other end.
  const SavedCatalogue& saved() const { return saved_; }
  bool install(CatalogueDecoder snapshot, LogPosition at);

  void on_joined(const MemberNode& node) { greet(node.id); }
  void on_left(const MemberNode& node) { greetings_.erase(node.id); }
  bool on_greeting(MemberId from, std::string_view text);
  // Now and then: whether nodes have come or gone, and what follows of it.
  void look();
  // Continues to replace the replicas of lost servers. True: the group may have news.
  bool continue_placement();

  template <class V>
  void visit(V& v) const {
    v("catalogue", certain_.applied());
    v("nodes", certain_.nodes().size());
    v("streams", certain_.streams().size());
    v("proposed", proposed_.size());
  }

 private:
  struct Proposed {
    std::uint64_t index = 0;
    CatalogueCommand command;
  };

  void store_saved();
  std::size_t reached_voters() const;
  Change commit(std::uint64_t index, CatalogueCommand command);
  std::vector<Change> settle_proposed(std::uint64_t index);
  Greeting own_greeting() const;
  void greet(MemberId to);
  void tell_greeting();
  std::string_view name_of(MemberId member) const;     // of who is there
  std::string_view process_of(MemberId member) const;  // the same
  bool is_here(std::string_view server) const;         // by its name, as whatever member
  bool is_dismissed(MemberId member) const;
  void found_if_complete();
  void choose_founder();
  void know_nodes();
  void take_in(RaftGroup& group);
  void let_go(RaftGroup& group);
  void forget_replaced();
  void raise_feature_level();
  void learn_cluster_id(MemberId from, const Greeting& greeting);
  bool is_foreign(const Greeting& peer) const { return !identity_.difference(peer).empty(); }
  // Sets halt_reason() and returns false if this server does not support the level.
  bool require_level(FeatureLevel level);
  void halt_at_unreadable(const std::string& what);

  JetStreamContext& context_;
  GroupTable& groups_;
  MemberLinks& links_;
  Catalogue certain_;
  Catalogue latest_;
  std::deque<Proposed> proposed_;
  bool is_leading_ = false;
  bool expects_streams_ = false;
  MemberId leader_;
  Instant forget_at_ = Instant::never();  // the members that others have replaced
  SavedCatalogue saved_;
  CatalogueDecoder restored_;
  std::uint64_t saved_at_ = 0;
  SortedMap<MemberId, Greeting> greetings_;
  std::string halt_reason_;
  ClusterIdentity identity_{context_.step};
  Instant next_refusal_log_;  // a refused peer reconnects again and again
  MemberId chosen_;           // who is to begin
  Greeting told_;             // as others know it
  ReplicaReplacer replacer_{context_};
  Bootstrap bootstrap_{context_.step};
};

}  // namespace rubus
