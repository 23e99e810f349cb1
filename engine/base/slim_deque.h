// SlimDeque: a deque that costs nothing while it is empty.
//
// Streams, groups and logs have a handful of queues each, which are empty nearly always; a
// std::deque takes 576 bytes then. The elements lie side by side, so a new one may move the others:
// references and iterators end with any change. Each element moves a few times at most.
#pragma once

#include <cstddef>
#include <utility>
#include <vector>

#include "engine/base/ensure.h"

namespace rubus {

template <class T>
class SlimDeque {
 public:
  using const_iterator = typename std::vector<T>::const_iterator;

  SlimDeque() = default;
  SlimDeque(SlimDeque&& other) noexcept
      : items_(std::move(other.items_)), first_(std::exchange(other.first_, 0)) {}
  SlimDeque& operator=(SlimDeque&& other) noexcept {
    items_ = std::exchange(other.items_, {});
    first_ = std::exchange(other.first_, 0);
    return *this;
  }
  SlimDeque(const SlimDeque&) = delete;
  SlimDeque& operator=(const SlimDeque&) = delete;
  ~SlimDeque() = default;

  bool empty() const { return items_.empty(); }  // see settle()
  std::size_t size() const { return items_.size() - first_; }
  const T& operator[](std::size_t at) const { return items_[first_ + at]; }
  T& operator[](std::size_t at) { return items_[first_ + at]; }
  const T& front() const { return items_[first_]; }
  T& front() { return items_[first_]; }
  const T& back() const { return items_.back(); }
  T& back() { return items_.back(); }
  const_iterator begin() const { return items_.begin() + static_cast<std::ptrdiff_t>(first_); }
  const_iterator end() const { return items_.end(); }

  void push_back(T item) { items_.push_back(std::move(item)); }
  void pop_back() {
    ensure(!empty(), "the last of none cannot go");
    items_.pop_back();
    settle();
  }
  void pop_front() {
    ensure(!empty(), "the first of none cannot go");
    items_[first_] = T();  // what it holds goes now
    ++first_;
    settle();
  }
  void keep_last(std::size_t count) {
    ensure(count <= size(), "it keeps no more than it has");
    if (count == 0) {
      clear();
      return;
    }
    for (const std::size_t end = items_.size() - count; first_ < end; ++first_) {
      items_[first_] = T();
    }
    settle();
  }
  void clear() {
    items_ = std::vector<T>();
    first_ = 0;
  }

 private:
  static constexpr std::size_t gap_min = 16;  // elements that are gone, before the others move up

  void settle() {
    if (first_ == items_.size()) {
      clear();
    } else if (first_ >= gap_min && first_ * 2 >= items_.size()) {
      items_.erase(items_.begin(), items_.begin() + static_cast<std::ptrdiff_t>(first_));
      first_ = 0;
    }
  }

  std::vector<T> items_;
  std::size_t first_ = 0;
};

}  // namespace rubus
