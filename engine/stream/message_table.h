// MessageTable: the index of a stream's messages, by sequence, subject and time. See ADR 62.
//
// It decides nothing; Stream keeps it in step with the limits. Which sequences have a message is
// always known. A message's time, size and subject are in its page, which may be on disk: load()
// tells, and requests it.
//
// Invariants: first() is a live message, or the table is empty; end() is one above the highest
// sequence ever used and never goes down; the subjects' numbers agree with the rows.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "engine/base/ensure.h"
#include "engine/stream/index/page_set.h"
#include "engine/stream/index/span_counts.h"
#include "engine/stream/index/subject_gaps.h"
#include "engine/stream/search/searches.h"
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
  const PageSet& pages() const { return pages_; }
  PageSet& pages() { return pages_; }
  const SubjectGaps& gaps() const { return gaps_; }
  const SpanCounts& spans() const { return spans_; }
  Searches& searches() const { return searches_; }
  std::size_t page_count() const { return pages_.all().size(); }
  // An estimate, without the pages in the cache. Visits every page.
  std::uint64_t memory_bytes() const { return memory_without_pages() + pages_.memory_bytes(); }
  std::uint64_t memory_without_pages() const {
    return subjects_.memory_bytes() + gaps_.memory_bytes() + spans_.memory_bytes() +
           searches_.memory_bytes();
  }

  // About what the rows since the last checkpoint take in the next, with the names that they need.
  std::uint64_t unsaved_bytes() const { return unsaved_bytes_; }

  // ---- without a page ---------------------------------------------------------------------------
  // The next sequence is this one, not below end(); the table is empty.
  void begin_at(std::uint64_t sequence);
  // Takes the next sequence. Returns the subject, whose numbers include the new message.
  // `replaces`: the subject's earlier messages are about to be removed.
  const StreamSubject& push(std::string_view subject, std::uint32_t size, WallTime time,
                            bool replaces = false);
  // Of the last push(), while the table has that message.
  const StreamSubject& newest_subject() const { return subjects_.at(newest_subject_); }
  // The next sequence is used up without a message.
  void push_absent(WallTime time);
  // Leaves the sequences below `next` without a message.
  void skip_to(std::uint64_t next, WallTime time);
  void clear();
  // Frees the names of subjects that have lost their last message. push() does so too.
  void release_dropped_subjects() { subjects_.release_dropped(); }

  bool has(std::uint64_t sequence) const;
  // The first message from `sequence` on; end() if there is none.
  std::uint64_t next(std::uint64_t sequence) const;
  // The first sequence from `sequence` on that has no message.
  std::uint64_t next_missing(std::uint64_t sequence) const;
  // The last message below `sequence`; 0 if there is none.
  std::uint64_t previous(std::uint64_t sequence) const;
  // How many messages there are from `sequence` on.
  std::uint64_t messages_from(std::uint64_t sequence) const;
  // At least the size of the message; 0 if there is none.
  std::uint32_t size_bound(std::uint64_t sequence) const;
  // At most the time of the message. Exact if it is the first of its page, or the page is loaded.
  WallTime time_bound(std::uint64_t sequence) const;
  // The sequences at which timestamps decrease, if the next message were stamped `next`.
  std::vector<std::uint64_t> time_decreases(WallTime next) const;

  // ---- with the page of a message ---------------------------------------------------------------
  // Both are true for a sequence without a message. load() requests the page if it is missing.
  bool is_loaded(std::uint64_t sequence) const;
  bool load(std::uint64_t sequence, Prefetch prefetch = Prefetch::none) const;
  MessageFacts at(std::uint64_t sequence) const;
  const StreamSubject& subject_of(std::uint64_t sequence) const {
    return subjects_.at(at(sequence).subject);
  }
  // Like load(), for all the pages that remove() needs.
  bool load_for_removal(std::uint64_t sequence) const;
  // Returns what was known of the message, or nullopt after requesting a page. A subject goes with
  // its last message.
  std::optional<MessageFacts> remove(std::uint64_t sequence);

  // ---- searches by subject ----------------------------------------------------------------------
  // Each stops at the first page that is not loaded, and returns a message of that page. That is a
  // bound, from which the caller continues after load_result() has returned false.
  std::uint64_t first_of(const StreamSubject& subject) const;
  // From `sequence` on; end() if there is none.
  std::uint64_t next_of(const StreamSubject& subject, std::uint64_t sequence) const;
  // After `sequence`, which is one of its messages; end() if there is none.
  std::uint64_t successor_of(const StreamSubject& subject, std::uint64_t sequence) const;
  // Below `sequence`; 0 if there is none.
  std::uint64_t previous_of(const StreamSubject& subject, std::uint64_t sequence) const;
  bool is_exact(const StreamSubject& subject, std::uint64_t result) const {
    return result == subject.last || is_loaded(result);
  }
  bool load_result(const StreamSubject& subject, std::uint64_t result,
                   Prefetch prefetch = Prefetch::later) const;

  // ---- searches by time -------------------------------------------------------------------------
  // Each needs at most one page, and returns nullopt after requesting it.
  // The first message that is not older; end() if all are.
  std::optional<std::uint64_t> first_since(WallTime time) const;
  // The last message that is older; 0 if there is none. Timestamps may decrease between pages.
  std::optional<std::uint64_t> last_before(WallTime time) const;

  // ---- for IndexCheckpoint ----------------------------------------------------------------------
  // While it is loading it only tells which sequences have a message, if that.
  bool is_loading() const { return is_loading_; }
  void set_loading(bool is_loading) { is_loading_ = is_loading; }
  SubjectTable& mutable_subjects() { return subjects_; }
  void on_saved() {
    pages_.on_saved();
    unsaved_bytes_ = 0;
  }
  SubjectGaps& gaps() { return gaps_; }
  SpanCounts& spans() { return spans_; }
  // Adds a message of a restored page to its subject, in ascending order.
  [[gnu::always_inline]] void count(StreamSubject& subject, std::uint64_t sequence) {
    ensure(sequence >= subject.last, "messages come in order");
    if (subject.messages == 0) {
      subject.not_before = sequence;
    } else if (sequence - subject.last >= SubjectGaps::length_min) {
      note_gap(subject, sequence);
    }
    subject.last = sequence;
    ++subject.messages;
    subjects_.note_change(subject);
  }
  // Derives the totals from the pages. Returns false if a page lies beyond `end`.
  bool restore_end(std::uint64_t end);

 private:
  struct Row {
    PageSet::Position page;
    std::uint32_t row = 0;
  };
  // The search for the message before a subject's last one, which may span many pages.
  struct Predecessor {
    std::uint64_t of = 0;
    std::uint64_t below = 0;  // no message of the subject lies from here to `of`
  };

  void note_gap(const StreamSubject& subject, std::uint64_t sequence);
  std::uint64_t search_next(std::uint64_t sequence) const;
  std::optional<Row> locate(std::uint64_t sequence) const;
  std::uint64_t scan_for(const StreamSubject& subject, std::uint64_t sequence) const;
  std::uint64_t scan_back_for(const StreamSubject& subject, std::uint64_t sequence) const;
  bool load_predecessor(const StreamSubject& subject) const;

  SubjectTable subjects_;
  PageSet pages_;
  SubjectGaps gaps_;
  SpanCounts spans_;
  mutable Searches searches_;
  mutable Predecessor predecessor_;
  std::uint64_t first_ = 1;
  std::uint64_t end_ = 1;
  std::uint64_t messages_ = 0;
  std::uint64_t unsaved_bytes_ = 0;
  SubjectNumber newest_subject_ = 0;
  bool is_loading_ = false;
};

}  // namespace rubus
