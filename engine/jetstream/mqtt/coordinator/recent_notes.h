// RecentNotes: a bounded table by the hash of a name. It keeps two generations of `GenerationSize`
// notes each, and forgets the older one when the newer is full.
#pragma once

#include <cstdint>
#include <string_view>
#include <utility>

#include "engine/base/checksum.h"
#include "engine/base/sorted.h"
#include "engine/jetstream/context/jetstream_context.h"

namespace rubus::mqtt_state {

template <class Note, std::size_t GenerationSize>
class RecentNotes {
 public:
  explicit RecentNotes(StepContext& step) : step_(step), memory_(step.memory, MemoryUse::queues) {}

  const Note* find(std::string_view name) const {
    const std::uint64_t key = key_of(name);
    for (const auto* const notes : {&newer_, &older_}) {
      if (const auto found = notes->find(key); found != notes->end()) {
        return &found->second;
      }
    }
    return nullptr;
  }

  void set(std::string_view name, const Note& note) {
    const std::uint64_t key = key_of(name);
    if (newer_.size() == GenerationSize) {
      older_ = std::exchange(newer_, {});
      complete_since_ = std::exchange(newer_since_, step_.now);
    }
    older_.erase(key);
    newer_[key] = note;
    charge_memory();
  }

  // No note that was set after this time has been forgotten.
  Instant complete_since() const { return complete_since_; }

  void erase(std::string_view name) {
    const std::uint64_t key = key_of(name);
    older_.erase(key);
    newer_.erase(key);
    charge_memory();
  }

 private:
  static constexpr std::uint64_t entry_bytes = sizeof(Note) + 24;

  std::uint64_t key_of(std::string_view name) const { return hash_of(name, step_.table_seed); }
  void charge_memory() { memory_.set((newer_.size() + older_.size()) * entry_bytes); }

  StepContext& step_;
  SortedMap<std::uint64_t, Note> newer_;
  SortedMap<std::uint64_t, Note> older_;
  Instant newer_since_ = step_.now;
  Instant complete_since_ = step_.now;
  MemoryCharge memory_;
};

}  // namespace rubus::mqtt_state
