// LookupMap, LookupSet: hash tables that can be asked but not walked.
//
// Abseil's tables salt their order with an address even under a fixed hash function, so iteration
// would leak the address into decisions; here begin() and end() do not exist. The hash is fixed
// (XXH3 for text), never Abseil's default, which is seeded by an address.
#pragma once

#include <cstdint>  // Debian 12's Abseil needs it, but does not include it

#include <absl/container/flat_hash_map.h>
#include <absl/container/flat_hash_set.h>

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/checksum.h"

namespace rubus {

struct FixedHash {
  using is_transparent = void;
  std::size_t operator()(std::string_view text) const { return hash_of(text); }
  std::size_t operator()(std::uint64_t value) const { return hash_of(value); }
};

// For texts that strangers choose.
struct SeededHash {
  using is_transparent = void;
  std::uint64_t seed = 0;
  std::size_t operator()(std::string_view text) const { return hash_of(text, seed); }
};

struct FixedEqual {
  using is_transparent = void;
  bool operator()(std::string_view a, std::string_view b) const { return a == b; }
  bool operator()(std::uint64_t a, std::uint64_t b) const { return a == b; }
};

template <class Key, class Value, class Hash = FixedHash, class Equal = FixedEqual>
class LookupMap {
 public:
  LookupMap() = default;
  explicit LookupMap(Hash hash) : table_(0, hash) {}

  template <class Asked>
  Value* find(const Asked& key) {
    const auto found = table_.find(key);
    return found == table_.end() ? nullptr : &found->second;
  }
  template <class Asked>
  const Value* find(const Asked& key) const {
    const auto found = table_.find(key);
    return found == table_.end() ? nullptr : &found->second;
  }
  // Returns the value and whether it is new.
  template <class Made>
  std::pair<Value*, bool> insert(Made&& key, Value value) {
    const auto [place, added] = table_.try_emplace(std::forward<Made>(key), std::move(value));
    return {&place->second, added};
  }
  template <class Asked>
  bool erase(const Asked& key) {
    const auto found = table_.find(key);
    if (found == table_.end()) {
      return false;
    }
    table_.erase(found);
    return true;
  }
  void clear() { table_ = {}; }
  std::size_t size() const { return table_.size(); }
  bool empty() const { return table_.empty(); }

 private:
  absl::flat_hash_map<Key, Value, Hash, Equal> table_;
};

// A table that grows hashes all its keys again, in one step. So a large set is many small tables.
template <class Key, class Hash, class Equal>
class LookupSet {
 public:
  LookupSet() = default;
  explicit LookupSet(Hash hash) : table_(0, hash) {}

  template <class Asked>
  const Key* find(const Asked& key) const {
    const Table& table = parts_.empty() ? table_ : parts_[part_of(key)];
    const auto found = table.find(key);
    return found == table.end() ? nullptr : &*found;
  }
  bool insert(Key key) {
    if (table_.size() == unsplit_max) [[unlikely]] {
      split();
    }
    const bool is_new = table_of(key).insert(std::move(key)).second;
    size_ += is_new ? 1 : 0;
    return is_new;
  }
  template <class Asked>
  bool erase(const Asked& key) {
    Table& table = table_of(key);
    const auto found = table.find(key);
    if (found == table.end()) {
      return false;
    }
    table.erase(found);
    --size_;
    return true;
  }
  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }

 private:
  using Table = absl::flat_hash_set<Key, Hash, Equal>;
  static constexpr std::size_t unsplit_max = 1750;  // just before the table would grow
  static constexpr unsigned part_bits = 7;

  // A table uses the low bits.
  template <class Asked>
  std::size_t part_of(const Asked& key) const {
    return table_.hash_function()(key) >> (8 * sizeof(std::size_t) - part_bits);
  }
  template <class Asked>
  Table& table_of(const Asked& key) {
    return parts_.empty() ? table_ : parts_[part_of(key)];
  }
  void split() {
    const Table empty(0, table_.hash_function());
    parts_.assign(std::size_t{1} << part_bits, empty);
    for (Table& part : parts_) {
      part.reserve(unsplit_max >> part_bits);
    }
    for (const Key& key : std::exchange(table_, empty)) {
      parts_[part_of(key)].insert(key);
    }
  }

  Table table_;  // empty once there are parts
  std::vector<Table> parts_;
  std::size_t size_ = 0;
};

}  // namespace rubus
