// The nouns of engine/raft/: who takes part, where an entry stands, what an entry is.
//
// An entry belongs to the application unless its first byte is 0: then it is the group's own (the
// first of a leader, or a membership). Nothing else of an entry is ever looked at here.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>

#include "engine/base/block.h"
#include "engine/base/time.h"

namespace rubus {

// The same on all nodes, and never given again.
struct GroupId {
  std::uint64_t value = 0;
  friend auto operator<=>(const GroupId&, const GroupId&) = default;
};

// A data directory: whoever lost it comes back as another member, for it knows of no promise that
// it made.
struct MemberId {
  std::uint64_t value = 0;  // 0: nobody
  friend auto operator<=>(const MemberId&, const MemberId&) = default;
};

// Ordered as logs are: the one with the later last term is newer, or else the longer one (5.4.1).
struct LogPosition {
  std::uint64_t term = 0;
  std::uint64_t index = 0;
  friend auto operator<=>(const LogPosition&, const LogPosition&) = default;
};

struct RaftEntry {
  LogPosition at;
  std::uint64_t sequence = 0;  // as in AppendEntry
  Slice text;                  // its bytes: this,
  Slice body;                  // and this
  bool is_urgent = true;       // as in AppendEntry

  std::size_t size() const { return text.size() + body.size(); }
  bool is_own() const {
    const Slice& first = text.empty() ? body : text;
    return !first.empty() && first.data()[0] == 0;
  }
};

// The journal keeps terms in seven bytes; nobody comes that far, but anybody can say so.
inline constexpr std::uint64_t term_max = (std::uint64_t{1} << 56U) - 1;
inline constexpr std::uint64_t index_max = term_max;

// A frame of this size delays heartbeats on a slow link.
inline constexpr std::size_t bulk_frame_bytes = std::size_t{16} << 10U;

struct RaftSettings {
  // Whoever heard a leader within this time helps nobody else to power; a leader that heard no
  // quorum within it steps down; without a word for 5/4 to 9/4 of it a follower campaigns. Leaders
  // speak several times in it.
  Duration election_timeout = milliseconds(500);
  Duration pulse_interval = milliseconds(100);  // between signs of life
  Duration retry_interval = milliseconds(200);  // then an unanswered message is repeated
  // Added to the election timeout while a snapshot arrives: 1 MiB at 200 kbit/s.
  Duration snapshot_piece_timeout = seconds(45);
  std::uint32_t message_bytes_max = 256U << 10U;
  std::uint32_t message_entries_max = 4096;
  std::uint32_t in_flight_messages_max = 64;  // towards one follower
  std::uint64_t in_flight_bytes_max = 4U << 20U;
  std::uint64_t uncommitted_bytes_max = 16U << 20U;  // then nothing more is proposed
  std::uint64_t memory_commit_entries_max = 65'536;  // committed, but not on a quorum's disks
  std::uint64_t cached_bytes_max = 2U << 20U;  // of entries in memory for those who are behind
};

}  // namespace rubus
