#include "engine/stream/message_table.h"

#include <algorithm>
#include <iterator>

#include "engine/base/ensure.h"

namespace rubus {

namespace {

// True if following the subject's messages from its first is cheaper than scanning one gap.
bool is_sparse(const StreamSubject& subject) {
  constexpr std::uint64_t rows_per_hop = 256;
  return subject.messages * rows_per_hop < (subject.last - subject.not_before) / subject.messages;
}

std::uint32_t row_from(PageSet::Position page, std::uint64_t sequence) {
  return sequence <= page->first ? 0 : page->second.row_from(sequence - page->first);
}

std::uint64_t sequence_at(PageSet::Position page, std::uint32_t row) {
  return page->first + page->second.offset_of(row);
}

// The page that `sequence` lies in or after, or else the first.
PageSet::Position start_of_search(const PageSet& pages, std::uint64_t sequence) {
  const auto page = pages.find(sequence);
  return page == pages.all().end() ? pages.all().begin() : page;
}

// True if every sequence from the first message on has one, as in most streams.
bool is_gapless(const MessageTable& table) {
  return table.messages() == table.end() - table.first() && !table.empty() && !table.is_loading();
}

}  // namespace

// ---- without a page -----------------------------------------------------------------------------

void MessageTable::begin_at(std::uint64_t sequence) {
  ensure(empty() && sequence >= end_, "only an empty stream moves, and only forward");
  first_ = end_ = sequence;
}

const StreamSubject& MessageTable::push(std::string_view name, std::uint32_t size, WallTime time,
                                        bool replaces) {
  StreamSubject& subject = subjects_.make(name);
  newest_subject_ = subject.number;
  MessagePage* open = pages_.open_page(end_, time);
  // Each checkpoint copies the open page whole, with the names of its rare subjects.
  constexpr std::size_t page_name_bytes_max = std::size_t{512} << 10U;
  if (open != nullptr && subject.messages < SubjectTable::listed_messages_min &&
      open->row_count() * name.size() > page_name_bytes_max) {
    open = nullptr;
  }
  (open != nullptr ? *open : pages_.begin_page(end_)).push({time, size, subject.number});
  const std::uint64_t replaced_last = subject.messages == 0 ? 0 : subject.last;
  if (replaces && subject.messages > 0) {
    subject.last = end_;  // no search will cross this gap, so it is not recorded
  }
  count(subject, end_);
  if (spans_.is_worthwhile(messages_, subjects_.number_end())) {
    spans_.add(end_, subject.number);
  }
  searches_.on_added(subject, replaced_last);
  unsaved_bytes_ += 8 + (subject.messages < SubjectTable::listed_messages_min ? name.size() : 0);
  if (messages_++ == 0) {
    first_ = end_;
  }
  ++end_;
  return subject;
}

void MessageTable::push_absent(WallTime time) {
  // No page begins without a message, so a gap may lie between two pages.
  if (MessagePage* const page = pages_.open_page(end_, time)) {
    page->push_absent(time);
  }
  ++end_;
  if (empty()) {
    first_ = end_;
  }
}

void MessageTable::skip_to(std::uint64_t next, WallTime time) {
  ensure(next >= end_, "sequences only grow");
  constexpr std::uint64_t filled_gap_max = 48;  // more empty rows cost more than a new page
  while (end_ < next && next - end_ <= filled_gap_max) {
    push_absent(time);
  }
  end_ = next;
  if (empty()) {
    first_ = end_;
  }
}

void MessageTable::note_gap(const StreamSubject& subject, std::uint64_t sequence) {
  pages_.set_gap_after(subject.last, sequence - subject.last);
  gaps_.record(subjects_, subject.number, subject.last, sequence);
}

void MessageTable::clear() {
  pages_.clear();
  subjects_.clear();
  gaps_.clear();
  spans_.clear();
  searches_.check_message_count(0);
  messages_ = 0;
  first_ = end_;
}

std::optional<MessageTable::Row> MessageTable::locate(std::uint64_t sequence) const {
  const auto page = pages_.find(sequence);
  if (page == pages_.all().end()) {
    return std::nullopt;
  }
  const std::uint32_t row = page->second.row_from(sequence - page->first);
  if (row == page->second.row_count() || sequence_at(page, row) != sequence ||
      !page->second.has(row)) {
    return std::nullopt;
  }
  return Row{page, row};
}

bool MessageTable::has(std::uint64_t sequence) const {
  return is_gapless(*this) ? sequence >= first_ && sequence < end_ : locate(sequence).has_value();
}

std::uint64_t MessageTable::next(std::uint64_t sequence) const {
  if (is_gapless(*this)) {
    return std::clamp(sequence, first_, end_);
  }
  return search_next(sequence);
}

[[gnu::noinline]] std::uint64_t MessageTable::search_next(std::uint64_t sequence) const {
  for (auto page = start_of_search(pages_, sequence); page != pages_.all().end(); ++page) {
    const std::uint32_t row = page->second.next_live(row_from(page, sequence));
    if (row < page->second.row_count()) {
      return sequence_at(page, row);
    }
  }
  return end_;
}

std::uint64_t MessageTable::next_missing(std::uint64_t sequence) const {
  for (std::optional<Row> found = locate(sequence); found.has_value(); found = locate(sequence)) {
    const MessagePage& page = found->page->second;
    const bool is_dense = !page.is_merged() && page.live() == page.row_count();
    std::uint32_t row = is_dense ? page.row_count() - 1 : found->row;
    while (row + 1 < page.row_count() && page.has(row + 1) &&
           page.offset_of(row + 1) == page.offset_of(row) + 1) {
      ++row;
    }
    sequence = sequence_at(found->page, row) + 1;
  }
  return sequence;
}

std::uint64_t MessageTable::previous(std::uint64_t sequence) const {
  for (auto page = pages_.all().lower_bound(sequence); page != pages_.all().begin();) {
    --page;
    const std::uint32_t row = page->second.previous_live(row_from(page, sequence));
    if (row < page->second.row_count()) {
      return sequence_at(page, row);
    }
  }
  return 0;
}

std::uint64_t MessageTable::messages_from(std::uint64_t sequence) const {
  if (sequence <= first_) {
    return messages_;
  }
  std::uint64_t count = 0;
  for (auto page = start_of_search(pages_, sequence); page != pages_.all().end(); ++page) {
    count += page->first >= sequence ? page->second.live()
                                     : page->second.live_from(row_from(page, sequence));
  }
  return count;
}

std::uint32_t MessageTable::size_bound(std::uint64_t sequence) const {
  const std::optional<Row> found = locate(sequence);
  if (!found.has_value()) {
    return 0;
  }
  const MessagePage& page = found->page->second;
  return page.is_loaded() ? page.rows().at(found->row).size : page.size_bound();
}

WallTime MessageTable::time_bound(std::uint64_t sequence) const {
  const std::optional<Row> found = locate(sequence);
  ensure(found.has_value(), "a message that is asked for is there");
  const MessagePage& page = found->page->second;
  return page.is_loaded() ? page.rows().time_at(found->row) : page.first_time();
}

std::vector<std::uint64_t> MessageTable::time_decreases(WallTime next) const {
  std::vector<std::uint64_t> sequences;
  for (auto page = pages_.all().end(); page != pages_.all().begin();) {
    --page;
    if (page->second.last_time() > next) {
      sequences.push_back(sequence_at(page, page->second.row_count() - 1) + 1);
    }
    next = page->second.first_time();
  }
  std::reverse(sequences.begin(), sequences.end());
  return sequences;
}

// ---- with the page of a message -----------------------------------------------------------------

bool MessageTable::is_loaded(std::uint64_t sequence) const {
  const std::optional<Row> found = pages_.is_all_loaded() ? std::nullopt : locate(sequence);
  return !found.has_value() || found->page->second.is_loaded();
}

bool MessageTable::load(std::uint64_t sequence, Prefetch prefetch) const {
  const std::optional<Row> found = pages_.is_all_loaded() ? std::nullopt : locate(sequence);
  return !found.has_value() || pages_.request(found->page, prefetch);
}

MessageFacts MessageTable::at(std::uint64_t sequence) const {
  const auto page = pages_.find(sequence);
  ensure(page != pages_.all().end(), "a message that is asked for is there");
  return page->second.rows().at(page->second.row_from(sequence - page->first));
}

bool MessageTable::load_predecessor(const StreamSubject& subject) const {
  const std::uint64_t found = previous_of(subject, subject.last);
  ensure(found != 0, "a subject has as many messages as it counts");
  predecessor_ = {subject.last, found + 1};
  return load_result(subject, found, Prefetch::earlier);
}

bool MessageTable::load_for_removal(std::uint64_t sequence) const {
  if (pages_.is_all_loaded() || !has(sequence)) {
    return true;
  }
  if (!load(sequence, sequence == first_ ? Prefetch::later : Prefetch::none)) {
    return false;
  }
  const StreamSubject& subject = subject_of(sequence);
  return sequence != subject.last || subject.messages == 1 || load_predecessor(subject);
}

std::optional<MessageFacts> MessageTable::remove(std::uint64_t sequence) {
  const std::optional<Row> found = locate(sequence);
  ensure(found.has_value(), "a message that goes was there");
  const MessagePage& page = found->page->second;
  if (!page.is_loaded() && !load_for_removal(sequence)) {
    return std::nullopt;
  }
  const MessageFacts facts = page.rows().at(found->row);
  const std::uint64_t gap = page.rows().gap_after(found->row);
  StreamSubject& subject = subjects_.at(facts.subject);
  ensure(subject.messages > 0, "a message that goes was counted");
  if (sequence == subject.last && subject.messages > 1) {
    if (!load_predecessor(subject)) {
      return std::nullopt;
    }
    subject.last = predecessor_.below - 1;
  }
  pages_.remove(found->page, found->row);
  if (!spans_.empty()) {
    spans_.remove(sequence, facts.subject);
  }
  --messages_;
  if (sequence == first_) {
    subject.not_before = sequence;
    first_ = next(sequence + 1);
  }
  subjects_.note_change(subject);
  if (--subject.messages == 0) {
    subjects_.drop(subject);
  } else if (subject.messages == 1) {
    subject.not_before = subject.last;
  } else if (sequence == subject.not_before) {
    subject.not_before = sequence + gap;
  }
  searches_.on_removed(subject, sequence);
  return facts;
}

// ---- searches by subject ------------------------------------------------------------------------

// The subject has a message from `sequence` on.
std::uint64_t MessageTable::scan_for(const StreamSubject& subject, std::uint64_t sequence) const {
  sequence = gaps_.around(subject.number, sequence).second;
  for (auto page = start_of_search(pages_, sequence); page != pages_.all().end(); ++page) {
    const MessagePage& each = page->second;
    searches_.charge(8);
    const std::uint32_t from = row_from(page, sequence);
    const std::uint32_t row =
        each.is_loaded() ? each.next_of(subject.number, from) : each.next_live(from);
    if (row == each.row_count()) {
      continue;
    }
    const std::uint64_t found = sequence_at(page, row);
    const std::uint64_t gap_end =
        each.is_loaded() ? found : gaps_.around(subject.number, found).second;
    if (gap_end == found) {
      return found;
    }
    return scan_for(subject, gap_end);
  }
  return end_;
}

std::uint64_t MessageTable::scan_back_for(const StreamSubject& subject,
                                          std::uint64_t sequence) const {
  sequence = gaps_.around(subject.number, sequence - 1).first + 1;
  for (auto page = pages_.all().lower_bound(sequence);
       page != pages_.all().begin() && sequence > subject.not_before;) {
    const MessagePage& each = (--page)->second;
    const std::uint32_t below = row_from(page, sequence);
    const std::uint32_t row =
        each.is_loaded() ? each.previous_of(subject.number, below) : each.previous_live(below);
    if (row < each.row_count()) {
      const std::uint64_t found = sequence_at(page, row);
      return found >= subject.not_before ? found : 0;
    }
    sequence = page->first;
  }
  return 0;
}

std::uint64_t MessageTable::first_of(const StreamSubject& subject) const {
  if (subject.not_before != subject.last) {
    subject.not_before = scan_for(subject, subject.not_before);
  }
  return subject.not_before;
}

std::uint64_t MessageTable::successor_of(const StreamSubject& subject,
                                         std::uint64_t sequence) const {
  if (sequence >= subject.last) {
    return end_;
  }
  const auto page = pages_.find(sequence);
  const MessagePage& each = page->second;
  return scan_for(subject,
                  sequence + (each.is_loaded() ? each.rows().gap_after(row_from(page, sequence))
                                               : std::uint64_t{1}));
}

std::uint64_t MessageTable::next_of(const StreamSubject& subject, std::uint64_t sequence) const {
  if (sequence >= subject.last) {
    return sequence == subject.last ? sequence : end_;
  }
  if (sequence > subject.not_before && !(is_sparse(subject) && pages_.is_all_loaded())) {
    return scan_for(subject, sequence);
  }
  std::uint64_t found = first_of(subject);
  while (found < sequence) {
    found = successor_of(subject, found);
  }
  return found;
}

std::uint64_t MessageTable::previous_of(const StreamSubject& subject,
                                        std::uint64_t sequence) const {
  if (sequence > subject.last) {
    return subject.last;
  }
  if (sequence <= subject.not_before) {
    return 0;
  }
  if (!is_sparse(subject) || !pages_.is_all_loaded()) {
    const bool is_resumed = sequence == subject.last && sequence == predecessor_.of;
    return scan_back_for(subject, is_resumed ? predecessor_.below : sequence);
  }
  std::uint64_t found = 0;
  for (std::uint64_t at = first_of(subject); at < sequence; at = successor_of(subject, at)) {
    found = at;
  }
  return found;
}

bool MessageTable::load_result(const StreamSubject& subject, std::uint64_t result,
                               Prefetch prefetch) const {
  if (is_exact(subject, result)) {
    return true;
  }
  // A search that begins inside a page, such as at a subject's oldest message, often ends there.
  const auto page = pages_.find(result);
  const MessagePage& each = page->second;
  const std::uint32_t edge =
      prefetch == Prefetch::later ? each.next_live(0) : each.previous_live(each.row_count());
  return pages_.request(page, result == sequence_at(page, edge) ? prefetch : Prefetch::none);
}

// ---- searches by time ---------------------------------------------------------------------------

std::optional<std::uint64_t> MessageTable::first_since(WallTime time) const {
  for (auto page = pages_.all().begin(); page != pages_.all().end(); ++page) {
    const MessagePage& each = page->second;
    if (each.last_time() < time) {
      continue;
    }
    std::uint32_t row = each.next_live(0);
    if (each.first_time() < time) {
      if (!pages_.request(page, Prefetch::none)) {
        return std::nullopt;
      }
      while (each.rows().time_at(row) < time) {
        row = each.next_live(row + 1);
      }
    }
    return sequence_at(page, row);
  }
  return end_;
}

std::optional<std::uint64_t> MessageTable::last_before(WallTime time) const {
  for (auto page = pages_.all().end(); page != pages_.all().begin();) {
    const MessagePage& each = (--page)->second;
    if (each.first_time() >= time) {
      continue;
    }
    std::uint32_t row = each.previous_live(each.row_count());
    if (each.last_time() >= time) {
      if (!pages_.request(page, Prefetch::none)) {
        return std::nullopt;
      }
      while (each.rows().time_at(row) >= time) {
        row = each.previous_live(row);
      }
    }
    return sequence_at(page, row);
  }
  return 0;
}

// ---- for IndexCheckpoint ------------------------------------------------------------------------

bool MessageTable::restore_end(std::uint64_t end) {
  messages_ = 0;
  for (const auto& [first, page] : pages_.all()) {
    messages_ += page.live();
    if (first + page.offset_of(page.row_count() - 1) >= end) {
      return false;
    }
  }
  end_ = end;
  first_ = 0;  // so that next() asks the pages
  first_ = next(0);
  return end >= 1;
}

}  // namespace rubus
