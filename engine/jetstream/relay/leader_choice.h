// Which messages the relay takes, and which server gets one when no announced leader does.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "engine/base/random.h"
#include "engine/base/time.h"
#include "engine/raft/raft_types.h"
#include "engine/routing/leader_router.h"

namespace rubus {

class CatalogueKeeper;
class StreamTable;

// How long a server that has read its store may take to reach the others.
inline constexpr Duration connecting_max = seconds(1);

// Whether this server is connected to a majority of the group.
bool reaches_quorum(const CatalogueKeeper& catalogue, GroupId group);

// True if this server is the meta leader and will answer "stream not found". A broadcast of that
// request could arrive after the stream's creation, and be executed.
bool denies_stream(const CatalogueKeeper& catalogue, const Account& account, std::string_view name);

bool is_relayed(const Account& account, const MessageSource& source, const PublishCommand& publish);
// Other requests report a missing leader with a status.
bool is_answered_in_json(std::string_view subject);
// The same, and this server listens to it.
bool is_api_request(const PublishCommand& publish, const MatchResult& wanted);
// False if route permissions forbid the subject, or the leader has stopped listening to it.
bool is_wanted_by(const PeerLink& link, const MessageSource& source, std::string_view subject,
                  const MatchResult& wanted);

// What a server does with a request that was sent to it as a stream's leader. See ADR 187.
struct Succession {
  GroupId group;  // whose next leader gets the request; none if it is for this server alone
  // This server executes it too: it was paused, and does not know yet whether it still leads.
  bool is_copy = false;
};
Succession find_succession(const CatalogueKeeper& catalogue, const StreamTable& streams,
                           const Account& account, std::string_view subject, bool was_paused);

// The scope with which a known leader gets a message. It may refuse a publish that has `here`.
LeaderScope scope_for_leader(const PublishCommand& publish, const MatchResult& wanted,
                             bool is_request, bool acknowledges);

// This server refuses an API request. Another message goes to one route that wants it, preferably
// on one of `subjects`, because its stream's subjects or leader may have just changed.
LeaderChoice choose_by_interest(const MessageSource& source, const PublishCommand& publish,
                                const MatchResult& wanted, std::span<const std::string> subjects);
// Below feature::leader_relay every server hears a request, unless this one serves or refuses it.
// A server without its store delegates a purge or deletion to one of them.
LeaderChoice choose_without_notices(const CatalogueKeeper& catalogue, const StreamTable& streams,
                                    RandomStream& random, const Account& account,
                                    const MessageSource& source, const PublishCommand& publish,
                                    const MatchResult& wanted);

}  // namespace rubus
