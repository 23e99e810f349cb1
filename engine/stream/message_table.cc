#include "engine/stream/message_table.h"

#include <algorithm>
#include <iterator>

#include "engine/base/ensure.h"

namespace rubus {

namespace {

// Shorter gaps are scanned in about a microsecond. Recording one costs a page two bytes per row.
constexpr std::uint64_t recorded_gap_min = 8192;

// True if following the subject's messages from its first is cheaper than scanning one gap.
bool is_sparse(const StreamSubject& subject) {
  constexpr std::uint64_t rows_per_hop = 256;
  return subject.messages * rows_per_hop < (subject.last - subject.not_before) / subject.messages;
}

}  // namespace

std::uint64_t MessageTable::memory_bytes() const {
  std::uint64_t bytes = subjects_.memory_bytes();
  for (const auto& [first, place] : pages_) {
    bytes += place.page->memory_bytes();
  }
  return bytes;
}

void MessageTable::begin_at(std::uint64_t sequence) {
  ensure(empty() && sequence >= end_, "only an empty stream moves, and only forward");
  first_ = end_ = sequence;
}

// The page that `sequence` lies in, or the one before the gap that it lies in.
MessageTable::Pages::const_iterator MessageTable::find(std::uint64_t sequence) const {
  auto at = pages_.upper_bound(sequence);
  if (at == pages_.begin()) {
    return pages_.end();
  }
  --at;
  return at;
}

// The page that the next row may join; null: a new one begins with it.
MessageTable::Place* MessageTable::open_place(WallTime time) {
  if (pages_.empty()) {
    return nullptr;
  }
  const auto last = std::prev(pages_.end());
  const MessagePage& page = *last->second.page;
  const bool is_next = last->first + page.rows() == end_ && page.time_at(page.rows() - 1) <= time;
  return page.is_full() || !is_next ? nullptr : &last->second;
}

MessageTable::Place& MessageTable::place_for_next(WallTime time) {
  if (Place* const place = open_place(time); place != nullptr) {
    place->has_new_rows = true;
    return *place;
  }
  Place place;
  place.page = std::make_unique<MessagePage>();
  return pages_.emplace_hint(pages_.end(), end_, std::move(place))->second;
}

const StreamSubject& MessageTable::push(std::string_view name, std::uint32_t size, WallTime time) {
  StreamSubject& subject = subjects_.make(name);
  place_for_next(time).page->push({time, size, subject.number});
  if (empty()) {
    first_ = end_;
  }
  count(subject.number, end_, end_, 1);
  ++end_;
  return subject;
}

void MessageTable::push_absent(WallTime time) {
  // No page begins without a message: between two of them is room for a gap.
  if (Place* const place = open_place(time); place != nullptr) {
    place->page->push_absent(time);
    place->has_new_rows = place->has_new_gone = true;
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

// So many new messages, the first and the last of them with these sequences.
void MessageTable::count(SubjectNumber number, std::uint64_t first, std::uint64_t last,
                         std::uint64_t messages) {
  StreamSubject& subject = subjects_.at(number);
  ensure(first >= subject.last, "messages come in order");
  if (subject.messages == 0) {
    subject.not_before = first;
  } else if (first - subject.last >= recorded_gap_min) {
    const auto previous = find(subject.last);
    previous->second.page->set_gap_after(static_cast<std::uint32_t>(subject.last - previous->first),
                                         first - subject.last);
  }
  subject.last = last;
  subject.messages += messages;
  messages_ += messages;
}

bool MessageTable::has(std::uint64_t sequence) const {
  const auto found = find(sequence);
  return found != pages_.end() && sequence - found->first < found->second.page->rows() &&
         found->second.page->has(static_cast<std::uint32_t>(sequence - found->first));
}

MessageFacts MessageTable::at(std::uint64_t sequence) const {
  const auto found = find(sequence);
  ensure(found != pages_.end(), "a message that is asked for is there");
  return found->second.page->at(static_cast<std::uint32_t>(sequence - found->first));
}

MessageFacts MessageTable::remove(std::uint64_t sequence) {
  ensure(has(sequence), "a message that goes was there");
  const auto found = pages_.find(find(sequence)->first);
  Place& place = found->second;
  const std::uint32_t row = static_cast<std::uint32_t>(sequence - found->first);
  const MessageFacts facts = place.page->at(row);
  const std::uint64_t gap = place.page->gap_after(row);
  place.page->remove(row);
  place.has_new_gone = true;
  --messages_;
  if (place.page->live() == 0) {
    if (place.is_saved) {
      gone_.push_back(found->first);
    }
    pages_.erase(found);
  }
  if (sequence == first_) {
    subjects_.at(facts.subject).not_before = sequence;
    first_ = next(sequence + 1);
  }
  uncount(facts.subject, sequence, gap);
  return facts;
}

void MessageTable::uncount(SubjectNumber number, std::uint64_t sequence, std::uint64_t gap) {
  StreamSubject& subject = subjects_.at(number);
  ensure(subject.messages > 0, "a message that goes was counted");
  if (--subject.messages == 0) {
    subjects_.drop(subject);
    return;
  }
  if (sequence == subject.last) {
    subject.last = previous_of(subject, sequence);
  }
  if (subject.messages == 1) {
    subject.not_before = subject.last;
  } else if (sequence == subject.not_before) {
    subject.not_before = sequence + gap;
  }
}

void MessageTable::clear() {
  for (const auto& [first, place] : pages_) {
    if (place.is_saved) {
      gone_.push_back(first);
    }
  }
  pages_.clear();
  subjects_.clear();
  messages_ = 0;
  first_ = end_;
}

// The first row from `sequence` on that `next_in(page, row)` finds; end() if there is none.
template <class NextIn>
std::uint64_t MessageTable::walk(std::uint64_t sequence, const NextIn& next_in) const {
  auto at = find(sequence);
  if (at == pages_.end()) {
    at = pages_.begin();
  }
  for (; at != pages_.end(); ++at) {
    const MessagePage& page = *at->second.page;
    const std::uint64_t from = sequence > at->first ? sequence - at->first : 0;
    if (from < page.rows()) {
      const std::uint32_t row = next_in(page, static_cast<std::uint32_t>(from));
      if (row < page.rows()) {
        return at->first + row;
      }
    }
  }
  return end_;
}

std::uint64_t MessageTable::next(std::uint64_t sequence) const {
  return walk(sequence,
              [](const MessagePage& page, std::uint32_t row) { return page.next_live(row); });
}

std::uint64_t MessageTable::scan_for(const StreamSubject& subject, std::uint64_t sequence) const {
  return walk(sequence, [&subject](const MessagePage& page, std::uint32_t row) {
    return page.next_of(subject.number, row);
  });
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
  const auto found = find(sequence);
  const std::uint32_t row = static_cast<std::uint32_t>(sequence - found->first);
  return scan_for(subject, sequence + found->second.page->gap_after(row));
}

std::uint64_t MessageTable::next_of(const StreamSubject& subject, std::uint64_t sequence) const {
  if (sequence > subject.last) {
    return end_;
  }
  if (sequence > subject.not_before && !is_sparse(subject)) {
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
  std::uint64_t found = first_of(subject);
  if (found >= sequence) {
    return 0;
  }
  if (is_sparse(subject)) {
    for (std::uint64_t left = subject.messages - 1; left > 0; --left) {
      const std::uint64_t following = successor_of(subject, found);
      if (following >= sequence) {
        break;
      }
      found = following;
    }
    return found;
  }
  auto at = pages_.lower_bound(sequence);
  while (at != pages_.begin()) {
    --at;
    const MessagePage& page = *at->second.page;
    const std::uint64_t rows = std::min<std::uint64_t>(sequence - at->first, page.rows());
    const std::uint32_t row = page.previous_of(subject.number, static_cast<std::uint32_t>(rows));
    if (row < page.rows()) {
      return at->first + row;
    }
  }
  return 0;
}

std::uint64_t MessageTable::messages_from(std::uint64_t sequence) const {
  if (sequence <= first_) {
    return messages_;
  }
  std::uint64_t count = 0;
  for (auto at = pages_.rbegin(); at != pages_.rend(); ++at) {
    const MessagePage& page = *at->second.page;
    if (at->first >= sequence) {
      count += page.live();
      continue;
    }
    const std::uint64_t from = std::min<std::uint64_t>(sequence - at->first, page.rows());
    for (std::uint32_t row = page.next_live(static_cast<std::uint32_t>(from)); row < page.rows();
         row = page.next_live(row + 1)) {
      ++count;
    }
    break;
  }
  return count;
}

std::uint64_t MessageTable::first_since(WallTime time) const {
  auto at = pages_.begin();
  // Pages by halves would need an index by time; there are a thousand times fewer than messages.
  for (; at != pages_.end(); ++at) {
    const MessagePage& page = *at->second.page;
    if (page.time_at(page.rows() - 1) >= time) {
      for (std::uint32_t row = page.next_live(0); row < page.rows();
           row = page.next_live(row + 1)) {
        if (page.time_at(row) >= time) {
          return at->first + row;
        }
      }
    }
  }
  return end_;
}

std::uint64_t MessageTable::last_before(WallTime time) const {
  for (auto at = pages_.rbegin(); at != pages_.rend(); ++at) {
    const MessagePage& page = *at->second.page;
    for (std::uint32_t rows = page.time_at(0) < time ? page.rows() : 0; rows > 0; --rows) {
      if (page.has(rows - 1) && page.time_at(rows - 1) < time) {
        return at->first + rows - 1;
      }
    }
  }
  return 0;
}

std::vector<std::uint64_t> MessageTable::time_decreases(WallTime next) const {
  std::vector<std::uint64_t> sequences;
  for (auto at = pages_.rbegin(); at != pages_.rend(); ++at) {
    const MessagePage& page = *at->second.page;
    if (page.time_at(page.rows() - 1) > next) {
      sequences.push_back(at->first + page.rows());
    }
    next = page.time_at(0);
  }
  std::reverse(sequences.begin(), sequences.end());
  return sequences;
}

std::vector<MessageTable::Change> MessageTable::changes() const {
  std::vector<Change> changes;
  for (const std::uint64_t first : gone_) {
    changes.push_back({first, nullptr, false});
  }
  for (const auto& [first, place] : pages_) {
    if (place.has_new_rows || place.has_new_gone) {
      changes.push_back({first, place.page.get(), place.has_new_rows});
    }
  }
  return changes;
}

void MessageTable::forget_changes() {
  gone_.clear();
  for (auto& [first, place] : pages_) {
    place.has_new_rows = place.has_new_gone = false;
    place.is_saved = true;
  }
}

bool MessageTable::restore_subject(SubjectNumber number,
                                   const std::vector<MessagePage::Name>& names) {
  const auto found = std::lower_bound(
      names.begin(), names.end(), number,
      [](const MessagePage::Name& name, SubjectNumber wanted) { return name.number < wanted; });
  return found != names.end() && found->number == number && subjects_.restore(number, found->name);
}

bool MessageTable::restore_page(std::uint64_t first, std::string_view rows, std::string_view gone) {
  Place place;
  place.page = std::make_unique<MessagePage>();
  PackReader reader(rows);
  std::vector<MessagePage::Name> names;
  PackReader marks(gone);
  // An empty table starts at first_seq, which an update may have raised since.
  const bool is_ordered = empty() || first >= end_;
  if (first == 0 || !is_ordered || !place.page->read_rows(reader, names) ||
      (!gone.empty() && !place.page->read_gone(marks)) || place.page->live() == 0) {
    return false;
  }
  const MessagePage& page = *place.page;
  MessagePage::Run run;
  for (std::uint32_t row = page.next_live(0); row < page.rows();
       row = page.next_live(run.last + 1)) {
    run = page.run_from(row);
    // Looked up with the first message of a subject only: the name of a number that only messages
    // refer to that have gone since may be that of another subject by now.
    if (!subjects_.has(run.subject) && !restore_subject(run.subject, names)) {
      return false;
    }
    if (empty()) {
      first_ = first + row;
    }
    count(run.subject, first + row, first + run.last, run.messages);
  }
  end_ = first + page.rows();
  place.has_new_rows = false;
  place.is_saved = true;
  pages_.emplace_hint(pages_.end(), first, std::move(place));
  return true;
}

bool MessageTable::restore_end(std::uint64_t end) {
  if (end < (empty() ? 1 : end_)) {
    return false;
  }
  subjects_.end_restore();
  end_ = end;
  if (empty()) {
    first_ = end;
  }
  return true;
}

}  // namespace rubus
