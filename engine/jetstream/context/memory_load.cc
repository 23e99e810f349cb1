#include "engine/jetstream/context/memory_load.h"

namespace rubus {

bool MemoryLoad::admits(Growth growth, std::uint64_t bytes) const {
  const std::uint64_t total = state + bytes;
  const auto is_within = [&](std::uint64_t sixty_fourths) {
    return total <= limit / 64 * sixty_fourths;
  };
  // A consumer may be what empties a stream, so consumers have a reserve that others cannot take.
  const bool fits_consumer_reserve = consumers + bytes <= limit / 32;
  switch (growth) {
    case Growth::consumers:
      return is_within(fits_consumer_reserve ? 51 : 40);
    case Growth::message_ids:
      return message_ids + bytes <= limit / 5 && total <= limit / 3 * 2;
    case Growth::streams:
      return total <= limit / 3 * 2;
    case Growth::deliveries:
      return fits_consumer_reserve || is_within(45);
    case Growth::modest:
      return is_within(46);
    case Growth::clients:
      return is_within(48);
    case Growth::appends:
      return is_within(50);
    case Growth::replacements:
      return is_within(52);
  }
  return false;
}

}  // namespace rubus
