#include "storage/ledger/record.h"

#include <algorithm>
#include <bit>
#include <cstring>

#include "engine/base/checksum.h"
#include "engine/base/ensure.h"

namespace rubus {

namespace {

static_assert(std::endian::native == std::endian::little, "the format is that of the machines");

struct RawHead {
  std::uint32_t check;  // low half of the hash of all that follows
  std::uint32_t size;
  std::uint64_t kind_and_term;  // kind in the highest byte
  std::uint64_t log;
  std::uint64_t index;
  std::uint64_t sequence;
  std::uint64_t check_of_body;
};
static_assert(sizeof(RawHead) == head_bytes);

constexpr unsigned kind_shift = 56;

void take_fields(const RawHead& raw, Record& record) {
  record.kind = static_cast<RecordKind>(raw.kind_and_term >> kind_shift);
  record.size = raw.size;
  record.term = raw.kind_and_term & term_mask;
  record.log = raw.log;
  record.index = raw.index;
  record.sequence = raw.sequence;
  record.check = raw.check_of_body;
}

std::uint64_t hash_head(const char* head, Place place, std::uint64_t identity) {
  constexpr std::size_t skipped = sizeof(RawHead::check);
  return hash_of({head + skipped, head_bytes - skipped}, identity ^ packed(place));
}

}  // namespace

void write_head(char* to, Record& record, Place place, std::uint64_t identity) {
  ensure(record.term >> kind_shift == 0, "a term leaves room for the kind");
  RawHead raw{0,
              record.size,
              (std::uint64_t{static_cast<std::uint8_t>(record.kind)} << kind_shift) | record.term,
              record.log,
              record.index,
              record.sequence,
              record.check};
  record.hash = hash_head(reinterpret_cast<const char*>(&raw), place, identity);
  raw.check = static_cast<std::uint32_t>(record.hash);
  std::memcpy(to, &raw, sizeof raw);
}

bool read_head(const char* from, Record& record, Place place, std::uint64_t identity) {
  RawHead raw;
  std::memcpy(&raw, from, sizeof raw);
  record.hash = hash_head(from, place, identity);  // unaligned loads from the new copy would stall
  take_fields(raw, record);
  return raw.check == static_cast<std::uint32_t>(record.hash) &&
         record.kind >= RecordKind::segment && record.kind <= RecordKind::padding;
}

[[gnu::flatten]] bool RecordWalk::next() {
  for (;;) {
    at_ = next_;
    if (is_broken_ || at_ == bytes_.size()) {
      return false;
    }
    const std::size_t rest = bytes_.size() - at_;
    if (is_proven_ && rest >= head_bytes) {
      RawHead raw;
      std::memcpy(&raw, bytes_.data() + at_, sizeof raw);
      take_fields(raw, record_);
    } else {
      is_broken_ =
          rest < head_bytes || !read_head(bytes_.data() + at_, record_, place(), identity_);
    }
    if (is_broken_) {
      return false;
    }
    next_ = at_ + head_bytes;
    if (record_.kind != RecordKind::frame && record_.kind != RecordKind::segment) {
      is_broken_ = record_.size > rest - head_bytes;
      next_ += is_broken_ ? 0 : record_.size;
      if (record_.kind != RecordKind::padding) {
        return !is_broken_;
      }
    }
  }
}

// A head says little for itself where nobody knows that one begins: the body has to agree.
bool RecordWalk::resume() {
  has_passed_damage_ = true;
  for (std::size_t at = std::size_t{at_} + 1; at + head_bytes <= bytes_.size(); ++at) {
    const auto kind = static_cast<RecordKind>(bytes_[at + kind_at]);
    if (kind < RecordKind::segment || kind > RecordKind::pack) {
      continue;
    }
    RecordWalk behind(bytes_.substr(at), place_ + static_cast<std::uint32_t>(at), identity_);
    if (behind.next() && behind.is_body_whole()) {
      next_ = static_cast<std::uint32_t>(at);
      is_broken_ = false;
      return true;
    }
  }
  return false;
}

bool RecordWalk::is_body_whole() const { return is_proven_ || hash_of(body()) == record_.check; }

void fill_erased(char* to, std::size_t bytes, std::uint64_t hash) {
  for (std::size_t at = 0; at < bytes; at += sizeof hash) {
    std::memcpy(to + at, &hash, std::min(sizeof hash, bytes - at));
  }
}

// It begins as it must, and goes on as it began. Of a few bytes that says little: there it must not
// be what was written, either.
bool RecordWalk::is_body_erased() const {
  const std::string_view bytes = body();
  constexpr std::size_t word = sizeof record_.hash;
  if (bytes.size() >= word) {
    return std::memcmp(bytes.data(), &record_.hash, word) == 0 &&
           bytes.substr(word) == bytes.substr(0, bytes.size() - word);
  }
  return !bytes.empty() && std::memcmp(bytes.data(), &record_.hash, bytes.size()) == 0 &&
         !is_body_whole();
}

FrameView look_at_frame(std::string_view bytes, Place place, std::uint64_t identity) {
  FrameView view;
  if (bytes.size() < head_bytes) {
    return {FrameState::cut, head_bytes, {}, false};
  }
  if (!read_head(bytes.data(), view.head, place, identity) || view.head.kind != RecordKind::frame) {
    view.state = is_zero(bytes.substr(0, head_bytes)) ? FrameState::empty : FrameState::broken;
    return view;
  }
  if (view.head.size > UINT32_MAX - head_bytes - place.offset) {
    view.state = FrameState::broken;
    return view;
  }
  view.size = head_bytes + view.head.size;
  if (bytes.size() < view.size) {
    view.state = FrameState::cut;
    return view;
  }
  RecordWalk walk(bytes.substr(head_bytes, view.head.size), place + head_bytes, identity);
  std::uint64_t folded = 0;
  bool is_whole = true;
  while (is_whole && walk.next()) {
    folded = fold(folded, walk.record().hash);
    if (!walk.is_body_whole()) {
      is_whole = view.has_erased = walk.is_body_erased();
    }
  }
  is_whole = is_whole && !walk.is_broken() && folded == view.head.check;
  view.state = is_whole ? FrameState::whole : FrameState::broken;
  return view;
}

// Each byte equals the one before, and the first is zero: as quick as memory.
bool is_zero(std::string_view bytes) {
  return bytes.empty() ||
         (bytes[0] == 0 && std::memcmp(bytes.data(), bytes.data() + 1, bytes.size() - 1) == 0);
}

}  // namespace rubus
