// What storing one more message would mean for the memory of a stream's replicas.
#pragma once

#include <cstdint>

#include "engine/jetstream/context/memory_load.h"
#include "engine/stream/stream.h"

namespace rubus {

struct MessageGrowth {
  Growth kind = Growth::streams;
  std::uint64_t subject_bytes = 0;  // if its subject is new and displaces none
};

// `budget` is the server's memory budget.
MessageGrowth growth_by(const MessageView& message, const Stream& stream, bool is_in_memory,
                        std::uint64_t budget);

}  // namespace rubus
