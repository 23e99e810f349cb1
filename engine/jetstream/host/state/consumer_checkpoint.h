// ConsumerCheckpoint: saves and restores the consumers of a ReplicaState.
//
// They end the checkpoint's root part, which is written every time. A large definition, and each of
// many, has a part of its own instead, which is written only when it changes, and the root holds
// only its progress. Many pending messages or dead letters are in two PartChains, and the root has
// their manifests. The small tables of many consumers are in a SharedChain.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/packed.h"
#include "engine/base/sorted.h"
#include "engine/jetstream/host/state/part_chain.h"
#include "engine/jetstream/host/state/replica_state.h"
#include "engine/jetstream/host/state/shared_chain.h"

namespace rubus {

class ConsumerCheckpoint {
 public:
  // A definition's key is this plus the number of its consumer.
  static constexpr std::uint64_t first_key = std::uint64_t{0xFC} << 56U;
  static constexpr std::uint64_t first_chain_key = std::uint64_t{0xF7} << 56U;
  static bool is_chain_part(std::uint64_t key) { return key >> 56U == first_chain_key >> 56U; }

  ConsumerCheckpoint(JetStreamContext& context, ReplicaState& state)
      : context_(context), state_(state) {}

  // About what the progress of the consumers takes in the root.
  std::uint64_t progress_bytes() const;
  // True if the definitions of the consumers since the last checkpoint take a step to encode.
  bool has_many_new() const;
  // True if one table of the stream, or those of all consumers together, have reached the
  // ChangeLimit.
  bool has_many_changes() const;
  void save(PackWriter& root, std::vector<CheckpointPart>& parts, bool allows_chains);
  // Adds its tasks to `loader`, which owns `root`: what save() has written.
  bool restore(std::string_view root, TableLoader& loader);

 private:
  struct Chains {
    explicit Chains(std::uint32_t consumer)
        : pending(first_chain_key + 2 * PartChain::key_count * consumer),
          dead_letters(first_chain_key + 2 * PartChain::key_count * consumer +
                       PartChain::key_count) {}

    PartChain pending;
    PartChain dead_letters;
  };

  bool has_tables_in_root(const Consumer& consumer) const {
    return !shared_.is_used() && !chains_.contains(consumer.number());
  }
  bool gets_own_chains(Consumer& consumer, std::uint64_t& moved_bytes) const;
  void save_own_chains(Consumer& consumer, std::vector<CheckpointPart>& parts);
  void save_tables(bool allows_chains, std::vector<CheckpointPart>& parts);
  void write_progress(const Consumer& consumer, std::string& bytes, PackWriter& root) const;
  void erase_other_definitions(const std::vector<const Consumer*>& kept,
                               std::vector<CheckpointPart>& parts);
  bool restore_next(PackReader root, std::uint64_t inline_left, TableLoader& loader);
  bool restore_tables(Consumer& consumer, PackReader& root, TableLoader& loader);
  bool restore_consumer(PackReader& definition, PackReader& root, TableLoader& loader);

  JetStreamContext& context_;
  ReplicaState& state_;
  // Consumer::config_changes() of the definitions that have a part, by number.
  SortedMap<std::uint32_t, std::uint32_t> saved_definitions_;
  SortedMap<std::uint32_t, Chains> chains_;             // by number
  SharedChain shared_{context_.step, first_chain_key};  // no consumer has the number 0
  std::uint32_t saved_last_number_ = 0;
  std::unique_ptr<Consumer> loading_;  // not yet in the state
};

}  // namespace rubus
