// SubjectHints: a hash index from the name of a subject to its number, for large SubjectTables.
//
// A search of the sorted set misses the processor's cache at almost every comparison. This index
// only proposes numbers, and omits a subject whose few slots are taken. So it changes no result,
// and names that are chosen to collide cost no more than that search.
#pragma once

#include <bit>
#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

#include "engine/base/checksum.h"

namespace rubus {

class SubjectHints {
 public:
  bool suits(std::size_t subjects) const {
    return slots_.empty() ? subjects < subjects_min
                          : subjects <= slots_.size() / 4 * 3 && subjects >= slots_.size() / 8;
  }
  // Forgets all subjects, and makes slots for that many.
  void reset(std::size_t subjects) {
    slots_ = {};
    slots_.shrink_to_fit();
    slots_.resize(subjects < subjects_min ? 0 : std::bit_ceil(subjects + subjects / 2));
  }
  std::uint64_t memory_bytes() const { return slots_.size() * sizeof(Slot); }

  void add(std::string_view name, std::uint32_t number) { replace(name, none, number); }
  void remove(std::string_view name, std::uint32_t number) { replace(name, number, none); }
  // Calls accepts(number) for each proposal until it returns true.
  template <class Accepts>
  bool find(std::string_view name, const Accepts& accepts) const {
    if (slots_.empty()) {
      return false;
    }
    const std::uint64_t hash = hash_of(name);
    for (std::size_t probe = 0; probe < probes; ++probe) {
      const Slot slot = slots_[index_of(hash, probe)];
      if (slot.number != none && slot.tag == tag_of(hash) && accepts(slot.number)) {
        return true;
      }
    }
    return false;
  }

 private:
  static constexpr std::size_t subjects_min = 64;
  static constexpr std::size_t probes = 8;
  static constexpr std::uint32_t none = (1U << 26U) - 1;
  struct Slot {
    std::uint32_t number : 26 = none;
    std::uint32_t tag : 6 = 0;
  };

  static std::uint32_t tag_of(std::uint64_t hash) {
    return static_cast<std::uint32_t>(hash >> 58U);
  }
  std::size_t index_of(std::uint64_t hash, std::size_t probe) const {
    return (hash + probe) & (slots_.size() - 1);
  }
  void replace(std::string_view name, std::uint32_t before, std::uint32_t after) {
    if (slots_.empty() || after > none) {
      return;
    }
    const std::uint64_t hash = hash_of(name);
    for (std::size_t probe = 0; probe < probes; ++probe) {
      if (Slot& slot = slots_[index_of(hash, probe)]; slot.number == before) {
        slot = {after & none, tag_of(hash) & 63U};
        return;
      }
    }
  }

  std::vector<Slot> slots_;
};

}  // namespace rubus
