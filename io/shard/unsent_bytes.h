// UnsentBytes: the next part of a connection's output, as the pieces of one write.
#pragma once

#include <sys/uio.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>

#include "storage/durable_shard.h"

namespace rubus::io {

struct UnsentBytes {
  static constexpr std::size_t pieces_max = 64;

  // The engine shows bytes until it has been told that they left, so `skip` is the unreported part.
  static UnsentBytes of(const DurableShard& shard, ConnectionId connection, std::size_t skip,
                        std::size_t bytes_max = SIZE_MAX) {
    std::array<ByteView, pieces_max> views;
    const std::size_t count = shard.gather(connection, views);
    UnsentBytes unsent;
    unsent.may_be_more = count == views.size();
    for (const ByteView& view : std::span(views).first(count)) {
      const std::size_t skipped = std::min(skip, view.size);
      skip -= skipped;
      const std::size_t size = std::min(view.size - skipped, bytes_max - unsent.bytes);
      if (size > 0) {
        unsent.storage[unsent.count++] = {const_cast<char*>(view.data) + skipped, size};
        unsent.bytes += size;
      }
    }
    return unsent;
  }

  std::span<const iovec> pieces() const { return {storage.data(), count}; }

  std::array<iovec, pieces_max> storage;
  std::size_t count = 0;
  std::size_t bytes = 0;
  bool may_be_more = false;
};

}  // namespace rubus::io
