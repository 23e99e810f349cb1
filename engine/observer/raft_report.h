// Turns the Raft events of a step into history events and log lines, with names for the IDs.
#pragma once

#include <string>
#include <string_view>

#include "engine/raft/raft_types.h"
#include "engine/seam/output.h"

namespace rubus {

class JetStream;

struct GroupName {
  std::string_view account;
  std::string_view stream;  // empty if this server does not know the stream
};

// These two need a running metadata group.
GroupName name_of_group(const JetStream& jetstream, GroupId group);
// The server name, or else the member ID; empty for no member.
std::string name_of_member(const JetStream& jetstream, MemberId member);

void report_raft_events(const JetStream& jetstream, Output& output);

}  // namespace rubus
