#include "engine/stream/subject_table.h"

#include <algorithm>

#include "engine/base/byte_words.h"
#include "engine/base/ensure.h"

namespace rubus {

SubjectTable::~SubjectTable() { clear(); }

void SubjectTable::clear() {
  release_dropped();
  Disposal::clear(disposal_, sorted_, name_bytes_ + size() * 64,
                  [](StreamSubject* subject) { destroy_with_text(subject); });
  hints_.reset(0);
  name_bytes_ = 0;
  std::vector<StreamSubject*>().swap(by_number_);  // gives the memory back
  std::vector<SubjectNumber>().swap(free_);
  recent_ = nullptr;
  for (Chunk& chunk : chunks_) {
    chunk = {0, chunk.is_saved, chunk.is_saved};
  }
}

StreamSubject& SubjectTable::make(std::string_view name) {
  if (recent_ != nullptr && is_same_name(recent_->name(), name)) {
    return *recent_;
  }
  if (StreamSubject* const known = find_hinted(name)) {
    recent_ = known;
    return *known;
  }
  return find_or_insert(name);
}

[[gnu::noinline]] StreamSubject& SubjectTable::find_or_insert(std::string_view name) {
  const auto place = sorted_.lower_bound(name);
  if (place != sorted_.end() && (*place)->name() == name) {
    recent_ = *place;
    return *recent_;
  }
  release_dropped();
  StreamSubject* const made = make_with_text<StreamSubject>({name});
  made->size = static_cast<std::uint32_t>(name.size());
  if (free_.empty()) {
    made->number = static_cast<SubjectNumber>(by_number_.size());
    by_number_.push_back(made);
    chunks_.resize(std::max<std::size_t>(chunks_.size(), made->number / chunk_size + 1));
  } else {
    made->number = free_.back();
    free_.pop_back();
    by_number_[made->number] = made;
  }
  sorted_.insert(place, made);
  if (made->number < hinted_end_) {
    hints_.add(name, made->number);
  }
  name_bytes_ += name.size();
  recent_ = made;
  return *made;
}

[[gnu::noinline]] void SubjectTable::extend_hints() const {
  constexpr int added_per_lookup = 16;
  if (!hints_.suits(size())) {
    hints_.reset(size());
    hinted_end_ = 0;
  }
  // A dropped subject keeps its number for a while, and must not be added again.
  for (int left = added_per_lookup; left > 0 && hinted_end_ < number_end() && dropped_.empty();
       --left, ++hinted_end_) {
    if (const StreamSubject* const subject = by_number_[hinted_end_]) {
      hints_.add(subject->name(), subject->number);
    }
  }
}

[[gnu::always_inline]] inline StreamSubject* SubjectTable::find_hinted(
    std::string_view name) const {
  if (hinted_end_ < number_end() || !hints_.suits(size())) [[unlikely]] {
    extend_hints();
  }
  StreamSubject* proposed = nullptr;
  const bool is_found = hints_.find(name, [&](SubjectNumber number) {
    proposed = by_number_[number];
    return is_same_name(proposed->name(), name);
  });
  return is_found ? proposed : nullptr;
}

const StreamSubject* SubjectTable::find(std::string_view name) const {
  if (const StreamSubject* const known = find_hinted(name)) {
    return known;
  }
  const auto found = sorted_.find(name);
  return found == sorted_.end() ? nullptr : *found;
}

SubjectTable::Sorted::const_iterator SubjectTable::lower_bound(std::string_view name) const {
  return sorted_.lower_bound(name);
}

void SubjectTable::drop(StreamSubject& subject) {
  ensure(subject.messages == 0, "a subject goes with its last message");
  ensure(by_number_[subject.number] == &subject, "a subject is known by its number");
  dropped_.push_back(subject.number);
  chunks_[subject.number / chunk_size].listed &= ~(1U << (subject.number % chunk_size));
  sorted_.erase(&subject);
  hints_.remove(subject.name(), subject.number);
  name_bytes_ -= subject.size;
  if (recent_ == &subject) {
    recent_ = nullptr;
  }
}

void SubjectTable::free_dropped() {
  // After a purge or an expiry there may be no lookup for a long time.
  if (dropped_.size() > 1 && !hints_.suits(size())) {
    hints_.reset(0);
  }
  for (const SubjectNumber number : dropped_) {
    destroy_with_text(by_number_[number]);
    by_number_[number] = nullptr;
    free_.push_back(number);
  }
  dropped_.clear();
}

bool SubjectTable::restore(SubjectNumber number, std::string_view name) {
  constexpr SubjectNumber number_max = 1U << 28U;
  if (name.empty() || number > number_max || has(number) || sorted_.contains(name)) {
    return false;
  }
  if (number >= by_number_.size()) {
    by_number_.resize(number + 1);
    chunks_.resize(number / chunk_size + 1);
  }
  StreamSubject* const made = make_with_text<StreamSubject>({name});
  made->size = static_cast<std::uint32_t>(name.size());
  made->number = number;
  by_number_[number] = made;
  sorted_.insert(made);
  name_bytes_ += name.size();
  return true;
}

void SubjectTable::end_restore() {
  for (SubjectNumber number = 0; free_.size() + size() < by_number_.size(); ++number) {
    if (by_number_[number] == nullptr) {
      free_.push_back(number);
    }
  }
}

void SubjectTable::restore_listed(SubjectNumber number) {
  Chunk& chunk = chunks_[number / chunk_size];
  chunk.listed |= 1U << (number % chunk_size);
  chunk.is_saved = true;
}

std::vector<std::uint32_t> SubjectTable::take_changed_chunks(bool may_list) {
  std::vector<std::uint32_t> changed;
  for (std::uint32_t index = 0; index < chunks_.size(); ++index) {
    Chunk& chunk = chunks_[index];
    if (!chunk.has_changed || (!may_list && !chunk.is_saved)) {
      continue;
    }
    for (SubjectNumber bit = 0; may_list && bit < chunk_size; ++bit) {
      const SubjectNumber number = index * chunk_size + bit;
      chunk.listed |= has(number) && at(number).messages >= listed_messages_min ? 1U << bit : 0U;
    }
    if (chunk.is_saved || chunk.listed != 0) {
      changed.push_back(index);
    }
    chunk = {chunk.listed, false, chunk.listed != 0};
  }
  return changed;
}

std::string_view SubjectTable::literal_prefix(std::string_view pattern) {
  std::size_t end = 0;  // behind the last token that is text
  TokenCursor cursor(pattern);
  std::string_view token;
  while (cursor.next(token)) {
    if (token == "*" || token == ">") {
      return pattern.substr(0, end);
    }
    end = static_cast<std::size_t>(token.data() - pattern.data()) + token.size() +
          (cursor.is_last() ? 0 : 1);
  }
  return pattern;
}

std::string SubjectTable::next_candidate(std::string_view pattern, std::string_view mismatch) {
  TokenCursor expected_tokens(pattern);
  TokenCursor actual_tokens(mismatch);
  std::string_view expected;
  std::string_view actual;
  while (actual_tokens.next(actual)) {
    const bool is_too_long = !expected_tokens.next(expected);
    if (!is_too_long && (expected == "*" || expected == actual)) {
      continue;
    }
    std::string parent(mismatch.data(), actual.data());
    if (!is_too_long) {
      const std::string sibling = parent + std::string(expected);
      if (mismatch < sibling + '.') {
        return mismatch < sibling ? sibling : sibling + '.';
      }
    }
    if (parent.empty()) {
      break;
    }
    ++parent.back();  // past every subject under the parent
    return parent;
  }
  return std::string(mismatch) + '\0';
}

}  // namespace rubus
