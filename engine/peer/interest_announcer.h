// InterestAnnouncer: tells one peer of the interest that it can see: all of it when the link joins,
// in slices if it is large, and from then on each change. See ADR 151.
//
// Invariant: the peer knows the present count of every entry before the cursor, and nothing of the
// others.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "engine/accounts/account.h"
#include "engine/session/session_context.h"

namespace rubus {

class PeerLink;

class InterestAnnouncer {
 public:
  InterestAnnouncer(SessionContext& context, PeerLink& link) : context_(context), link_(link) {}

  void begin();
  void cancel();
  // The peer does not know the whole interest yet.
  bool is_busy() const { return next_.has_value(); }
  void on_change(Account& of, const InterestChange& change);
  // Of a leaf connection: announces or withdraws the groups that its account's mappings affect.
  void on_mappings(const SubjectMappings& before);

 private:
  struct Cursor {
    std::string account;
    std::string subject;
    std::string queue;
  };

  void run(WorkBudget& work);
  // From the cursor on. Returns false if the work ran out first.
  bool announce(const Account& of, WorkBudget& work);
  void announce(const Account& of, std::string_view subject, std::string_view queue,
                const Interest& interest, const InterestByOrigin& origins);
  bool is_ahead(const Account& of, std::string_view subject, std::string_view queue) const;

  // How much of an interest this peer can see, not counting leaf clusters told by LS+. `own`: that
  // of its own leaf cluster.
  std::uint64_t visible(const Interest& interest, const LeafInterest& own, std::string_view subject,
                        std::string_view queue) const;
  // True if the peer can be told that all of the `visible_count` subscribers are observers.
  bool has_only_observers(const Interest& interest, std::uint64_t visible_count) const;
  LeafInterest own_interest(const InterestByOrigin* origins) const;
  // Of one leaf cluster, told by LS+.
  std::uint64_t visible_origin(const LeafInterest& interest) const;
  bool tells_origins() const;
  bool is_told_as_group(std::string_view queue) const;

  SessionContext& context_;
  PeerLink& link_;
  std::optional<Cursor> next_;  // the first entry that has not been announced
  SliceQueue::Job job_{context_.step.slices, [this] { run(context_.step.work); }};
};

}  // namespace rubus
