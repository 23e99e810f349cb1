// Measures the heap of each simulated node, independently of the engine's own accounting.
//
// The operator new of hostile_heap.cc charges each allocation to the active meter and credits the
// same meter when it is freed. Under sanitizers that operator is absent and all meters read zero.
// A reading may end a run with a violation but never influences it otherwise.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>

namespace rubus::sim {

class HeapMeter {
 public:
  // Meters are static because allocations can outlive their node.
  static HeapMeter& of_node(std::uint32_t node) {
    static std::array<HeapMeter, 16> meters;
    return meters.at(node);
  }
  static HeapMeter* active() { return current; }

  // Activates a meter for the lifetime of the scope.
  class Scope {
   public:
    explicit Scope(HeapMeter& meter) : previous_(std::exchange(current, &meter)) {}
    Scope(const Scope&) = delete;
    Scope& operator=(const Scope&) = delete;
    ~Scope() { current = previous_; }

   private:
    HeapMeter* previous_;
  };

  void charge(std::uint64_t bytes) {
    live_ += bytes;
    peak_ = std::max(peak_, live_);
  }
  void credit(std::uint64_t bytes) { live_ -= bytes; }
  // Starts measuring a new process; earlier allocations do not count.
  void restart() { baseline_ = peak_ = live_; }
  std::uint64_t live_bytes() const { return live_; }
  std::uint64_t peak_bytes() const { return peak_ - baseline_; }

 private:
  static inline HeapMeter* current = nullptr;

  std::uint64_t live_ = 0;
  std::uint64_t peak_ = 0;
  std::uint64_t baseline_ = 0;
};

}  // namespace rubus::sim
