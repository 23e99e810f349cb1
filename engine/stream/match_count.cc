#include "engine/stream/match_count.h"

#include <algorithm>

namespace rubus {

std::uint64_t MatchCount::begin(const MessageFilter& filter, std::uint64_t sequence, Side side) {
  *this = {};
  const MessageTable& messages = filter.messages();
  if (sequence >= messages.end()) {
    return 0;
  }
  if (filter.matches_all() || messages.pages().is_all_loaded()) {
    return filter.count_from(sequence);
  }
  std::uint64_t total = 0;
  std::uint64_t first = messages.end();
  std::uint64_t end = 0;
  filter.for_each_subject([&](const StreamSubject& subject) {
    total += subject.messages;
    first = std::min(first, subject.not_before);
    end = std::max(end, subject.last + 1);
  });
  first = std::max(first, messages.first());
  if (sequence <= first || sequence >= end) {
    return sequence <= first ? total : 0;
  }
  is_surplus_ = side == Side::shorter && sequence - first < end - sequence;
  first_ = is_surplus_ ? first : sequence;
  end_ = is_surplus_ ? sequence : end;
  std::uint64_t count = is_surplus_ ? total : 0;
  advance(filter, count);
  return count;
}

void MatchCount::find_subjects(const MessageFilter& filter) {
  constexpr std::size_t few_max = 16;
  matching_.assign(filter.messages().subjects().number_end() + 1, false);
  filter.for_each_subject([this](const StreamSubject& subject) {
    matching_[subject.number] = true;
    if (few_.size() <= few_max) {
      few_.push_back(subject.number);
    }
  });
  if (few_.size() > few_max) {
    few_.clear();
  }
}

void MatchCount::skip_gaps(const MessageTable& messages) {
  std::uint64_t next = few_.empty() ? first_ : end_;
  for (const SubjectNumber number : few_) {
    if (messages.subjects().has(number) && messages.subjects().at(number).messages > 0) {
      next = std::min(next, messages.next_of(messages.subjects().at(number), first_));
    }
  }
  first_ = messages.next(next);
}

bool MatchCount::advance(const MessageFilter& filter, std::uint64_t& count) {
  const MessageTable& messages = filter.messages();
  if (!is_done() && matching_.empty()) {
    find_subjects(filter);
  }
  while (!is_done()) {
    skip_gaps(messages);
    if (is_done()) {
      break;
    }
    if (!messages.load(first_, Prefetch::later)) {
      return false;
    }
    const auto& [base, page] = *messages.pages().find(first_);
    const PageRows& rows = page.rows();
    const std::uint32_t end_row = page.row_from(end_ - base);
    std::uint64_t found = 0;
    for (std::uint32_t row = page.row_from(first_ - base); row < end_row; ++row) {
      found += page.has(row) && matching_[rows.subject_at(row)] ? 1U : 0U;
    }
    count = is_surplus_ ? count - found : count + found;
    first_ = base + page.offset_of(page.row_count() - 1) + 1;
  }
  *this = {};
  return true;
}

void MatchCount::write(PackWriter& writer) const {
  writer.number(first_);
  writer.number(end_);
  writer.truth(is_surplus_);
}

void MatchCount::read(PackReader& reader) {
  *this = {};
  first_ = reader.number();
  end_ = reader.number();
  is_surplus_ = reader.truth();
}

}  // namespace rubus
