#include "engine/stream/subject_filter.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "engine/stream/search/filter_summary.h"

namespace rubus {

MessageFilter::MessageFilter(const MessageTable& messages, std::vector<std::string> patterns)
    : messages_(&messages), patterns_(std::move(patterns)) {
  std::erase(patterns_, "");
  if (std::find(patterns_.begin(), patterns_.end(), ">") != patterns_.end()) {
    patterns_.clear();
  }
  if (patterns_.size() > PatternSet::compared_in_turn_max) {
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

bool MessageFilter::examine(std::string_view subject, std::string_view pattern) const {
  const bool uses_tree = tree_ != nullptr && pattern.empty();
  const std::uint64_t tokens_before = uses_tree ? tree_->looked_at() : 0;
  const bool is_match = pattern.empty() ? matches(subject) : subject_matches(pattern, subject);
  const std::uint64_t comparisons = uses_tree         ? tree_->looked_at() - tokens_before
                                    : pattern.empty() ? patterns_.size()
                                                      : 1;
  messages_->searches().charge(2 + comparisons * (2 + subject.size() / 64));
  return is_match;
}

std::uint64_t MessageFilter::memory_bytes() const {
  std::uint64_t bytes = 192;
  for (const std::string& pattern : patterns_) {
    bytes += 48 + pattern.size() + (tree_ == nullptr ? 0 : 64 + 64 * count_tokens(pattern));
  }
  return bytes;
}

std::optional<std::uint64_t> MessageFilter::last(SearchPace pace) const {
  if (patterns_.size() == 1 && !has_wildcard(patterns_.front())) {
    const StreamSubject* const subject = messages_->subjects().find(patterns_.front());
    return subject == nullptr ? 0 : subject->last;
  }
  const std::uint64_t newest = messages_->previous(messages_->end());
  if (newest == 0 || matches_all() ||
      (messages_->is_loaded(newest) && examine(messages_->subject_of(newest).name()))) {
    return newest;
  }
  const auto summary = messages_->searches().summarize(*this, SummaryDetail::newest, pace);
  return summary == nullptr ? std::nullopt : std::optional(summary->newest());
}

std::optional<std::vector<const StreamSubject*>> MessageFilter::rare_subjects(
    std::uint64_t sequence) const {
  // Finding a message through its subject costs about as much as scanning this many.
  constexpr std::uint64_t lookup_cost = 8;
  constexpr std::uint64_t examined_max = 2048;  // this walk cannot be continued
  constexpr std::uint64_t examined_per_pattern = 4;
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
  std::uint64_t examined = 0;
  for (const std::string& pattern : patterns_) {
    const std::uint64_t more = messages_->subjects().for_each_matching(
        pattern, add, std::min(scan_cost - cost, examined_max - examined));
    messages_->searches().charge(4 * (more + examined_per_pattern));
    examined += more + examined_per_pattern;
    cost += more;
    if (cost >= scan_cost || examined >= examined_max) {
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

bool MessageFilter::skip_back(std::uint64_t& below, std::uint64_t& count) const {
  constexpr std::uint64_t work_per_message = 6;
  Searches& searches = messages_->searches();
  const auto summary = searches.summarize(*this, SummaryDetail::totals);
  if (summary == nullptr) {
    return false;
  }
  const Searches::Turn turn(searches);
  for (below = std::min(below, summary->end()); count > 0;) {
    const std::uint64_t previous = messages_->previous(below);
    if (previous < summary->first()) {
      break;
    }
    if (!turn.may_continue() || !messages_->load(previous, Prefetch::earlier)) {
      return false;
    }
    searches.charge(work_per_message);
    count -= examine(messages_->subject_of(previous).name()) ? 1U : 0U;
    below = previous;
  }
  return true;
}

std::optional<MessageFilter::Collected> MessageFilter::collect(std::uint64_t sequence,
                                                               std::size_t count) const {
  constexpr std::uint64_t work_per_lookup = 4;
  const Searches& searches = messages_->searches();
  const auto rare = matches_all() ? std::nullopt : rare_subjects(sequence);
  if (!rare) {
    return std::nullopt;
  }
  std::vector<std::pair<std::uint64_t, SubjectNumber>> heads;
  heads.reserve(rare->size());
  std::uint64_t work_max = searches.work_used() + Searches::Turn::work_max;
  for (const StreamSubject* const subject : *rare) {
    if (searches.work_used() > work_max) {
      return std::nullopt;
    }
    searches.charge(work_per_lookup);
    heads.emplace_back(messages_->next_of(*subject, sequence), subject->number);
  }
  std::make_heap(heads.begin(), heads.end(), std::greater<>());
  Collected found;
  work_max = searches.work_used() + Searches::Turn::work_max;
  while (!heads.empty() && heads.front().first < messages_->end() && found.matches.size() < count &&
         searches.work_used() <= work_max) {
    searches.charge(work_per_lookup);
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

bool MatchMemo::compare(const MessageFilter& filter, SubjectNumber number) {
  const bool is_match = filter.examine(filter.messages().subjects().at(number).name());
  if (number / per_word < words_.size()) {
    words_[number / per_word] |= (is_match ? matching : different) << shift_of(number);
  }
  return is_match;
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

std::optional<std::uint64_t> MatchCursor::next(const MessageFilter& filter, std::uint64_t sequence,
                                               std::size_t look_ahead) {
  position_ = std::max(position_, sequence);
  if (position_ == match_ && filter.messages().has(match_)) {
    return match_;
  }
  const std::optional<std::uint64_t> found = search(filter, look_ahead);
  match_ = found < filter.messages().end() ? found.value_or(0) : 0;
  return found;
}

// Examines rows of one page. True if it stopped at a match or at the end.
bool MatchCursor::scan(const MessageFilter& filter, std::uint32_t rows_max) {
  const MessageTable& messages = filter.messages();
  position_ = messages.next(position_);
  if (position_ >= memo_end_ && memo_end_ != 0) {
    memo_ = {};
    memo_end_ = 0;
  }
  if (position_ >= messages.end()) {
    return true;
  }
  const auto& [base, page] = *messages.pages().find(position_);
  if (!page.is_loaded()) {
    return false;
  }
  const PageRows& rows = page.rows();
  const std::uint32_t first = page.row_from(position_ - base);
  const std::uint32_t end = std::min(
      first + rows_max, memo_end_ == 0 ? page.row_count() : page.row_from(memo_end_ - base));
  std::uint32_t row = first;
  while (row < end && !(page.has(row) && memo_.matches(filter, rows.subject_at(row)))) {
    ++row;
  }
  messages.searches().charge(4 + (row - first) / 6);
  position_ = row < end ? base + page.offset_of(row) : base + page.offset_of(row - 1) + 1;
  return row < end;
}

std::optional<std::uint64_t> MatchCursor::search(const MessageFilter& filter,
                                                 std::size_t look_ahead) {
  constexpr std::uint32_t short_scan = 32;
  const MessageTable& messages = filter.messages();
  if (filter.matches_all()) {
    position_ = messages.next(position_);
    return position_;
  }
  if (filter.patterns().size() == 1 && !has_wildcard(filter.patterns().front())) {
    const StreamSubject* const subject = messages.subjects().find(filter.patterns().front());
    position_ = subject == nullptr ? messages.end() : messages.next_of(*subject, position_);
    const bool is_found = subject == nullptr || messages.load_result(*subject, position_);
    return is_found ? std::optional(position_) : std::nullopt;
  }
  if (take_upcoming(messages) || scan(filter, short_scan)) {
    return position_;
  }
  // A search through the subjects pays off later if it serves only one match.
  const Searches::Turn turn(messages.searches());
  for (int scans = look_ahead == 1 ? 16 : 0; scans > 0 && !turn.is_over(); --scans) {
    if (scan(filter, short_scan)) {
      return position_;
    }
  }
  return search_far(filter, look_ahead);
}

// Skips what precedes the first match, or everything after the last. False: call it again later.
bool MatchCursor::skip_by_summary(const MessageFilter& filter) {
  const MessageTable& messages = filter.messages();
  const auto summary = messages.searches().summarize(filter, SummaryDetail::totals);
  if (summary != nullptr) {
    position_ =
        position_ >= summary->end() ? messages.end() : std::max(position_, summary->first());
    position_ = std::min(position_, messages.end());
    needs_summary_ = false;
  }
  return summary != nullptr;
}

std::optional<std::uint64_t> MatchCursor::search_far(const MessageFilter& filter,
                                                     std::size_t look_ahead) {
  constexpr std::uint32_t block_rows = 256;
  constexpr std::uint64_t rows_per_subject = 16;  // that a scan reads in the time of one comparison
  constexpr SubjectNumber memo_numbers_max = 1U << 16U;
  const MessageTable& messages = filter.messages();
  if (!Searches::Turn(messages.searches()).may_continue()) {
    messages.load(messages.next(position_));  // so that even such a call leads to progress
    return std::nullopt;
  }
  if (position_ >= scan_until_) {
    if (const auto found = filter.collect(position_, look_ahead)) {
      const std::vector<std::uint64_t>& matches = found->matches;
      upcoming_.assign(matches.rbegin(), matches.rend());
      collected_ = matches.size();
      position_ = matches.empty() ? found->searched_until : matches.front();
      const bool is_found = !matches.empty() || position_ >= messages.end();
      return is_found ? std::optional(position_) : std::nullopt;
    }
    scan_until_ = messages.end();
    needs_summary_ = scan_until_ - position_ > rows_per_subject * messages.subjects().size();
  }
  if (needs_summary_ && !skip_by_summary(filter)) {
    return std::nullopt;
  }
  for (const Searches::Turn turn(messages.searches()); turn.may_continue();) {
    if (memo_end_ == 0) {
      memo_.cover(std::min(messages.subjects().number_end(), memo_numbers_max));
      memo_end_ = messages.end();
    }
    if (scan(filter, block_rows)) {
      return position_;
    }
    if (!messages.load(messages.next(position_), Prefetch::later)) {
      break;
    }
  }
  return std::nullopt;
}

}  // namespace rubus
