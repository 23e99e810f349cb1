#include "sim/meter/repeatable_heap.h"

#include <cstdint>  // Debian 12's Abseil needs it, but does not include it

#include <absl/container/flat_hash_set.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstdlib>
#include <cstring>

namespace rubus::sim {
namespace {

constexpr std::size_t region_bytes = std::size_t{1} << 30U;  // address space, touched as needed

struct Region {
  char* begin = nullptr;
  bool is_active = false;
  std::size_t used_bytes = 0;
  std::size_t live_pieces = 0;
  std::array<char*, 256> free_lists{};  // by size class; a free piece begins with the next one
};

Region region;

struct SizeClass {
  std::size_t index;
  std::size_t bytes;
};

// Multiples of 16 bytes, and from 128 bytes on four classes for each power of two.
SizeClass size_class_of(std::size_t bytes) {
  const auto width = static_cast<std::size_t>(std::bit_width(bytes - 1));
  const std::size_t shift = std::max<std::size_t>(width, 7) - 3;
  const std::size_t steps = ((bytes - 1) >> shift) + 1;
  return {4 * shift + steps, steps << shift};
}

}  // namespace

RepeatableHeap::RepeatableHeap() {
  // A node that was abandoned after a broken invariant keeps its region.
  char* const begin = region.begin != nullptr && region.live_pieces == 0
                          ? region.begin
                          : static_cast<char*>(std::aligned_alloc(region_bytes, region_bytes));
  region = {.begin = begin, .is_active = begin != nullptr};
}

RepeatableHeap::~RepeatableHeap() { region.is_active = false; }

char* RepeatableHeap::allocate(std::size_t bytes) {
  if (!region.is_active || bytes > region_bytes) {
    return nullptr;
  }
  const SizeClass size = size_class_of(bytes);
  char*& first_free = region.free_lists[size.index];
  char* piece = first_free;
  if (piece != nullptr) {
    std::memcpy(static_cast<void*>(&first_free), piece, sizeof(char*));
  } else if (size.bytes <= region_bytes - region.used_bytes) {
    piece = region.begin + region.used_bytes;
    region.used_bytes += size.bytes;
  } else {
    return nullptr;
  }
  ++region.live_pieces;
  return piece;
}

void RepeatableHeap::release(char* piece, std::size_t bytes) {
  if (reinterpret_cast<std::uintptr_t>(piece) - reinterpret_cast<std::uintptr_t>(region.begin) >=
      region_bytes) {
    return;  // of an earlier region
  }
  char*& first_free = region.free_lists[size_class_of(bytes).index];
  std::memcpy(piece, static_cast<const void*>(&first_free), sizeof(char*));
  first_free = piece;
  --region.live_pieces;
}

}  // namespace rubus::sim

// Debian 12 builds this function of Abseil without NDEBUG. It then picks slots at random, and the
// counts of two runs differ. With NDEBUG, this copy picks the first free slot.
#if defined(NDEBUG) && ABSL_LTS_RELEASE_VERSION == 20220623
template absl::container_internal::FindInfo absl::container_internal::find_first_non_full(
    const absl::container_internal::ctrl_t*, std::size_t, std::size_t);
#endif
