// MessageTable: what a stream knows of its messages, found by sequence, subject and time.
//
// It decides nothing; Stream keeps it in step with the limits. Pages are found by the sequence of
// their first row; those whose messages have all gone are given back, so the cost is that of what
// is there. A search for the next message of a subject jumps over long gaps, which pages record.
// Invariants: first() is a live message, or the table is empty; end() is one above the highest
// sequence ever used and never goes down; the subjects' numbers agree with the rows.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/stream/message_page.h"
#include "engine/stream/subject_table.h"

namespace rubus {

class MessageTable {
 public:
  std::uint64_t messages() const { return messages_; }
  bool empty() const { return messages_ == 0; }
  // The first message; end() if there is none.
  std::uint64_t first() const { return first_; }
  std::uint64_t end() const { return end_; }
  const SubjectTable& subjects() const { return subjects_; }
  std::size_t page_count() const { return pages_.size(); }
  std::uint64_t memory_bytes() const;  // an estimate; visits every page

  // The next sequence is this one, not below end(); the table is empty.
  void begin_at(std::uint64_t sequence);
  // Takes the next sequence. Returns the subject, whose numbers include the new message.
  const StreamSubject& push(std::string_view subject, std::uint32_t size, WallTime time);
  // The next sequence is used up without a message.
  void push_absent(WallTime time);
  // Leaves the sequences below `next` without a message.
  void skip_to(std::uint64_t next, WallTime time);

  bool has(std::uint64_t sequence) const;
  MessageFacts at(std::uint64_t sequence) const;
  // All of them, at the cost of a page each.
  void clear();
  // Returns what was known of it. A subject goes with its last message.
  MessageFacts remove(std::uint64_t sequence);
  // Frees the names of those subjects. push() does so too.
  void release_dropped_subjects() { subjects_.release_dropped(); }

  // The first message from `sequence` on; end() if there is none.
  std::uint64_t next(std::uint64_t sequence) const;
  // The same among those of one subject; and the last one below `sequence`, 0 if there is none.
  std::uint64_t next_of(const StreamSubject& subject, std::uint64_t sequence) const;
  std::uint64_t previous_of(const StreamSubject& subject, std::uint64_t sequence) const;
  std::uint64_t first_of(const StreamSubject& subject) const;
  // The subject's message after `sequence`, which is one of its messages; end() if there is none.
  std::uint64_t successor_of(const StreamSubject& subject, std::uint64_t sequence) const;
  // How many messages there are from `sequence` on.
  std::uint64_t messages_from(std::uint64_t sequence) const;
  // The first message that is not older; end() if all are.
  std::uint64_t first_since(WallTime time) const;
  // The last message that is older; 0 if there is none. Timestamps may decrease between pages.
  std::uint64_t last_before(WallTime time) const;
  // The sequences at which timestamps decrease, if the next message were stamped `next`.
  std::vector<std::uint64_t> time_decreases(WallTime next) const;

  // For checkpoints: what became of pages since the last forget_changes().
  struct Change {
    std::uint64_t first = 0;            // sequence of its first row
    const MessagePage* page = nullptr;  // null: it is no more
    bool has_new_rows = false;          // else only marks of messages that have gone
  };
  std::vector<Change> changes() const;
  void forget_changes();
  // Pages come back in ascending order, then the end. False: the bytes are wrong.
  bool restore_page(std::uint64_t first, std::string_view rows, std::string_view gone);
  bool restore_end(std::uint64_t end);

 private:
  struct Place {
    std::unique_ptr<MessagePage> page;
    bool has_new_rows = true;
    bool has_new_gone = false;
    bool is_saved = false;
  };
  using Pages = SortedMap<std::uint64_t, Place>;

  Pages::const_iterator find(std::uint64_t sequence) const;
  template <class NextIn>
  std::uint64_t walk(std::uint64_t sequence, const NextIn& next_in) const;
  std::uint64_t scan_for(const StreamSubject& subject, std::uint64_t sequence) const;
  Place* open_place(WallTime time);
  Place& place_for_next(WallTime time);
  bool restore_subject(SubjectNumber number, const std::vector<MessagePage::Name>& names);
  void count(SubjectNumber number, std::uint64_t first, std::uint64_t last, std::uint64_t messages);
  void uncount(SubjectNumber number, std::uint64_t sequence, std::uint64_t gap);

  SubjectTable subjects_;
  Pages pages_;                      // none without a message
  std::vector<std::uint64_t> gone_;  // saved pages that are no more
  std::uint64_t first_ = 1;
  std::uint64_t end_ = 1;
  std::uint64_t messages_ = 0;
};

}  // namespace rubus
