// Disposal: frees the large tables of streams and consumers in slices. See ADR 152.
//
// Freeing an entry takes less work than making one, so what waits here cannot pile up.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>

#include "engine/base/slice_queue.h"
#include "engine/base/slim_deque.h"

namespace rubus {

class Disposal {
 public:
  Disposal(SliceQueue& slices, WorkBudget& work) : work_(work), job_(slices, [this] { run(); }) {}
  ~Disposal() { finish(); }
  Disposal(const Disposal&) = delete;
  Disposal& operator=(const Disposal&) = delete;

  // Empties a sorted map or set that holds `bytes`, and calls `release` with each entry, at once
  // or later. `disposal` may be null.
  template <class Table, class Release>
  static void clear(Disposal* disposal, Table& table, std::uint64_t bytes, Release release) {
    if (disposal == nullptr || table.size() <= piece_entries) {
      for (const auto& entry : table) {
        release(entry);
      }
      table.clear();
      return;
    }
    const auto rest = std::make_shared<Table>();
    rest->swap(table);
    disposal->add(bytes, [rest, release] {
      auto end = rest->begin();
      for (std::size_t left = piece_entries; left > 0 && end != rest->end(); --left, ++end) {
        release(*end);
      }
      rest->erase(rest->begin(), end);
      return rest->empty();
    });
  }
  template <class Table>
  static void clear(Disposal* disposal, Table& table, std::uint64_t bytes) {
    clear(disposal, table, bytes, [](const auto& /*entry*/) {});
  }

  // Of the tables that are not wholly freed.
  std::uint64_t bytes() const { return bytes_; }
  // Frees them in this step.
  void finish();

 private:
  static constexpr std::size_t piece_entries = 128;

  struct Remains {
    std::uint64_t bytes = 0;
    std::function<bool()> free_piece;  // true: that was the last
  };

  void add(std::uint64_t bytes, std::function<bool()> free_piece);
  void free_next();
  void run();

  WorkBudget& work_;
  SlimDeque<Remains> remains_;
  std::uint64_t bytes_ = 0;
  SliceQueue::Job job_;
};

}  // namespace rubus
