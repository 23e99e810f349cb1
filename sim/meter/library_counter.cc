// Counts the work of uninstrumented libraries by their bytes. The linker's --wrap sends their calls
// here; see sim/CMakeLists.txt.
#include <cstddef>

#include "sim/meter/block_counter.h"

namespace {

constexpr std::size_t copied_bytes_per_block = 16;
constexpr std::size_t blocks_per_compressed_byte = 1;
constexpr std::size_t expanded_bytes_per_block = 4;

}  // namespace

// NOLINTBEGIN(bugprone-reserved-identifier,readability-identifier-naming): the linker's names
extern "C" {

void* __real_memcpy(void* to, const void* from, std::size_t bytes);
void* __wrap_memcpy(void* to, const void* from, std::size_t bytes) {
  rubus::sim::add_blocks(bytes / copied_bytes_per_block, __builtin_return_address(0));
  return __real_memcpy(to, from, bytes);
}

void* __real_memmove(void* to, const void* from, std::size_t bytes);
void* __wrap_memmove(void* to, const void* from, std::size_t bytes) {
  rubus::sim::add_blocks(bytes / copied_bytes_per_block, __builtin_return_address(0));
  return __real_memmove(to, from, bytes);
}

std::size_t __real_ZSTD_compress(void* to, std::size_t capacity, const void* from,
                                 std::size_t bytes, int level);
std::size_t __wrap_ZSTD_compress(void* to, std::size_t capacity, const void* from,
                                 std::size_t bytes, int level) {
  rubus::sim::add_blocks(bytes * blocks_per_compressed_byte, __builtin_return_address(0));
  return __real_ZSTD_compress(to, capacity, from, bytes, level);
}

std::size_t __real_ZSTD_decompress(void* to, std::size_t capacity, const void* from,
                                   std::size_t bytes);
std::size_t __wrap_ZSTD_decompress(void* to, std::size_t capacity, const void* from,
                                   std::size_t bytes) {
  rubus::sim::add_blocks(capacity / expanded_bytes_per_block, __builtin_return_address(0));
  return __real_ZSTD_decompress(to, capacity, from, bytes);
}

}  // extern "C"
// NOLINTEND(bugprone-reserved-identifier,readability-identifier-naming)
