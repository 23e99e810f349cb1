// MatchCache: remembers what SubjectIndex::match said for recent subjects.
//
// Invariant: find() equals a fresh match at every moment. A literal subscription invalidates the
// entry of its own subject, a wildcard one all entries (by generation). Bounded in number: a
// subject may lie in one of `ways` places of its set; when they are taken, the oldest gives way and
// its memory serves the new one, so that requests with ever new inboxes allocate nothing. Bounded
// in bytes: past `bytes_max` it begins anew, and of the results above `entry_bytes_max` only the
// last is kept, for one client can want everything in thousands of queue groups. With `enabled`
// false every find() is a fresh match.
// An Entry pointer stays valid until epoch() changes, so a session may keep its last one.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "engine/routing/recent_match.h"
#include "engine/routing/subject_index.h"

namespace rubus {

class MatchCache {
 public:
  static constexpr std::size_t ways = 4;
  static constexpr std::size_t sets = 1024;
  static constexpr std::size_t entries_max = ways * sets;
  static constexpr std::size_t bytes_max = std::size_t{16} << 20U;
  static constexpr std::size_t entry_bytes_max = std::size_t{4} << 20U;

  struct Entry {
    std::string subject;
    MatchResult result;
    std::uint64_t wildcard_generation = 0;
    std::size_t bytes = 0;  // held by it, also while it is not used
    bool is_used = false;
  };

  MatchCache(bool enabled, std::uint64_t seed) : enabled_(enabled), seed_(seed) {}

  // The entry stays valid until the next change of the index or the next find() of another
  // subject, whichever epoch() reports.
  const Entry* find(const SubjectIndex& index, std::string_view subject);

  // Acknowledgements of stream messages, and direct gets of keys, have a subject of their own each:
  // they are matched without being remembered, so that they push nothing useful out. Valid until
  // the next call.
  static bool is_fleeting(std::string_view subject) {
    return subject.starts_with("$JS.ACK.") || subject.starts_with("$JS.API.DIRECT.GET.");
  }
  const MatchResult& match_once(const SubjectIndex& index, std::string_view subject) {
    ++lookups_;
    return once_.find(index, subject);
  }

  // To be told before a subscription enters or leaves the index.
  void on_change(std::string_view subject, bool is_wildcard);

  std::size_t bytes() const { return bytes_ + apart_.bytes; }
  void set_bytes_limit(std::size_t bytes) { bytes_limit_ = bytes; }
  std::uint64_t epoch() const { return epoch_; }
  std::size_t size() const { return size_; }
  std::uint64_t lookups() const { return lookups_; }
  std::uint64_t hits() const { return hits_; }
  // Over the remembered results: their sizes together, and the largest. Walks all of them.
  std::uint64_t fanout_sum() const;
  std::uint64_t fanout_max() const;
  void count_hit() {
    ++lookups_;
    ++hits_;
  }

 private:
  struct Place {
    std::uint64_t hash = 0;
    std::unique_ptr<Entry> entry;  // stays when its subject leaves
  };
  struct Set {
    std::array<Place, ways> places;
    std::size_t oldest = 0;
  };

  Entry* known(std::string_view subject, std::uint64_t hash);
  const Entry* match_and_keep(const SubjectIndex& index, std::string_view subject,
                              std::uint64_t hash, Entry* entry);
  Entry* make_room(std::uint64_t hash);
  void begin_anew();
  const Entry* set_apart(Entry& entry, std::size_t bytes);
  void drop_apart();

  bool enabled_;
  const std::uint64_t seed_;
  std::vector<Set> table_;  // empty until the first find()
  Entry apart_;             // the last very large result; with `enabled` false the last of all
  RecentMatch once_;
  std::uint64_t epoch_ = 1;
  std::size_t size_ = 0;
  std::size_t bytes_ = 0;
  std::size_t bytes_limit_ = bytes_max;
  std::uint64_t lookups_ = 0;
  std::uint64_t hits_ = 0;
};

}  // namespace rubus
