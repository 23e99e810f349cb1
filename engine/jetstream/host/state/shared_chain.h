// SharedChain: one PartChain for the small tables of many consumers. See ADR 136.
//
// The chain's key is the number of a consumer. A part is a list of sections. Each has the changes
// of one table, or all its rows, which replace the earlier sections of that table.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/consumer/consumer.h"
#include "engine/jetstream/host/state/part_chain.h"
#include "engine/step_context.h"

namespace rubus {

inline std::uint64_t table_bytes(const Consumer& consumer) {
  return consumer.pending().row_bytes() + consumer.dead_letters().row_bytes();
}

class SharedChain {
 public:
  // Uses PartChain::key_count + 1 keys.
  SharedChain(StepContext& step, std::uint64_t first_key)
      : step_(step), manifest_key_(first_key + PartChain::key_count), chain_(first_key) {}

  // Up to this size, a checkpoint encodes the small tables whole.
  static std::uint64_t whole_bytes_max(const ChangeLimit& limit) { return 2 * limit.bytes; }

  // False: the caller saves the tables.
  bool is_used() const { return !chain_.empty(); }
  // By how much tables of `bytes` are smaller than those of the last checkpoint.
  std::uint64_t shrinkage(std::uint64_t bytes) const {
    return is_used() ? changes_.outdated_bytes(bytes) : 0;
  }
  // The recorders of a new member must be stopped.
  void save(std::vector<Consumer*> members, const ChangeLimit& limit,
            std::vector<CheckpointPart>& parts);

  // These add tasks. Call load() for each member when those of restore() have run.
  bool restore(TableLoader& loader);
  void load(Consumer& member, TableLoader& loader);
  void end_restore();

 private:
  template <class Table>
  void record(std::uint64_t id, Table& table, std::uint64_t total_bytes);
  bool index_part(std::string_view part);

  StepContext& step_;
  std::uint64_t manifest_key_;
  PartChain chain_;
  ChangeRecorder changes_;
  ChangeLimit piece_limit_;  // a copy, because `changes_` must not ask for checkpoints
  // Only during a restore: the rows of each table, in the loader's parts.
  SortedMap<std::uint64_t, std::vector<std::string_view>> sections_;
  MemoryCharge section_memory_{step_.memory, MemoryUse::queues};
  std::uint64_t loaded_bytes_ = 0;
};

}  // namespace rubus
