// SubjectTable: the subjects that a stream has messages on, each with how many and where.
//
// A subject is one allocation: numbers, then its text. It has a small number of its own by which
// messages refer to it; the number is free again when its last message has gone. Subjects can be
// walked in order and from a prefix on, so that a wildcard looks only at those that may match.
// Invariants: a subject here has at least one message; `last` is exact; no message of the subject
// is older than `not_before`, which is exact when there is only one.
#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/base/trailing_text.h"
#include "engine/routing/subject.h"
#include "engine/stream/subject_hints.h"
#include "engine/stream/trim/disposal.h"

namespace rubus {

using SubjectNumber = std::uint32_t;

struct StreamSubject {
  std::uint64_t messages = 0;
  mutable std::uint64_t not_before = 0;  // sequence; lookups raise it
  std::uint64_t last = 0;                // sequence
  std::uint32_t size = 0;
  SubjectNumber number = 0;

  std::string_view name() const { return {trailing_text(this), size}; }
};

class SubjectTable {
 public:
  struct ByName {
    using is_transparent = void;
    static std::string_view name_of(std::string_view name) { return name; }
    static std::string_view name_of(const StreamSubject* subject) { return subject->name(); }
    template <class A, class B>
    bool operator()(const A& a, const B& b) const {
      return name_of(a) < name_of(b);
    }
  };
  using Sorted = SortedSet<StreamSubject*, ByName>;

  // A checkpoint lists a subject once it has this many messages, in chunks of consecutive numbers.
  static constexpr std::uint64_t listed_messages_min = 64;
  static constexpr SubjectNumber chunk_size = 32;

  SubjectTable() = default;
  ~SubjectTable();
  SubjectTable(const SubjectTable&) = delete;
  SubjectTable& operator=(const SubjectTable&) = delete;

  // The subject of this name; made, without messages, if there is none.
  StreamSubject& make(std::string_view name);
  const StreamSubject* find(std::string_view name) const;
  StreamSubject& at(SubjectNumber number) { return *by_number_[number]; }
  const StreamSubject& at(SubjectNumber number) const { return *by_number_[number]; }
  // Its last message has gone. at() still gives its name until release_dropped() or make().
  void drop(StreamSubject& subject);
  void release_dropped() {
    if (!dropped_.empty()) {
      free_dropped();
    }
  }
  void clear();
  // From now on clear() and the destructor leave many subjects to `disposal`.
  void set_disposal(Disposal& disposal) { disposal_ = &disposal; }

  std::size_t size() const { return sorted_.size(); }
  std::uint64_t name_bytes() const { return name_bytes_; }
  std::uint64_t memory_bytes() const {
    return name_bytes_ + size() * 64 + by_number_.size() * 16 + hints_.memory_bytes();
  }

  // From a checkpoint: subjects keep the numbers that messages know them by. False: the name has
  // another number already.
  bool restore(SubjectNumber number, std::string_view name);
  bool has(SubjectNumber number) const {
    return number < by_number_.size() && by_number_[number] != nullptr;
  }
  void end_restore();
  SubjectNumber number_end() const { return static_cast<SubjectNumber>(by_number_.size()); }

  // A listed subject stays so until its last message goes.
  bool is_listed(SubjectNumber number) const {
    return number / chunk_size < chunks_.size() &&
           (chunks_[number / chunk_size].listed >> (number % chunk_size) & 1U) != 0;
  }
  void restore_listed(SubjectNumber number);
  // Call when the subject's counts change.
  void note_change(const StreamSubject& subject) {
    Chunk& chunk = chunks_[subject.number / chunk_size];
    if (chunk.listed != 0 || subject.messages >= listed_messages_min) {
      chunk.has_changed = true;
    }
  }
  // The chunks to write again. With `may_list` it first lists the subjects that have grown.
  std::vector<std::uint32_t> take_changed_chunks(bool may_list);

  // Calls visit(subject) for those that `pattern` matches, in order, until it returns false.
  // Returns the number of subjects examined, and stops at `examined_max`.
  template <class Visit>
  std::uint64_t for_each_matching(
      std::string_view pattern, const Visit& visit,
      std::uint64_t examined_max = std::numeric_limits<std::uint64_t>::max()) const {
    constexpr unsigned misses_per_seek = 16;
    const std::string_view prefix = literal_prefix(pattern);
    std::uint64_t examined = 0;
    unsigned misses = 0;
    auto at = sorted_.lower_bound(prefix);
    while (at != sorted_.end() && (*at)->name().starts_with(prefix) && examined < examined_max) {
      ++examined;
      const bool is_match = subject_matches(pattern, (*at)->name());
      if ((is_match && !visit(**at)) || prefix.size() == pattern.size()) {
        break;
      }
      if (!is_match && ++misses % misses_per_seek == 0) {
        at = sorted_.lower_bound(std::string_view(next_candidate(pattern, (*at)->name())));
      } else {
        ++at;
      }
    }
    return examined;
  }
  // In the order of their names. A change of the table invalidates both.
  Sorted::const_iterator lower_bound(std::string_view name) const;
  Sorted::const_iterator end() const { return sorted_.end(); }
  // What every match begins with.
  static std::string_view literal_prefix(std::string_view pattern);
  // A text after `mismatch` such that nothing between the two matches.
  static std::string next_candidate(std::string_view pattern, std::string_view mismatch);

 private:
  struct Chunk {
    std::uint32_t listed = 0;  // a bit for each subject
    bool has_changed = false;
    bool is_saved = false;
  };

  StreamSubject& find_or_insert(std::string_view name);
  void free_dropped();
  void extend_hints() const;
  // Null does not mean that the subject is missing.
  StreamSubject* find_hinted(std::string_view name) const;

  Disposal* disposal_ = nullptr;
  Sorted sorted_;
  mutable SubjectHints hints_;            // filled by lookups, a few subjects each
  mutable SubjectNumber hinted_end_ = 0;  // hints_ has no subject from this number on
  std::vector<StreamSubject*> by_number_;
  std::vector<SubjectNumber> free_;
  std::vector<SubjectNumber> dropped_;
  std::vector<Chunk> chunks_;
  std::uint64_t name_bytes_ = 0;
  StreamSubject* recent_ = nullptr;  // the last one that was made or found by make()
};

}  // namespace rubus
