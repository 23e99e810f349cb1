// MessageFilter: finds and counts the messages of a stream that match any of some patterns.
//
// When matches are rare, a search goes through the matching subjects and costs in proportion to
// them. When they are common, it scans the messages. Both ways give the same result. A search stops
// at an index page that is not loaded, requests it, and can be continued.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "engine/routing/pattern_set.h"
#include "engine/stream/message_table.h"

namespace rubus {

class MessageFilter {
 public:
  // Without patterns everything matches. The table must outlive the filter.
  MessageFilter(const MessageTable& messages, std::vector<std::string> patterns);

  const MessageTable& messages() const { return *messages_; }
  const std::vector<std::string>& patterns() const { return patterns_; }
  bool matches_all() const { return patterns_.empty(); }
  bool matches(std::string_view subject) const;
  bool matches(SubjectNumber subject) const {
    return matches_all() || matches(messages_->subjects().at(subject).name());
  }

  // Calls visit(subject) once for each matching subject.
  template <class Visit>
  void for_each_subject(const Visit& visit) const {
    const SubjectTable& subjects = messages_->subjects();
    std::vector<bool> seen(patterns_.size() > 1 ? subjects.number_end() : 0);
    const auto visit_once = [&](const StreamSubject& subject) {
      if (seen.empty()) {
        visit(subject);
      } else if (!seen[subject.number]) {
        seen[subject.number] = true;
        visit(subject);
      }
      return true;
    };
    if (matches_all()) {
      subjects.for_each_matching(">", visit_once);
    }
    for (const std::string& pattern : patterns_) {
      subjects.for_each_matching(pattern, visit_once);
    }
  }

  // Needs all pages, unless everything matches; see MatchCount.
  std::uint64_t count_from(std::uint64_t sequence) const;
  // Moves `below` down past `count` more matches, or to the first. False: call it again later.
  bool skip_back(std::uint64_t& below, std::uint64_t& count) const;
  // The last message of each matching subject, in ascending order.
  std::vector<std::uint64_t> last_per_subject() const;
  // Examines up to `count` messages from `sequence` on. True if it stopped at a match or at the
  // end.
  bool scan(std::uint64_t& sequence, std::uint64_t count) const;
  struct Collected {
    std::vector<std::uint64_t> matches;  // ascending
    std::uint64_t searched_until = 0;    // no other match lies below it
  };
  // Up to `count` matches from `sequence` on; nullopt if scanning is cheaper.
  std::optional<Collected> collect(std::uint64_t sequence, std::size_t count) const;

 private:
  // The matching subjects with a message from `sequence` on; nullopt if scanning is cheaper.
  std::optional<std::vector<const StreamSubject*>> rare_subjects(std::uint64_t sequence) const;

  const MessageTable* messages_;
  std::vector<std::string> patterns_;
  std::unique_ptr<PatternSet> tree_;  // of patterns_, if there are many
};

// Iterates over the matches of one filter. Local to a server: replicas share nothing of it.
class MatchCursor {
 public:
  // The first match from `sequence` on, or the table's end(). `sequence` never decreases between
  // calls. Returns nullopt after a bounded amount of work or after requesting a page; the next call
  // continues.
  std::optional<std::uint64_t> next(const MessageFilter& filter, std::uint64_t sequence);
  // The caller knows that no unread match precedes `sequence`.
  void skip_to(std::uint64_t sequence) { position_ = sequence; }
  // No match precedes it, from the last `sequence` on.
  std::uint64_t position() const { return position_; }
  std::uint64_t memory_bytes() const { return collected_ * sizeof(std::uint64_t); }

 private:
  std::optional<std::uint64_t> search(const MessageFilter& filter);
  bool take_upcoming(const MessageTable& messages);

  std::uint64_t position_ = 0;
  std::uint64_t match_ = 0;       // the last one found, whose page may have left the cache since
  std::uint64_t scan_until_ = 0;  // matches are common below this sequence
  std::vector<std::uint64_t> upcoming_;  // the next matches, in descending order
  std::size_t collected_ = 0;            // the size that upcoming_ started with
};

}  // namespace rubus
