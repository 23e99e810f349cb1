#include "engine/stream/subject_filter.h"

#include <algorithm>
#include <functional>
#include <utility>

namespace rubus {

MessageFilter::MessageFilter(const MessageTable& messages, std::vector<std::string> patterns)
    : messages_(&messages), patterns_(std::move(patterns)) {
  constexpr std::size_t compared_in_turn_max = 8;
  std::erase(patterns_, "");
  if (std::find(patterns_.begin(), patterns_.end(), ">") != patterns_.end()) {
    patterns_.clear();
  }
  if (patterns_.size() > compared_in_turn_max) {
    tree_ = std::make_unique<PatternSet>(patterns_);
  }
}

bool MessageFilter::matches(std::string_view subject) const {
  if (tree_ != nullptr) {
    return tree_->matches(subject);
  }
  return matches_all() ||
         std::any_of(patterns_.begin(), patterns_.end(), [subject](const std::string& pattern) {
           return subject_matches(pattern, subject);
         });
}

std::optional<std::vector<const StreamSubject*>> MessageFilter::rare_subjects(
    std::uint64_t sequence) const {
  // Finding a message through its subject costs about as much as scanning this many.
  constexpr std::uint64_t lookup_cost = 8;
  const std::uint64_t scan_cost =
      std::min(messages_->messages(), messages_->end() - std::min(sequence, messages_->end()));
  std::vector<const StreamSubject*> found;
  std::uint64_t cost = 0;
  const auto add = [&](const StreamSubject& subject) {
    if (subject.last >= sequence) {
      found.push_back(&subject);
      cost += subject.messages * lookup_cost;
    }
    return cost < scan_cost;
  };
  for (const std::string& pattern : patterns_) {
    const std::uint64_t examined =
        messages_->subjects().for_each_matching(pattern, add, scan_cost - cost);
    cost += examined;
    if (cost >= scan_cost) {
      return std::nullopt;
    }
  }
  if (patterns_.size() > 1) {  // patterns may overlap
    std::sort(found.begin(), found.end(),
              [](const StreamSubject* a, const StreamSubject* b) { return a->last < b->last; });
    found.erase(std::unique(found.begin(), found.end()), found.end());
  }
  return found;
}

std::uint64_t MessageFilter::count_from(std::uint64_t sequence) const {
  const MessageTable& table = *messages_;
  if (matches_all()) {
    return table.messages_from(sequence);
  }
  std::uint64_t count = 0;
  if (sequence <= table.first() && patterns_.size() == 1) {
    table.subjects().for_each_matching(patterns_.front(), [&count](const StreamSubject& subject) {
      count += subject.messages;
      return true;
    });
  } else if (const auto rare = rare_subjects(sequence)) {
    for (const StreamSubject* const subject : *rare) {
      count += subject->messages;
      for (std::uint64_t at = table.first_of(*subject); at < sequence;
           at = table.successor_of(*subject, at)) {
        --count;
      }
    }
  } else {
    for (std::uint64_t at = table.next(sequence); at < table.end(); at = table.next(at + 1)) {
      count += matches(table.at(at).subject) ? 1 : 0;
    }
  }
  return count;
}

std::vector<std::uint64_t> MessageFilter::last_per_subject() const {
  std::vector<std::uint64_t> found;
  const auto add = [&found](const StreamSubject& subject) {
    found.push_back(subject.last);
    return true;
  };
  if (matches_all()) {
    messages_->subjects().for_each_matching(">", add);
  }
  for (const std::string& pattern : patterns_) {
    messages_->subjects().for_each_matching(pattern, add);
  }
  std::sort(found.begin(), found.end());
  found.erase(std::unique(found.begin(), found.end()), found.end());
  return found;
}

bool MessageFilter::scan(std::uint64_t& sequence, std::uint64_t count) const {
  for (; count > 0; --count, ++sequence) {
    sequence = messages_->next(sequence);
    if (matches_all() || sequence >= messages_->end() || matches(messages_->at(sequence).subject)) {
      return true;
    }
  }
  return false;
}

std::optional<std::vector<std::uint64_t>> MessageFilter::collect(std::uint64_t sequence,
                                                                 std::size_t count) const {
  const auto rare = matches_all() ? std::nullopt : rare_subjects(sequence);
  if (!rare) {
    return std::nullopt;
  }
  std::vector<std::pair<std::uint64_t, SubjectNumber>> heads;
  heads.reserve(rare->size());
  for (const StreamSubject* const subject : *rare) {
    heads.emplace_back(messages_->next_of(*subject, sequence), subject->number);
  }
  std::make_heap(heads.begin(), heads.end(), std::greater<>());
  std::vector<std::uint64_t> found;
  while (!heads.empty() && heads.front().first < messages_->end() && found.size() < count) {
    std::pop_heap(heads.begin(), heads.end(), std::greater<>());
    auto& [at, subject] = heads.back();
    found.push_back(at);
    at = messages_->successor_of(messages_->subjects().at(subject), at);
    std::push_heap(heads.begin(), heads.end(), std::greater<>());
  }
  return found;
}

bool MatchCursor::take_upcoming(const MessageTable& messages) {
  for (; !upcoming_.empty(); upcoming_.pop_back()) {
    if (upcoming_.back() >= position_ && messages.has(upcoming_.back())) {
      position_ = upcoming_.back();
      return true;
    }
  }
  if (std::exchange(collected_, 0) != 0) {
    std::vector<std::uint64_t>().swap(upcoming_);
  }
  return false;
}

std::optional<std::uint64_t> MatchCursor::next(const MessageFilter& filter,
                                               std::uint64_t sequence) {
  constexpr std::uint64_t short_scan = 32;
  constexpr std::uint64_t long_scan = 20'000;
  constexpr std::size_t collected_max = 4096;
  const MessageTable& messages = filter.messages();
  position_ = std::max(position_, sequence);
  if (filter.patterns().size() == 1 && !has_wildcard(filter.patterns().front())) {
    const StreamSubject* const subject = messages.subjects().find(filter.patterns().front());
    position_ = subject == nullptr ? messages.end() : messages.next_of(*subject, position_);
    return position_;
  }
  if (take_upcoming(messages) || filter.scan(position_, short_scan)) {
    return position_;
  }
  if (position_ >= scan_until_) {
    if (const auto found = filter.collect(position_, collected_max)) {
      upcoming_.assign(found->rbegin(), found->rend());
      collected_ = found->size();
      position_ = found->empty() ? messages.end() : found->front();
      return position_;
    }
    scan_until_ = messages.end();
  }
  return filter.scan(position_, long_scan) ? std::optional(position_) : std::nullopt;
}

}  // namespace rubus
