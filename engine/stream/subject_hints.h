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

#include "engine/base/byte_words.h"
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

  void add(std::string_view name, std::uint32_t number) { replace(name, none, number + 1); }
  void remove(std::string_view name, std::uint32_t number) { replace(name, number + 1, none); }
  // Calls accepts(number) for each proposal until it returns true.
  template <class Accepts>
  [[gnu::always_inline]] bool find(std::string_view name, const Accepts& accepts) const {
    if (slots_.empty()) {
      return false;
    }
    const std::uint64_t hash = hash_of_name(name);
    for (std::size_t probe = 0; probe < probes; ++probe) {
      const Slot slot = slots_[index_of(hash, probe)];
      if (key_of(slot) != none && slot >> key_bits == tag_of(hash) && accepts(key_of(slot) - 1)) {
        return true;
      }
    }
    return false;
  }

 private:
  static constexpr std::size_t subjects_min = 64;
  static constexpr std::size_t probes = 8;
  // A tag above a key, which is the number plus one. So new slots are filled with zeros.
  using Slot = std::uint32_t;
  static constexpr unsigned key_bits = 26;
  static constexpr std::uint32_t none = 0;

  static std::uint32_t key_of(Slot slot) { return slot & ((1U << key_bits) - 1); }
  // Inline for the usual length of a name.
  [[gnu::always_inline]] static std::uint64_t hash_of_name(std::string_view name) {
    if (name.size() < word_bytes || name.size() > 2 * word_bytes) {
      return hash_of(name);
    }
    const std::uint64_t last = load_word(name.data() + name.size() - word_bytes);
    return hash_of(hash_of(hash_of(load_word(name, 0) + name.size()) ^ last));
  }
  static std::uint32_t tag_of(std::uint64_t hash) {
    return static_cast<std::uint32_t>(hash >> 58U);
  }
  std::size_t index_of(std::uint64_t hash, std::size_t probe) const {
    return (hash + probe) & (slots_.size() - 1);
  }
  void replace(std::string_view name, std::uint32_t before, std::uint32_t after) {
    if (slots_.empty() || key_of(after) != after) {
      return;
    }
    const std::uint64_t hash = hash_of_name(name);
    for (std::size_t probe = 0; probe < probes; ++probe) {
      if (Slot& slot = slots_[index_of(hash, probe)]; key_of(slot) == before) {
        slot = tag_of(hash) << key_bits | after;
        return;
      }
    }
  }

  std::vector<Slot> slots_;
};

}  // namespace rubus
