// SequenceMap: a sorted map for sequences that mostly arrive, and mostly leave, in ascending order.
//
// The newest entries form a run in a queue, where both take constant time. Older entries and those
// that arrive out of order are in a tree. See ADR 150.
// Invariants: every sequence of the tree is below those of the run. The run's first row is live,
// and at most about a third of its rows are erased.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <utility>

#include "engine/base/ensure.h"
#include "engine/base/sorted.h"

namespace rubus {

template <class Value>
class SequenceMap {
 public:
  bool empty() const { return run_ == nullptr && tree_.empty(); }
  std::size_t size() const { return tree_.size() + live_; }
  bool contains(std::uint64_t sequence) const { return find(sequence) != nullptr; }

  // Pointers and references are valid until an entry is added or erased.
  const Value* find(std::uint64_t sequence) const {
    if (is_in_run(sequence)) {
      const Row* const row = find_row(sequence);
      return row == nullptr || row->is_erased ? nullptr : &row->value;
    }
    const auto found = tree_.find(sequence);
    return found == tree_.end() ? nullptr : &found->second;
  }
  Value* find(std::uint64_t sequence) {
    return const_cast<Value*>(std::as_const(*this).find(sequence));
  }
  std::pair<std::uint64_t, const Value&> first() const {
    ensure(!empty(), "an empty map has no first entry");
    if (tree_.empty()) {
      return {run_->front().sequence, run_->front().value};
    }
    return {tree_.begin()->first, tree_.begin()->second};
  }

  Value& find_or_add(std::uint64_t sequence) {
    if (run_ == nullptr || sequence <= run_->back().sequence || live_ + erased_ == run_rows_max) {
      return find_or_add_elsewhere(sequence);
    }
    return append(sequence);
  }
  void erase(std::uint64_t sequence) {
    if (!is_in_run(sequence)) {
      tree_.erase(sequence);
    } else if (sequence == run_->front().sequence) {
      pop_row();
    } else if (Row* const row = find_row(sequence); row != nullptr && !row->is_erased) {
      row->is_erased = true;
      --live_;
      ++erased_;
    }
    while (erased_ > live_ / 2 + tree_only_max) {
      move_row_to_tree();
    }
  }
  void clear() { *this = {}; }
  // The same, but the caller frees the entries outside the run, which can be many.
  SortedMap<std::uint64_t, Value> clear_later() { return std::exchange(*this, {}).tree_; }

  // Calls visit(sequence, value) in ascending order, from `from` on, while it returns true.
  template <class Visit>
  void visit_from(std::uint64_t from, const Visit& visit) const {
    visit_rows(tree_, from, [&visit](std::uint64_t sequence, const Value& value) {
      return visit(sequence, value);
    });
  }
  // The same, but `visit` may change the values.
  template <class Visit>
  void visit_from(std::uint64_t from, const Visit& visit) {
    visit_rows(tree_, from, visit);
  }

 private:
  // So many fit into one node of the tree, which is smaller than a queue.
  static constexpr std::size_t tree_only_max = 5;
  // Bounds the rows that one call moves to the tree.
  static constexpr std::size_t run_rows_max = 4096;

  struct Row {
    std::uint64_t sequence = 0;
    Value value = {};
    bool is_erased = false;
  };
  using Run = std::deque<Row>;

  template <class Tree, class Visit>
  void visit_rows(Tree& tree, std::uint64_t from, const Visit& visit) const {
    for (auto at = tree.lower_bound(from); at != tree.end(); ++at) {
      if (!visit(at->first, at->second)) {
        return;
      }
    }
    if (run_ == nullptr) {
      return;
    }
    for (auto row = lower_bound_in_run(from); row != run_->end(); ++row) {
      if (!row->is_erased && !visit(row->sequence, row->value)) {
        return;
      }
    }
  }
  bool is_in_run(std::uint64_t sequence) const {
    return run_ != nullptr && sequence >= run_->front().sequence;
  }
  typename Run::iterator lower_bound_in_run(std::uint64_t sequence) const {
    return std::ranges::lower_bound(*run_, sequence, {}, &Row::sequence);
  }
  Row* find_row(std::uint64_t sequence) const {
    return sequence == run_->front().sequence ? &run_->front() : search_row(sequence);
  }
  [[gnu::noinline]] Row* search_row(std::uint64_t sequence) const {
    if (sequence > run_->back().sequence) {
      return nullptr;
    }
    const std::uint64_t offset = sequence - run_->front().sequence;  // right if there is no gap
    if (offset < live_ + erased_ && (*run_)[offset].sequence == sequence) {
      return &(*run_)[offset];
    }
    Row& row = *lower_bound_in_run(sequence);
    return row.sequence == sequence ? &row : nullptr;
  }

  Value& append(std::uint64_t sequence) {
    Row& row = run_->emplace_back();
    row.sequence = sequence;
    ++live_;
    return row.value;
  }
  Value& find_or_add_elsewhere(std::uint64_t sequence) {
    if (run_ != nullptr && sequence > run_->back().sequence) {
      move_row_to_tree();  // the run is full
      return find_or_add(sequence);
    }
    if (run_ == nullptr && tree_.size() >= tree_only_max && sequence > tree_.rbegin()->first) {
      run_ = std::make_unique<Run>();
      return append(sequence);
    }
    if (Value* const found = is_in_run(sequence) ? find(sequence) : nullptr) {
      return *found;
    }
    while (is_in_run(sequence)) {
      move_row_to_tree();
    }
    return tree_.try_emplace(tree_.end(), sequence)->second;
  }
  void move_row_to_tree() {
    tree_.try_emplace(tree_.end(), run_->front().sequence, std::move(run_->front().value));
    pop_row();
  }
  void pop_row() {
    if (--live_ == 0) {
      run_.reset();
      erased_ = 0;
      return;
    }
    for (run_->pop_front(); run_->front().is_erased; run_->pop_front()) {
      --erased_;
    }
  }

  SortedMap<std::uint64_t, Value> tree_;
  std::unique_ptr<Run> run_;  // null instead of empty
  std::size_t live_ = 0;      // rows of the run
  std::size_t erased_ = 0;
};

}  // namespace rubus
