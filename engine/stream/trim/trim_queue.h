// TrimQueue: the large removals that a stream's log has ordered and not finished. See ADR 132.
//
// It is replicated state, and changes only with an entry. The leader carries out the first trim in
// entries that list the messages to remove (StreamTrimmer), while the stream goes on serving.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "engine/stream/message_table.h"

namespace rubus {

struct PurgeCommand {
  std::uint64_t below = 0;  // sequence; 0: all
  std::uint64_t keep = 0;   // the newest so many
  std::string filter;       // empty: every subject

  bool has_filter() const { return !filter.empty() && filter != ">"; }
  bool removes_all_below(std::uint64_t end) const {
    return !has_filter() && keep == 0 && (below == 0 || below >= end);
  }
};

// A removal of at most this many messages takes effect at once, and its stream waits for it.
inline constexpr std::uint64_t atomic_removal_max = 8192;
// The WorkBudget units for one removed message, with its consumers and its drop.
inline constexpr std::uint64_t work_per_removal = 14;
inline constexpr std::uint64_t work_per_ttl = 36;  // more, for a message that has one
// So many messages are removed in one go even if the budget is spent.
inline constexpr std::uint64_t removals_per_slice_min = 64;

// True if the purge may remove or search more than a stream should wait for. A purge of all
// messages visits none.
bool is_large_purge(const MessageTable& messages, const PurgeCommand& command);

struct Trim {
  // `unneeded`: what retention no longer keeps, after a change of the policy or the consumers.
  enum class Kind : std::uint8_t { purge, subject_limit, excess, unneeded };
  // Local to this server, for the request that waits.
  struct Outcome {
    std::uint64_t removed = 0;
    bool is_done = false;
  };

  Kind kind = Kind::purge;
  // Of a purge. `below` is at most the stream's end at the time, and `keep` counts all matches.
  // Kind::unneeded has only `below`.
  PurgeCommand command = {};
  std::shared_ptr<Outcome> outcome = std::make_shared<Outcome>();
};

class TrimQueue {
 public:
  bool empty() const { return trims_.empty(); }
  std::size_t size() const { return trims_.size(); }
  const Trim& front() const { return trims_.front(); }
  const Trim& back() const { return trims_.back(); }
  // The last trim of this kind; null if there is none.
  const Trim* find(Trim::Kind kind) const;
  // True if a purge is certain to remove every message of the subject.
  bool empties(const StreamSubject& subject) const;
  // True if messages that match `pattern` may count towards the `keep` of a purge.
  bool counts_for_keep(std::string_view pattern) const;
  // The last purge or rollup that may change which message is the last of a subject that matches
  // `patterns`; null if there is none. With `is_bounded` that may be an earlier one than its
  // newest.
  const Trim* find_purge_of_last(const SubjectTable& subjects,
                                 std::span<const std::string> patterns, bool is_bounded) const;

  // While set, the next purge, update, rollup or deletion of a work queue's feed becomes a trim.
  bool defers_next() const { return defers_next_; }
  void defer_next() { defers_next_ = true; }
  bool take_deferral() { return std::exchange(defers_next_, false); }

  void push(Trim trim) { trims_.push_back(std::move(trim)); }
  void pop();
  // The trims of Kind::unneeded end without removing more.
  void cancel_unneeded() {
    for (Trim& trim : trims_) {
      trim.command.below = trim.kind == Trim::Kind::unneeded ? 0 : trim.command.below;
    }
  }
  void clear();

  // Empty if there is nothing to save.
  std::string encode() const;
  bool decode(std::string_view bytes);

 private:
  std::vector<Trim> trims_;
  bool defers_next_ = false;
};

}  // namespace rubus
