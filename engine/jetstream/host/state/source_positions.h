// SourcePositions: how far a stream has copied each of its sources. The Nats-Stream-Source header
// of a stored message advances the position, so that no crash can separate the two.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/packed.h"
#include "engine/base/sorted.h"
#include "engine/stream/entry_kind.h"
#include "engine/stream/stream_config.h"

namespace rubus {

// As an entry, it records messages that were read but not stored, or that the origin was recreated.
struct SourcePosition {
  static constexpr EntryKind kind = EntryKind::source_position;
  std::string key;  // source_key()
  std::uint64_t sequence = 0;
  std::string identity;  // of the origin; empty if it reports none

  void write(PackWriter& writer) const;
  bool read(PackReader& reader);
};

// "ORIGIN FILTERS DESTINATIONS"
std::string source_key(const SourceConfig& source);
// Notes are kept like positions, under keys that no source can have, because a stream
// name has no dot. A note with sequence 0 is absent. See ADR 89.
// Before a source's key: `identity` is the suffix from which its consumer's name is made.
inline constexpr std::string_view consumer_note = "consumer.";
// Before an identity: this stream was restored from that one, and equals it up to `sequence`.
inline constexpr std::string_view ancestor_note = "ancestor.";
// Before a source's key: the opt_start_seq `sequence` was meant for an origin that is gone.
inline constexpr std::string_view start_note = "start.";
// Before a source's key: `identity` is the value of its earlier_origins_header. Unlike other notes,
// it gives way with the positions of removed sources.
inline constexpr std::string_view earlier_note = "earlier.";
// A mirror's origin has `identity`. From `sequence` on, the mirror's messages may be those of an
// earlier origin. This one is present with sequence 0 too, which means none. See ADR 109.
inline constexpr std::string_view mirror_note = "mirror.";
// An ExpiryLag: `sequence` is the lag in nanoseconds, and `identity` packs its two times.
inline constexpr std::string_view expiry_note = "expiry.";
// Before a restore, all schedules had run up to the time `sequence`, in milliseconds, and
// `identity` is the text of ActiveSchedules. See ADR 36.
inline constexpr std::string_view schedules_note = "schedules.";
// That `sequence`, from the earliest time at which a schedule may still have to run.
std::uint64_t schedules_finished_before(WallTime first_due);

// The messages that were active schedules at a backup. It says nothing about those from the last
// sequence on, which is therefore only a bound.
struct ActiveSchedules {
  static constexpr std::size_t size_max = 1024;
  std::vector<std::uint64_t> sequences;  // ascending

  static ActiveSchedules read(std::string_view text);  // empty if it is malformed
  std::string text() const;
  bool excludes(std::uint64_t sequence) const;
};

// The header's value: "ORIGIN SEQUENCE FILTERS DESTINATIONS SUBJECT [IDENTITY]".
void append_source_header(std::string& text, const SourcePosition& position,
                          std::string_view subject);
std::optional<SourcePosition> read_source_header(std::string_view value);
// The keys of the positions and notes that belong to the mirror or the sources of `config`.
SortedSet<std::string> keys_in_use(const StreamConfig& config);

class SourcePositions {
 public:
  bool empty() const { return positions_.empty(); }
  const SortedMap<std::string, SourcePosition>& all() const { return positions_; }
  SourcePosition find(const std::string& key) const;
  // The positions of sources that `config` lacks are kept up to 256 KiB, in case they are added.
  void set(const SourcePosition& position, const StreamConfig& config);
  // For a stored message's Nats-Stream-Source header. A mirror may be promoted, and then take over
  // the sources of its origin.
  void on_header(std::string_view value, const StreamConfig& config);
  std::uint64_t memory_bytes() const { return bytes_; }

  std::string encode() const;
  bool decode(std::string_view bytes);

 private:
  void put(const SourcePosition& position);
  void limit_unused(const StreamConfig& config);

  SortedMap<std::string, SourcePosition> positions_;
  std::uint64_t bytes_ = 0;
};

}  // namespace rubus
