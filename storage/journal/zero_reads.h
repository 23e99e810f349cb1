// ZeroReads: decides whether zeros in place of a record prove that it is lost.
//
// A network file system can return zeros, without an error, for data that it cannot reach. They
// count as an I/O error until a segment has shown them for ten minutes (ADR 25).
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "engine/base/sorted.h"
#include "engine/base/time.h"
#include "storage/ledger/record.h"

namespace rubus {

// A volume that withholds data for so long has lost it.
inline constexpr Duration volume_wait = seconds(600);

// A hole can begin and end at any byte, and can be as short as one write. Many records end with a
// few zeros, so recovery asks for this many before it keeps the whole store closed.
inline constexpr std::uint32_t hole_bytes_min = 8;

// True if a damaged record among the first `size` of the `bytes`, which were read from `place`,
// shows zeros. Those at its ends count if there are `run_min` in a row, or if `bytes` end there.
bool has_hole(std::string_view bytes, Place place, std::uint64_t identity, std::size_t size,
              std::size_t run_min = hole_bytes_min);

// True if `bytes` hold a run of zeros that is as long as a record header.
bool has_zero_header(std::string_view bytes);

class ZeroReads {
 public:
  // `records` were read from `place`, and one of them is damaged. True if it may still be intact.
  bool may_be_temporary(std::string_view records, Place place, std::uint64_t identity, Instant now);
  // For any other read: the wait begins anew once the first zeros of a segment are gone.
  void on_read(std::string_view records, Place place, std::uint64_t identity);

 private:
  struct Zeros {
    Place first;  // of the read that found them
    Instant since;
    Instant seen_at;
  };

  SortedMap<std::uint32_t, Zeros> segments_;
};

}  // namespace rubus
