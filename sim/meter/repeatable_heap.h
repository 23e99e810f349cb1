// RepeatableHeap: gives the nodes the same addresses in every metered or profiled run.
//
// Abseil's tables mix their address into each hash, so the blocks that a lookup executes depend on
// it. This heap starts empty with each run, at a multiple of its size. The operator new of
// hostile_heap.cc uses it for what a node allocates.
#pragma once

#include <cstddef>

namespace rubus::sim {

// At most one exists at a time. Its pieces may be freed after its end.
class RepeatableHeap {
 public:
  RepeatableHeap();
  ~RepeatableHeap();
  RepeatableHeap(const RepeatableHeap&) = delete;
  RepeatableHeap& operator=(const RepeatableHeap&) = delete;

  // Null if no heap exists, or if it is full.
  static char* allocate(std::size_t bytes);
  static void release(char* piece, std::size_t bytes);
};

}  // namespace rubus::sim
