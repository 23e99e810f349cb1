// PatternSet: many subjects with wildcards, asked at once whether one of them matches a subject or
// meets another pattern.
//
// A question goes down a tree of tokens, so that it costs what agrees with it and not what there
// is. Patterns full of wildcards can still make it long: looked_at() tells how much was done, and
// whoever lets strangers choose both sides has a bound for it. Nothing here calls itself: a subject
// in a request may have half a million tokens.
// Same meaning as subject_matches(), subjects_overlap() and is_subset(), checked by a law.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/routing/subject.h"

namespace rubus {

class PatternSet {
 public:
  // So few patterns are matched faster without a set.
  static constexpr std::size_t compared_in_turn_max = 8;

  PatternSet() : nodes_(1) {}
  // The texts outlive this.
  explicit PatternSet(std::span<const std::string> patterns) : PatternSet() {
    for (const std::string& pattern : patterns) {
      add(pattern);
    }
  }

  // False: it is there already.
  bool add(std::string_view pattern);
  // One of them matches the literal subject.
  bool matches(std::string_view subject) const;
  // Some subject is matched by `pattern` and by one of them.
  bool overlaps(std::string_view pattern) const;
  // The same for any of several; not all are looked at when it takes too long.
  bool overlaps(std::span<const std::string> patterns) const {
    return std::any_of(patterns.begin(), patterns.end(), [this](const std::string& each) {
      return !takes_too_long() && overlaps(std::string_view(each));
    });
  }
  // Another one than `pattern` matches all that it does.
  bool has_wider(std::string_view pattern) const;

  // Tokens, of all that was added and asked.
  std::uint64_t looked_at() const { return looked_at_; }
  // Nobody else is heard meanwhile: a request for which this becomes true is refused.
  bool takes_too_long() const { return looked_at_ > looked_at_max; }
  static constexpr std::string_view complaint = "too many subjects to compare with each other";

 private:
  static constexpr std::uint64_t looked_at_max = 400'000;
  using NodeNumber = std::uint32_t;
  struct Node {
    bool is_end = false;    // of a pattern
    bool has_rest = false;  // one goes on with '>'
    bool has_star = false;
  };
  // Where a question has come to.
  struct Place {
    NodeNumber node = 0;
    TokenCursor rest;
    bool is_same = true;  // as the pattern that is asked about, token by token
  };

  void go_any(NodeNumber node, const TokenCursor& rest) const;
  void go(NodeNumber node, std::string_view token, const TokenCursor& rest, bool is_same) const;
  void go_everywhere(NodeNumber node, const TokenCursor& rest) const;
  bool has_more(NodeNumber node) const;

  std::vector<Node> nodes_;
  SortedMap<std::pair<NodeNumber, std::string_view>, NodeNumber> next_;
  mutable std::vector<Place> open_;  // of one question; reused
  mutable std::uint64_t looked_at_ = 0;
};

}  // namespace rubus
