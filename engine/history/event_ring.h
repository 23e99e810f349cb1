// EventRing: the newest history events of a server, at most event_class_bytes of each class.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "engine/history/event.h"

namespace rubus {

class EventRing {
 public:
  static constexpr std::size_t chunk_bytes = std::size_t{8} << 10U;

  // Ignores an event whose sequence is not above the previous one of its class.
  void add(const HistoryEvent& event);
  // The first `limit` events with a sequence above `after`, in order.
  std::vector<HistoryEvent> page(std::int64_t after, std::size_t limit) const;

  std::int64_t last_sequence() const { return last_sequence_; }
  // Without the chunk of each class that is still being filled.
  std::size_t sealed_bytes() const;

 private:
  struct Chunk {
    std::string records;
    std::int64_t last_sequence = 0;
  };

  std::array<std::vector<Chunk>, event_classes> classes_;
  std::int64_t last_sequence_ = 0;
};

}  // namespace rubus
