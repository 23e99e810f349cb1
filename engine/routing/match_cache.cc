#include "engine/routing/match_cache.h"

#include <algorithm>
#include <utility>

#include "engine/base/byte_words.h"
#include "engine/base/checksum.h"

namespace rubus {

namespace {

// What an entry keeps for its next subject; more is given back.
constexpr std::size_t kept_bytes = 1024;

void match_anew(const SubjectIndex& index, MatchCache::Entry& entry) {
  entry.result.clear();
  entry.wildcard_generation = index.wildcard_generation();
  index.match(entry.subject, entry.result);
}

}  // namespace

[[gnu::always_inline]] inline MatchCache::Entry* MatchCache::known(std::string_view subject,
                                                                   std::uint64_t hash) {
  if (table_.empty()) {
    return nullptr;
  }
  for (const Place& place : table_[hash % sets].places) {
    if (place.hash == hash && place.entry != nullptr && place.entry->is_used &&
        is_same_name(place.entry->subject, subject)) {
      return place.entry.get();
    }
  }
  return apart_.is_used && apart_.subject == subject ? &apart_ : nullptr;
}

const MatchCache::Entry* MatchCache::find(const SubjectIndex& index, std::string_view subject) {
  ++lookups_;
  if (!enabled_) {
    ++epoch_;
    apart_.subject.assign(subject);
    match_anew(index, apart_);
    return &apart_;
  }
  const std::uint64_t hash = hash_of(subject, seed_);
  Entry* entry = known(subject, hash);
  if (entry != nullptr && entry->wildcard_generation == index.wildcard_generation()) {
    ++hits_;
    return entry;
  }
  return match_and_keep(index, subject, hash, entry);
}

// `entry` is the outdated one of this subject, or null.
[[gnu::noinline]] const MatchCache::Entry* MatchCache::match_and_keep(const SubjectIndex& index,
                                                                      std::string_view subject,
                                                                      std::uint64_t hash,
                                                                      Entry* entry) {
  if (apart_.bytes > 0 &&
      (!apart_.is_used || apart_.wildcard_generation != index.wildcard_generation())) [[unlikely]] {
    entry = entry == &apart_ ? nullptr : entry;
    drop_apart();
  }
  if (bytes_ > bytes_limit_) [[unlikely]] {
    begin_anew();
    entry = nullptr;
  }
  if (entry == nullptr) {
    entry = make_room(hash);
    entry->subject.assign(subject);
    entry->is_used = true;
    ++size_;
  }
  match_anew(index, *entry);
  const std::size_t bytes = entry->subject.capacity() + entry->result.bytes();
  if (bytes > entry_bytes_max) [[unlikely]] {
    return set_apart(*entry, bytes);
  }
  bytes_ += bytes - entry->bytes;
  entry->bytes = bytes;
  return entry;
}

// An unused entry in the set of `hash`: a free one, or the one that was made longest ago.
MatchCache::Entry* MatchCache::make_room(std::uint64_t hash) {
  if (table_.empty()) {
    table_.resize(sets);
  }
  Set& set = table_[hash % sets];
  Place* chosen = nullptr;
  for (Place& place : set.places) {
    if (chosen == nullptr && (place.entry == nullptr || !place.entry->is_used)) {
      chosen = &place;
    }
  }
  if (chosen == nullptr) {
    chosen = &set.places[set.oldest];
    set.oldest = (set.oldest + 1) % ways;
    ++epoch_;
    --size_;
  }
  chosen->hash = hash;
  if (chosen->entry == nullptr) {
    chosen->entry = std::make_unique<Entry>();
  }
  Entry& entry = *chosen->entry;
  if (entry.bytes > kept_bytes) {
    bytes_ -= entry.bytes;
    entry = {};
  }
  return &entry;
}

void MatchCache::begin_anew() {
  table_.clear();
  size_ = apart_.is_used ? 1 : 0;
  bytes_ = 0;
  ++epoch_;
}

const MatchCache::Entry* MatchCache::set_apart(Entry& entry, std::size_t bytes) {
  drop_apart();
  bytes_ -= entry.bytes;
  apart_ = std::exchange(entry, {});
  apart_.bytes = bytes;
  return &apart_;
}

void MatchCache::drop_apart() {
  size_ -= apart_.is_used ? 1 : 0;
  apart_ = {};
  ++epoch_;
}

void MatchCache::on_change(std::string_view subject, bool is_wildcard) {
  ++epoch_;
  if (is_wildcard || !enabled_) {
    return;
  }
  if (Entry* const entry = known(subject, hash_of(subject, seed_)); entry != nullptr) {
    entry->is_used = false;
    --size_;
  }
}

std::uint64_t MatchCache::fanout_sum() const {
  std::uint64_t sum = apart_.is_used ? apart_.result.fanout() : 0;
  for (const Set& set : table_) {
    for (const Place& place : set.places) {
      if (place.entry != nullptr && place.entry->is_used) {
        sum += place.entry->result.fanout();
      }
    }
  }
  return sum;
}

std::uint64_t MatchCache::fanout_max() const {
  std::uint64_t largest = apart_.is_used ? apart_.result.fanout() : 0;
  for (const Set& set : table_) {
    for (const Place& place : set.places) {
      if (place.entry != nullptr && place.entry->is_used) {
        largest = std::max<std::uint64_t>(largest, place.entry->result.fanout());
      }
    }
  }
  return largest;
}

}  // namespace rubus
