#include "storage/journal/zero_reads.h"

#include <array>
#include <cstddef>

namespace rubus {

namespace {

constexpr std::array<char, 512> sector{};

// A wait for one message costs little, so a single zero is enough.
bool may_have_hole(std::string_view records, Place place, std::uint64_t identity) {
  return has_hole(records, place, identity, records.size(), 1);
}

}  // namespace

bool has_hole(std::string_view bytes, Place place, std::uint64_t identity, std::size_t size,
              std::size_t run_min) {
  const auto is_in_hole = [bytes, run_min](std::size_t at) {
    const std::size_t before = bytes.find_last_not_of('\0', at);
    const std::size_t after = bytes.find_first_not_of('\0', at);
    return bytes[at] == '\0' && (before == std::string_view::npos ||
                                 after == std::string_view::npos || after - before > run_min);
  };
  const std::string_view records = bytes.substr(0, size);
  RecordWalk walk(records, place, identity);
  while (walk.next()) {
    if (!walk.is_body_whole() && !walk.is_body_erased() &&
        (is_in_hole(walk.body_at() + walk.body().size() - 1) ||
         walk.body().contains(std::string_view(sector.data(), sector.size())))) {
      return true;
    }
  }
  const std::size_t at = walk.place().offset - place.offset;
  const std::string_view head = walk.is_broken() ? records.substr(at, head_bytes) : "";
  return !head.empty() && (is_in_hole(at) || is_in_hole(at + head.size() - 1));
}

bool has_zero_header(std::string_view bytes) {
  return bytes.contains(std::string_view(sector.data(), head_bytes));
}

bool ZeroReads::may_be_temporary(std::string_view records, Place place, std::uint64_t identity,
                                 Instant now) {
  if (!may_have_hole(records, place, identity)) {
    return false;
  }
  // Nobody knows what a segment held while no reader asked for it.
  absl::erase_if(segments_,
                 [now](const auto& each) { return now - each.second.seen_at > volume_wait; });
  Zeros& zeros = segments_.try_emplace(place.segment, Zeros{place, now, now}).first->second;
  zeros.seen_at = now;
  return now - zeros.since < volume_wait;
}

void ZeroReads::on_read(std::string_view records, Place place, std::uint64_t identity) {
  const auto found = segments_.find(place.segment);
  if (found != segments_.end() && found->second.first == place &&
      !may_have_hole(records, place, identity)) {
    segments_.erase(found);
  }
}

}  // namespace rubus
