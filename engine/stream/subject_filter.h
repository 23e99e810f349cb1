// MessageFilter: finds and counts the messages of a stream that match any of some patterns.
//
// When matches are rare, a search goes through the matching subjects and costs in proportion to
// them. When they are common, it scans the messages. Both ways give the same result.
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

  std::uint64_t count_from(std::uint64_t sequence) const;
  // The last message of each matching subject, in ascending order.
  std::vector<std::uint64_t> last_per_subject() const;
  // Examines up to `count` messages from `sequence` on. True if it stopped at a match or at the
  // end.
  bool scan(std::uint64_t& sequence, std::uint64_t count) const;
  // Up to `count` matches from `sequence` on, in ascending order; nullopt if scanning is cheaper.
  std::optional<std::vector<std::uint64_t>> collect(std::uint64_t sequence,
                                                    std::size_t count) const;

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
  // calls. Returns nullopt after a bounded amount of work; the next call continues.
  std::optional<std::uint64_t> next(const MessageFilter& filter, std::uint64_t sequence);
  // The caller knows that no unread match precedes `sequence`.
  void skip_to(std::uint64_t sequence) { position_ = sequence; }
  std::uint64_t memory_bytes() const { return collected_ * sizeof(std::uint64_t); }

 private:
  bool take_upcoming(const MessageTable& messages);

  std::uint64_t position_ = 0;
  std::uint64_t scan_until_ = 0;         // matches are common below this sequence
  std::vector<std::uint64_t> upcoming_;  // the next matches, in descending order
  std::size_t collected_ = 0;            // the size that upcoming_ started with
};

}  // namespace rubus
