// TransferProgress: how far a follower has come with the messages of a stream's snapshot.
//
// The follower saves it in its old checkpoint, after the messages, so that a transfer continues
// after a restart (ADR 60). The checkpoint that installs the snapshot deletes it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <vector>

#include "engine/base/packed.h"
#include "engine/meta/shared_log.h"
#include "engine/seam/store.h"

namespace rubus {

struct TransferProgress {
  static constexpr std::uint64_t key = raft_state_key - 1;

  std::uint64_t term = 0;      // of the leader that sent the messages
  std::uint64_t index = 0;     // of the snapshot
  std::uint64_t sequence = 0;  // the store has the snapshot's messages up to here
  // The end of the follower's own log. If that has become shorter, it has lost messages too.
  std::uint64_t log_end = 0;

  CheckpointPart encode() const {
    CheckpointPart part{key, {}};
    PackWriter writer(part.bytes);
    writer.number(term);
    writer.number(index);
    writer.number(sequence);
    writer.number(log_end);
    return part;
  }

  // Removes the part. Returns no progress if it is missing or malformed.
  static TransferProgress take_from(std::vector<CheckpointPart>& parts) {
    const auto found = std::ranges::find(parts, key, &CheckpointPart::key);
    if (found == parts.end()) {
      return {};
    }
    PackReader reader(found->bytes);
    const TransferProgress progress{reader.number(), reader.number(), reader.number(),
                                    reader.number()};
    const bool is_valid = !reader.failed();
    parts.erase(found);
    return is_valid ? progress : TransferProgress();
  }
};

}  // namespace rubus
