// ExpiringTable: values by name, each with a deadline and a charge against the memory budget.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "engine/base/memory_budget.h"
#include "engine/base/sorted.h"
#include "engine/base/time.h"

namespace rubus {

template <class Value>
class ExpiringTable {
 public:
  explicit ExpiringTable(MemoryBudget& budget) : memory_(budget, MemoryUse::queues) {}

  bool empty() const { return entries_.empty(); }
  std::size_t size() const { return entries_.size(); }
  std::uint64_t bytes() const { return memory_.bytes(); }
  Instant first_deadline() const { return empty() ? Instant::never() : order_.begin()->first; }

  // Replaces a value of the same name.
  void put(const std::string& name, std::unique_ptr<Value> value, Instant deadline,
           std::uint64_t value_bytes) {
    take(name);
    const std::uint64_t charge = 192 + 2 * name.size() + value_bytes;
    memory_.add(charge);
    order_.emplace(deadline, name);
    entries_.emplace(name, Entry{std::move(value), deadline, charge});
  }

  // Null if there is none.
  std::unique_ptr<Value> take(std::string_view name) {
    const auto found = entries_.find(name);
    if (found == entries_.end()) {
      return nullptr;
    }
    Entry entry = std::move(found->second);
    order_.erase({entry.deadline, found->first});
    entries_.erase(found);
    memory_.set(memory_.bytes() - entry.charge);
    return std::move(entry.value);
  }

  // The value with the earliest deadline, if that is not after `now`.
  std::unique_ptr<Value> take_expired(Instant now) {
    return empty() || first_deadline() > now ? nullptr : take(order_.begin()->second);
  }

 private:
  struct Entry {
    std::unique_ptr<Value> value;
    Instant deadline;
    std::uint64_t charge;
  };

  SortedMap<std::string, Entry> entries_;
  SortedSet<std::pair<Instant, std::string>> order_;
  MemoryCharge memory_;
};

}  // namespace rubus
