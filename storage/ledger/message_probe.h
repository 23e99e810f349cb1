// Finds one message without reading its whole run: interpolates the position from the sequence and
// searches there. After a miss or any damage, the caller reads the run from its start.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>

#include "engine/base/block.h"
#include "storage/ledger/message_index.h"
#include "storage/ledger/record.h"

namespace rubus {

struct MessageProbe {
  std::uint32_t offset = 0;  // within the run
  std::uint32_t bytes = 0;
  // Where the message starts if all have the same size, from `offset`.
  std::uint32_t earliest = 0;
  std::uint32_t latest = 0;
};

// How far from their estimated positions recent messages lay. Probes read that much on either
// side, so messages of even size cost little more than their own bytes.
class ProbeSpread {
 public:
  std::uint32_t bytes() const { return bytes_; }
  // `position`: of the message's body, from the start of the probe.
  void on_hit(const MessageProbe& probe, std::uint32_t position) {
    const std::uint32_t nearest = std::clamp(position, probe.earliest, probe.latest);
    const std::uint32_t error = std::max(position, nearest) - std::min(position, nearest);
    bytes_ = std::min(widest, std::max(2 * error, bytes_ - (bytes_ + 63) / 64));
  }
  void on_miss() { bytes_ = widest; }

 private:
  static constexpr std::uint32_t widest = 4096;
  std::uint32_t bytes_ = widest;
};

// `first` is the run's first sequence. No probe is made for a compressed or short run.
inline std::optional<MessageProbe> plan_probe(std::uint64_t first, const Run& run,
                                              std::uint64_t sequence, std::uint32_t spread) {
  const std::uint64_t count = run.last - first + 1;
  if (run.held != 0 || count < 8 || count > run.bytes || run.live == 0) {
    return std::nullopt;
  }
  // The padding of one or two flushes can lie anywhere. More than that is spread over the run.
  constexpr std::uint64_t gaps_max = 8192;
  const std::uint64_t others =
      run.bytes - std::min<std::uint64_t>(run.bytes, run.own * count / run.live);
  const std::uint64_t gaps = others <= gaps_max ? others : 0;
  const std::uint64_t size = (run.bytes - gaps) / count;
  const std::uint64_t margin = size + std::min(spread, run.bytes / 32);
  const std::uint64_t earliest = (sequence - first) * (run.bytes - gaps) / count;
  const std::uint64_t begin = earliest - std::min(earliest, margin);
  const std::uint64_t end = std::min<std::uint64_t>(run.bytes, earliest + gaps + size + margin);
  return MessageProbe{static_cast<std::uint32_t>(begin), static_cast<std::uint32_t>(end - begin),
                      static_cast<std::uint32_t>(earliest - begin),
                      static_cast<std::uint32_t>(earliest + gaps - begin)};
}

// The verified body of the message, if `bytes` contain all of it. A payload cannot pass for a
// record, because a header's checksum depends on its position and on the store's identity.
inline std::optional<Slice> find_probed(const Slice& bytes, Place place, std::uint64_t identity,
                                        std::uint64_t log, std::uint64_t sequence) {
  constexpr std::size_t sequence_at = 32;  // in a record header
  const std::string_view text = bytes.view();
  const std::string_view needle(reinterpret_cast<const char*>(&sequence), sizeof sequence);
  for (std::size_t at = text.find(needle, sequence_at); at != std::string_view::npos;
       at = text.find(needle, at + 1)) {
    const std::size_t head = at - sequence_at;
    RecordWalk walk(text.substr(head), place + static_cast<std::uint32_t>(head), identity);
    const Record& record = walk.record();
    if (walk.next() && (record.kind == RecordKind::entry || record.kind == RecordKind::moved) &&
        record.log == log && record.sequence == sequence && walk.is_body_whole()) {
      return bytes.part(head + walk.body_at(), record.size);
    }
  }
  return std::nullopt;
}

}  // namespace rubus
