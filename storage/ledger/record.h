// Record: what the journal is made of. A head of 48 bytes, then a body.
//
// Heads are checked with a seed that is made of the place and of the store's identity: a head is
// valid only where it was written, and nobody who does not know the identity can put into a message
// what looks like one. A place is written once. All numbers are little-endian.
// Source: storage/format.md.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace rubus {

// Segment before offset, so that places are ordered as the journal is.
struct Place {
  std::uint32_t segment = 0;
  std::uint32_t offset = 0;
  friend auto operator<=>(const Place&, const Place&) = default;
};
inline constexpr Place beyond_all_places = {UINT32_MAX, UINT32_MAX};
constexpr Place operator+(Place place, std::uint32_t bytes) {
  return {place.segment, place.offset + bytes};
}
// In one number, and back.
constexpr std::uint64_t packed(Place place) {
  return (std::uint64_t{place.segment} << 32U) | place.offset;
}
constexpr Place unpacked(std::uint64_t place) {
  return {static_cast<std::uint32_t>(place >> 32U), static_cast<std::uint32_t>(place)};
}
// So far back records may be found with one read; see MessageIndex.
constexpr Place window_of(Place place) { return {place.segment, place.offset & ~0xFFFFU}; }

// What the fields mean where it is not as in AppendEntry. "Check" is the field of this name.
enum class RecordKind : std::uint8_t {
  segment = 1,    // first in its file. term: version, log: identity, index: next frame,
                  // sequence: highest name of a log, check: hash of the frame before
  frame = 2,      // one flush. size: of its records, log: number, index: hash of the frame before,
                  // sequence: number of a frame that is durable with all before, check: fold()
  entry = 3,      // as AppendEntry says
  moved = 4,      // the message `sequence`, from an older segment. index: of the messages from this
                  // one on up to it no other is wanted. term: not 0: it gets no smaller
  part = 5,       // of a checkpoint. index: key, sequence: number of the save; without a body:
                  // this part is no more
  dropped = 6,    // a chunk of the set of dropped messages. index: its number
  commit = 7,     // index: of the checkpoint, sequence: the save whose parts count from now on,
                  // term: sum over all parts
  drop_log = 8,   // the log is no more
  skipped = 9,    // no message has the numbers from `index` to `sequence`
  contents = 10,  // last in a full segment, its body before it: see contents.h
  superblock = 11,  // see superblock.h
  // Of logs that several nodes share:
  vote = 12,  // as SaveVote says. index: for whom, sequence: 1 if whole, plus 2 if marked
  // The two that follow speak of what lies before them; or, if they were said again while a segment
  // was cleaned, of what lies before that one: it is named.
  cut = 13,     // the entries above `index` are no more. sequence: 0, or that segment
  freed = 14,   // nothing is known any more of the messages from `index` to `sequence`, not even
                // that they were dropped. term: 0, or that segment
  erase = 15,   // the bytes of the message `sequence` are to be overwritten. It lies in the `term`
                // bytes from the place `index` on: see packed()
  pack = 16,    // messages from an older segment, compressed; see message_pack.h. Of those from
                // `index` to `sequence` no others are wanted. term: how many
  padding = 17  // last in a frame, up to the end of a page. Its body is not checked
};

struct Record {
  RecordKind kind = RecordKind::entry;
  std::uint32_t size = 0;  // of the body
  std::uint64_t term = 0;  // below 2^56
  std::uint64_t log = 0;
  std::uint64_t index = 0;
  std::uint64_t sequence = 0;
  std::uint64_t check = 0;  // hash of the body
  std::uint64_t hash = 0;   // of the head; filled in by both functions below
};

constexpr bool brings_messages(RecordKind kind) {
  return kind == RecordKind::entry || kind == RecordKind::moved || kind == RecordKind::pack;
}
// Of the messages that it may bring; the last is `sequence`.
constexpr std::uint64_t first_message(const Record& record) {
  return record.kind == RecordKind::pack ? record.index : record.sequence;
}
// How many messages it brings, if it stands for numbers without one, too, and nothing is gained by
// moving it once more. 0: neither.
constexpr std::uint32_t held_by(const Record& record) {
  if (record.kind == RecordKind::pack) {
    return static_cast<std::uint32_t>(record.term < UINT32_MAX ? record.term : UINT32_MAX);
  }
  return record.kind == RecordKind::moved && record.term != 0 ? 1 : 0;
}

inline constexpr std::uint32_t head_bytes = 48;
inline constexpr std::size_t kind_at =
    15;  // in a head: tells most places where none is at a glance
inline constexpr std::uint64_t format_version = 6;
inline constexpr std::uint64_t term_mask = (std::uint64_t{1} << 56U) - 1;

void write_head(char* to, Record& record, Place place, std::uint64_t identity);
// False: no head was written there.
bool read_head(const char* from, Record& record, Place place, std::uint64_t identity);

// Of the frame with the records that it holds: the order counts.
constexpr std::uint64_t fold(std::uint64_t before, std::uint64_t hash) {
  return (before ^ hash) * 0x9E3779B97F4A7C15ULL + 1;
}

// Goes from record to record, across the heads of frames and across padding.
class RecordWalk {
 public:
  RecordWalk(std::string_view bytes, Place place, std::uint64_t identity)
      : bytes_(bytes), place_(place), identity_(identity) {}
  // Over bytes that look_at_frame() has just found whole, with nothing erased: no hash is taken
  // once more, and records do not tell that of their head.
  RecordWalk(std::string_view bytes, Place place)
      : bytes_(bytes), place_(place), is_proven_(true) {}

  // False: the bytes are at their end, or what is there is no record (is_broken).
  bool next();
  // The same, but passes over what is no record, to the first behind it that is whole.
  bool next_readable() { return next() || (is_broken_ && resume() && next()); }
  bool has_passed_damage() const { return has_passed_damage_; }
  const Record& record() const { return record_; }
  Place place() const { return place_ + at_; }  // of the record
  std::size_t body_at() const { return std::size_t{at_} + head_bytes; }
  std::string_view body() const { return bytes_.substr(body_at(), record_.size); }
  bool is_body_whole() const;
  // It was overwritten on purpose, with fill_erased().
  bool is_body_erased() const;
  bool is_broken() const { return is_broken_; }

 private:
  bool resume();

  std::string_view bytes_;
  Place place_;
  std::uint64_t identity_ = 0;
  bool is_proven_ = false;
  Record record_;
  std::uint32_t at_ = 0;
  std::uint32_t next_ = 0;
  bool is_broken_ = false;
  bool has_passed_damage_ = false;
};

enum class FrameState : std::uint8_t {
  whole,
  cut,     // the bytes end before the frame does: `size` are needed
  empty,   // nothing was ever written there
  broken,  // anything else; with a size if the head is well
};

struct FrameView {
  FrameState state = FrameState::empty;
  std::uint32_t size = 0;  // with its head
  Record head;
  bool has_erased = false;  // bodies that were overwritten on purpose
};

// An erased body is the whole hash of its head, again and again: nothing else can look like it.
void fill_erased(char* to, std::size_t bytes, std::uint64_t hash);

// Checks every byte of the frame that begins at `place`.
FrameView look_at_frame(std::string_view bytes, Place place, std::uint64_t identity);

bool is_zero(std::string_view bytes);

}  // namespace rubus
