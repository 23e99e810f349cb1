// Every reason for which /healthz answers 503.
//
// A health error contains exactly one of these phrases, with names, details and advice around it.
// Operators search the manual for the phrase, and a test compares the string literals of this file
// with the manual. Add new reasons here, one literal each.
#pragma once

#include <string>
#include <string_view>

namespace rubus::health_reasons {

inline constexpr std::string_view recovering = "JetStream is recovering its store";
inline constexpr std::string_view stopped = "JetStream has stopped";
inline constexpr std::string_view storage_outage = "JetStream storage is unavailable";
inline constexpr std::string_view mount_lost = "JetStream lost its store directory";
inline constexpr std::string_view disk_full = "JetStream is out of disk space";

inline constexpr std::string_view no_quorum = "JetStream meta group has no quorum";
inline constexpr std::string_view no_meta_leader = "JetStream meta group has not elected a leader";
inline constexpr std::string_view meta_leader_unreachable =
    "JetStream has no contact with the meta leader";
inline constexpr std::string_view joining = "JetStream is waiting for the meta leader";
inline constexpr std::string_view membership_change =
    "JetStream is waiting for a membership change or replica reassignment";

inline constexpr std::string_view stream_unavailable = "could not be recovered";
inline constexpr std::string_view account_missing = "its account is not configured on this server";
inline constexpr std::string_view replica_empty = "this replica has received no data yet";
inline constexpr std::string_view replica_receiving = "this replica is receiving a snapshot";
inline constexpr std::string_view replica_unplaced = "cannot restore a replica";
inline constexpr std::string_view no_stream_leader = "the stream has no leader";
inline constexpr std::string_view commit_unknown = "waiting for the leader's commit index";
inline constexpr std::string_view replica_lagging = "entries behind its leader";
inline constexpr std::string_view unreadable = "cannot be read";
inline constexpr std::string_view consumer_stalled =
    "has pending messages and a waiting client but delivered nothing";

inline constexpr std::string_view lame_duck = "the server is in lame duck mode";
inline constexpr std::string_view routes_rejected = "route handshakes with the other servers fail";
inline constexpr std::string_view routes_pending = "waiting for routes to the other servers";

inline std::string with_details(std::string_view reason, std::string_view details) {
  return std::string(reason).append(details);
}

}  // namespace rubus::health_reasons
