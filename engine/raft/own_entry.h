// The entries that a group writes for itself: a byte 0, then their kind. Never renumbered.
//   1: a leader begins, or probes    2: a membership, from here on in force
#pragma once

#include <optional>
#include <string>
#include <utility>

#include "engine/base/packed.h"
#include "engine/raft/membership.h"
#include "engine/raft/raft_context.h"
#include "engine/raft/raft_types.h"

namespace rubus {

struct OwnEntry {
  std::optional<Membership> membership;
};

// Nothing: the bytes are wrong. They may come from a peer or a disk.
inline std::optional<OwnEntry> read_own_entry(const RaftEntry& entry) {
  PackReader reader(entry.text.empty() ? entry.body.view() : entry.text.view());
  reader.byte();
  const std::uint8_t kind = reader.byte();
  OwnEntry own;
  if (kind == 2) {
    own.membership = read_membership(reader);
  }
  const bool is_right = reader.is_done() && (kind == 1 || own.membership.has_value());
  return is_right ? std::optional<OwnEntry>(std::move(own)) : std::nullopt;
}

// Without a membership: a leader begins.
inline std::string own_entry_bytes(const Membership* membership) {
  std::string text;
  PackWriter writer(text);
  writer.byte(0);
  writer.byte(membership == nullptr ? 1 : 2);
  if (membership != nullptr) {
    write(writer, *membership);
  }
  return text;
}

inline RaftEntry own_entry(RaftContext& context, LogPosition at, const Membership* membership) {
  RaftEntry entry;
  entry.at = at;
  entry.text = context.keep(own_entry_bytes(membership));
  return entry;
}

}  // namespace rubus
