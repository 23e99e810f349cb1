// MemberTable: which nodes are to have a link for their logs (MemberLinks), and who makes it.
//
// Routes say who keeps logs: INFO names the member, and is said again when there is one. The side
// that dialed the route also dials the link, to the same address with the same login, for as long
// as that route stands and the link does not. Nobody else may: so two links never cross, and who
// dials again has lost the one it had, which ends.
// Of two servers that claim the same member (somebody copied a data directory) the later one gets
// no link for as long as a route to the first one stands; both are named in the log.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/sorted.h"
#include "engine/links/member_links.h"
#include "engine/peer/peer_table.h"
#include "engine/seam/input.h"
#include "engine/step_context.h"

namespace rubus {

class MemberTable {
 public:
  static constexpr std::uint32_t mark = 0x4000'0000U;

  MemberTable(StepContext& step, PeerTable& routes, MemberLinks& links)
      : step_(step), routes_(routes), links_(links) {}
  MemberTable(const MemberTable&) = delete;
  MemberTable& operator=(const MemberTable&) = delete;

  static bool owns(DialTicket ticket) { return (ticket.value & ~(mark - 1)) == mark; }
  static bool owns(const Timer& timer) { return timer.connection.generation == mark; }

  // Makes and ends what is to be made and ended now.
  void settle();
  void on_timer();
  void on_dial_failed(DialTicket ticket);

  // ---- of sessions ------------------------------------------------------------------------------
  // The route beside which the link is dialed; null: it is not wanted any more.
  RouteSession* route_beside(DialTicket dial) const;
  // Null: none that joined.
  RouteSession* route_to(std::string_view server_id) const;
  // Empty: `node` may have its link, and has no other. Else why it may not.
  std::string admit(const MemberNode& node, bool is_dialed);
  void on_closed(DialTicket dial, Instant joined);

  template <class V>
  void visit(V& v) const {
    v("member", links_.self().value);
    v("links", links_.all().size());
    v("member_dials", dials_made_);
    for (const auto& [server_id, attempt] : attempts_) {
      v("server_id", std::string_view(server_id));
      v("pending", attempt.pending.value);
      attempt.redial.visit(v);
      v("next", attempt.next);
    }
  }

 private:
  // To the server at the other end of a route that this one dialed.
  struct Attempt {
    DialTicket pending;  // being dialed, or connected
    Redial redial;
    Instant next;  // not before
  };

  void introduce();
  void forget_lost_routes();
  void dial(const RouteSession& route, Attempt& attempt);
  void arm(Instant at);
  std::string find_own_twin() const;
  std::string twin_trouble(const MemberNode& node) const;
  Attempt* attempt_of(DialTicket dial);

  StepContext& step_;
  PeerTable& routes_;
  MemberLinks& links_;
  MemberId introduced_;
  std::uint32_t dials_made_ = 0;
  SortedMap<std::string, Attempt> attempts_;  // by server id
  Instant timer_ = Instant::never();
};

}  // namespace rubus
