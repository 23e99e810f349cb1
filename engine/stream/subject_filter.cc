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
    // Each page that arrives starts the search through the subjects again.
    constexpr std::size_t paged_subjects_max = 256;
    if (found.size() > paged_subjects_max && !messages_->pages().is_all_loaded()) {
      cost = scan_cost;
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
  for_each_subject([&found](const StreamSubject& subject) { found.push_back(subject.last); });
  std::sort(found.begin(), found.end());
  return found;
}

bool MessageFilter::skip_back(std::uint64_t& below, std::uint64_t& count) const {
  std::uint64_t first = messages_->end();
  std::uint64_t end = 0;
  for_each_subject([&](const StreamSubject& subject) {
    first = std::min(first, subject.not_before);
    end = std::max(end, subject.last + 1);
  });
  for (below = std::min(below, end); count > 0;) {
    const std::uint64_t previous = messages_->previous(below);
    if (previous < first) {
      break;
    }
    if (!messages_->load(previous, Prefetch::earlier)) {
      return false;
    }
    count -= matches(messages_->at(previous).subject) ? 1U : 0U;
    below = previous;
  }
  return true;
}

bool MessageFilter::scan(std::uint64_t& sequence, std::uint64_t count) const {
  for (; count > 0; --count, ++sequence) {
    sequence = messages_->next(sequence);
    if (matches_all() || sequence >= messages_->end()) {
      return true;
    }
    if (!messages_->is_loaded(sequence)) {
      return false;
    }
    if (matches(messages_->at(sequence).subject)) {
      return true;
    }
  }
  return false;
}

std::optional<MessageFilter::Collected> MessageFilter::collect(std::uint64_t sequence,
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
  Collected found;
  while (!heads.empty() && heads.front().first < messages_->end() && found.matches.size() < count) {
    const StreamSubject& subject = messages_->subjects().at(heads.front().second);
    if (found.matches.empty() ? !messages_->load_result(subject, heads.front().first)
                              : !messages_->is_exact(subject, heads.front().first)) {
      break;
    }
    std::pop_heap(heads.begin(), heads.end(), std::greater<>());
    std::uint64_t& at = heads.back().first;
    found.matches.push_back(at);
    at = messages_->successor_of(subject, at);
    std::push_heap(heads.begin(), heads.end(), std::greater<>());
  }
  found.searched_until = heads.empty() ? messages_->end() : heads.front().first;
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
  position_ = std::max(position_, sequence);
  if (position_ == match_ && filter.messages().has(match_)) {
    return match_;
  }
  const std::optional<std::uint64_t> found = search(filter);
  match_ = found < filter.messages().end() ? found.value_or(0) : 0;
  return found;
}

std::optional<std::uint64_t> MatchCursor::search(const MessageFilter& filter) {
  constexpr std::uint64_t short_scan = 32;
  constexpr std::uint64_t long_scan = 20'000;
  constexpr std::size_t collected_max = 4096;
  const MessageTable& messages = filter.messages();
  if (filter.patterns().size() == 1 && !has_wildcard(filter.patterns().front())) {
    const StreamSubject* const subject = messages.subjects().find(filter.patterns().front());
    position_ = subject == nullptr ? messages.end() : messages.next_of(*subject, position_);
    const bool is_found = subject == nullptr || messages.load_result(*subject, position_);
    return is_found ? std::optional(position_) : std::nullopt;
  }
  if (take_upcoming(messages) || filter.scan(position_, short_scan)) {
    return position_;
  }
  if (position_ >= scan_until_) {
    if (const auto found = filter.collect(position_, collected_max)) {
      const std::vector<std::uint64_t>& matches = found->matches;
      upcoming_.assign(matches.rbegin(), matches.rend());
      collected_ = matches.size();
      position_ = matches.empty() ? found->searched_until : matches.front();
      const bool is_found = !matches.empty() || position_ >= messages.end();
      return is_found ? std::optional(position_) : std::nullopt;
    }
    scan_until_ = messages.end();
  }
  if (filter.scan(position_, long_scan)) {
    return position_;
  }
  messages.load(position_, Prefetch::later);
  return std::nullopt;
}

}  // namespace rubus
