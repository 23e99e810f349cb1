// ConsumerCheckpoint: saves and restores the consumers of a ReplicaState.
//
// They end the checkpoint's root part, which is written every time. A large definition has a part
// of its own instead, which is written only when it changes, and the root holds only its progress.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "engine/base/packed.h"
#include "engine/base/sorted.h"
#include "engine/jetstream/host/state/replica_state.h"

namespace rubus {

class ConsumerCheckpoint {
 public:
  // A definition's key is this plus the number of its consumer.
  static constexpr std::uint64_t first_key = std::uint64_t{0xFC} << 56U;

  ConsumerCheckpoint(JetStreamContext& context, ReplicaState& state)
      : context_(context), state_(state) {}

  // About what the progress of the consumers takes in the root.
  std::uint64_t progress_bytes() const;
  void save(PackWriter& root, std::vector<CheckpointPart>& parts);
  // `parts` are sorted by key. Returns false if they or the rest of the root are malformed.
  bool restore(PackReader& root, std::span<const CheckpointPart> parts);

 private:
  bool restore_consumer(PackReader& definition, PackReader& root);

  JetStreamContext& context_;
  ReplicaState& state_;
  SortedMap<std::uint32_t, std::uint64_t> saved_hashes_;  // of definitions with a part, by number
};

}  // namespace rubus
