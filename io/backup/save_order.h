// The order in which to save the streams of an account, each at its own point in time (ADR 107).
// No I/O.
#pragma once

#include <set>
#include <string>
#include <vector>

namespace rubus::io {

struct StreamLinks {
  std::string name;
  std::vector<std::string> subjects;
  std::vector<std::string> origins;            // streams of this account that it mirrors or sources
  std::set<std::string> dead_letter_subjects;  // of its consumers
  bool is_mirror = false;
  bool removes_consumed = false;  // a work queue or an interest stream

  std::string mirrored() const { return is_mirror && !origins.empty() ? origins.front() : ""; }
};

bool sends_dead_letters(const StreamLinks& from, const StreamLinks& to);
// Whether a message can leave `from` because `to` has stored it. Unless `from` is saved first, such
// a message can be in neither archive.
bool moves_messages(const StreamLinks& from, const StreamLinks& to);

// A stream precedes those that it moves messages to, unless they form a cycle. Where that allows,
// a copy precedes an origin that keeps its messages, so that it is not ahead of it.
std::vector<std::string> save_order(std::vector<StreamLinks> streams);

}  // namespace rubus::io
