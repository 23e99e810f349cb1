// RecentMatch: one match that serves a run of subjects.
//
// Replies to one client, and acknowledgements for one stream, each have a subject of their own.
// These differ only in tokens that no subscription names, so they have the same receivers.
// Invariant: find() equals a fresh match at every moment. See ADR 150.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "engine/base/byte_words.h"
#include "engine/routing/subject_index.h"

namespace rubus {

class RecentMatch {
 public:
  // Valid until the subscriptions change, or the next call.
  const MatchResult& find(const SubjectIndex& index, std::string_view subject) {
    if (&index != index_ || index.changes() != changes_ ||
        (!is_same_name(subject, subject_) && !continues_run(subject))) {
      match(index, subject);
    }
    return result_;
  }
  // Of the last find().
  const MatchResult& result() const { return result_; }

 private:
  bool continues_run(std::string_view subject) const;
  void match(const SubjectIndex& index, std::string_view subject);

  const SubjectIndex* index_ = nullptr;
  std::uint64_t changes_ = 0;
  std::string subject_;           // the first of the run
  std::size_t prefix_size_ = 0;   // of subject_; see SubjectIndex::match()
  std::size_t later_tokens_ = 0;  // 0: no other subject belongs to the run
  MatchResult result_;
};

}  // namespace rubus
