// LeaderRelay: sends each message for JetStream that enters the cluster at this server to exactly
// one leader, and holds it while there is none. See ADR 78.
//
//               serving notice               end of the round
//   unavailable ─────────────▶ releasing ───────────────────▶ open
//        ▲                         ▲                            │ pausing, resigned,
//        │ no quorum, or too long  │ serving notice             │ or the leader's link closes
//        └───────────────────── waiting ◀───────────────────────┘
//
// An unavailable stream's API requests go to the meta leader, and its other messages follow
// subscriptions. Without a meta leader this server refuses the requests. See ADR 116.
// Invariant: a message is sent to a leader at most once, and never before an earlier held one,
// unless it continues a batch that the pausing leader has open.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/jetstream/relay/relay_target.h"
#include "engine/jetstream/relay/tracked_pulls.h"
#include "engine/routing/leader_router.h"

namespace rubus {

class CatalogueKeeper;
class StreamTable;

class LeaderRelay {
 public:
  // Shorter than the 5 s after which clients give up on a request.
  static constexpr Duration hold_time_max = seconds(4);

  LeaderRelay(JetStreamContext& context, const StreamTable& streams,
              const CatalogueKeeper& catalogue);
  ~LeaderRelay();
  LeaderRelay(const LeaderRelay&) = delete;
  LeaderRelay& operator=(const LeaderRelay&) = delete;

  // See LeaderRouter.
  LeaderChoice choose(Account& account, const MessageSource& source, const PublishCommand& publish,
                      const MatchResult& wanted);
  // Kind::held while the group waits, and Kind::none if it is unavailable.
  LeaderChoice leader_of(GroupId group) const;
  void on_routed_answer(const Account& account, const PublishCommand& publish) {
    if (!pulls_.empty()) {
      pulls_.on_answer(account, publish);
    }
  }

  // `from` is null for a notice of this server.
  void on_notice(PeerLink* from, const LeaderNotice& notice);
  void on_leader_unreachable(const PeerLink& route);
  // Unavailable groups that have a quorum again wait for its election.
  void on_peer_added();
  // The committed metadata of one stream, or of any, has changed.
  void on_assignment(GroupId group) { changed_.insert(group); }
  void on_all_assignments();
  // While the leaders may have changed unnoticed, it holds all messages and gives up on none.
  void suspend();
  void resume() { is_suspended_ = false; }
  void shut_down() {
    pulls_.shut_down([this](GroupId group) { return find(group)->has_leader; });
  }
  // Returns true if it has published something.
  bool end_round();
  Instant wake_at() const;
  // True while it holds messages, and until released ones have had time to get their answers.
  bool has_waiting_senders() const;
  // True if messages that this server has republished may wait for a stream other than `except`.
  bool holds_output(GroupId except) const;
  // Drops all subscriptions and held messages.
  void clear();

 private:
  static constexpr Duration answer_time = milliseconds(500);  // a commit on slow disks

  using Target = RelayTarget;
  using State = RelayTarget::State;
  struct Refusal {
    Account* account = nullptr;
    std::string reply;
    std::string_view status;
  };

  Target* find(GroupId group) const;
  Target& find_or_add(GroupId group);
  Target* target_of_request(const Account& account, std::string_view subject) const;
  LeaderChoice choose_for_routed(Account& account, const MessageSource& source,
                                 const PublishCommand& publish, const MatchResult& wanted);
  LeaderChoice pass_on(Account& account, const MessageSource& source,
                       const PublishCommand& publish);
  Target* target_of(const Account& account, const PublishCommand& publish,
                    const MatchResult& wanted, bool is_request) const;
  LeaderChoice hold(Target& target, Account& account, const MessageSource& source,
                    const PublishCommand& publish);
  bool track_if_pull(const Target& target, Account& account, const PublishCommand& publish);

  void on_serving(Target& target, PeerLink* from, Tenure tenure);
  void on_returned_pull(Target& target, const LeaderNotice& notice);
  void revive(GroupId group);
  void begin_waiting(Target& target);
  bool has_quorum(const Target& target) const;
  // Call after a change of its state or of what it holds.
  void schedule(Target& target, Instant check_at);
  bool has_due_check() const {
    return !is_suspended_ && !checks_.empty() && checks_.begin()->first <= context_.step.now;
  }
  bool advance(Target& target);
  void release(Target& target);
  void give_up(Target& target);
  void send(const Target& target, const HeldMessage& held);
  void fail(const Target& target, const HeldMessage& held);
  void follow_assignment(GroupId group);
  void subscribe(Target& target);

  JetStreamContext& context_;
  const StreamTable& streams_;
  const CatalogueKeeper& catalogue_;
  TrackedPulls pulls_{context_};
  SortedMap<GroupId, std::unique_ptr<Target>> targets_;
  // A waiting or releasing group is in one of these two. Every round visits the active ones, which
  // hold messages or open cheaply. The others take turns: a restart affects all groups at once.
  SortedSet<GroupId> active_;
  SortedSet<std::pair<Instant, GroupId>> checks_;
  SortedSet<GroupId> changed_;          // in the metadata
  SortedSet<GroupId> revived_;          // unavailable, but a new peer may complete their quorum
  SortedSet<GroupId> without_account_;  // which a reload may bring
  std::vector<Refusal> refusals_;       // to be sent when the fan-out is over
  Instant sweep_at_;
  Instant answers_due_by_;
  bool is_suspended_ = false;
};

}  // namespace rubus
