// RemovalQueue: the removals that a log entry has ordered and that are not carried out yet, because
// they need index pages from the disk or are too many for one step. See ADR 62.
//
// It names the next message to remove; Stream removes it. No message is stored while jobs remain,
// so the outcome does not depend on when they run.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <variant>
#include <vector>

#include "engine/base/slim_deque.h"
#include "engine/stream/message_table.h"
#include "engine/stream/subject_filter.h"

namespace rubus {

class RemovalQueue {
 public:
  // The oldest messages, while the stream exceeds its limits.
  struct Excess {};
  // Ascending or not; sequences without a message are skipped.
  struct Listed {
    std::vector<std::uint64_t> sequences;
    std::size_t done = 0;
  };
  // The oldest messages below `below`, until `keep` are left: of the stream, or of one subject.
  struct Oldest {
    std::uint64_t below = 0;
    std::uint64_t keep = 0;
  };
  struct OfSubject {
    SubjectNumber subject = 0;
    Oldest oldest;
  };
  // The same for each subject that matches.
  struct Matching {
    std::string pattern;
    Oldest oldest;
    std::shared_ptr<MessageFilter> filter = nullptr;  // null until the job begins
    MatchCursor cursor = {};
    std::uint64_t position = 0;
    std::uint64_t left = 0;  // at most
  };

  // Consumers announce nothing about purged messages. As in nats-server, a purge of one message
  // usually counts as a deletion.
  enum class Purge : std::uint8_t { no, if_several, always };
  struct Job {
    std::variant<Excess, Listed, Oldest, OfSubject, Matching> target;
    Purge purge = Purge::no;
    std::uint64_t removed = 0;  // so far
  };

  struct Next {
    enum class Kind : std::uint8_t { remove, done, later };
    Kind kind = Kind::done;
    std::uint64_t sequence = 0;
  };

  bool empty() const { return jobs_.empty(); }
  void push(Job job) { jobs_.push_back(std::move(job)); }
  void push_sequence(std::uint64_t sequence);
  Job& front() { return jobs_.front(); }
  void pop() { jobs_.pop_front(); }
  // Of the first job. It names the same message until that is gone.
  Next next(const MessageTable& messages, bool exceeds_limits);

 private:
  SlimDeque<Job> jobs_;
};

}  // namespace rubus
