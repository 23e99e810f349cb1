#include "storage/ledger/part_index.h"

namespace rubus {

namespace {

// The parts of one save follow each other in the journal.
std::uint64_t end_of_part(const PartPlace& part) {
  return packed(part.place) + head_bytes + part.size;
}

}  // namespace

void PartCodec::write(PackWriter& writer, const Entry& before, const Entry& entry) {
  const PartPlace& part = entry.second;
  write_deltas<4>(writer,
                  {entry.first - before.first - 1, packed(part.place) - end_of_part(before.second),
                   std::uint64_t{part.size} - before.second.size,
                   std::uint64_t{part.place.segment} - part.first_segment});
  for (unsigned shift = 0; shift < 64; shift += 8) {
    writer.byte(static_cast<std::uint8_t>(part.check >> shift));
  }
}

PartCodec::Entry PartCodec::read(PackReader& reader, const Entry& before) {
  const auto [key, place, size, age] = read_deltas<4>(reader);
  PartPlace part;
  part.place = unpacked(end_of_part(before.second) + place);
  part.size = static_cast<std::uint32_t>(before.second.size + size);
  part.first_segment = static_cast<std::uint32_t>(part.place.segment - age);
  for (const char byte : reader.take(sizeof part.check)) {
    part.check = part.check >> 8U | std::uint64_t{static_cast<std::uint8_t>(byte)} << 56U;
  }
  return {before.first + 1 + key, part};
}

}  // namespace rubus
