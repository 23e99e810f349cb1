#include "engine/stream/match_count.h"

#include <algorithm>
#include <array>
#include <optional>
#include <span>
#include <utility>

#include "engine/stream/search/filter_summary.h"

namespace rubus {

namespace {

std::uint64_t messages_in(const PageSet& pages, const SpanCounts::Span& span) {
  const auto live_from = [](const auto& entry, std::uint64_t sequence) -> std::uint64_t {
    const auto& [base, page] = entry;
    return sequence <= base ? page.live() : page.live_from(page.row_from(sequence - base));
  };
  std::uint64_t count = 0;
  auto page = pages.find(span.begin());
  for (page = page == pages.all().end() ? pages.all().begin() : page;
       page != pages.all().end() && page->first < span.end(); ++page) {
    count += live_from(*page, span.begin()) - live_from(*page, span.end());
  }
  return count;
}

}  // namespace

std::uint64_t MatchCount::begin(const MessageFilter& filter, std::uint64_t sequence, Side side) {
  *this = {};
  const MessageTable& messages = filter.messages();
  if (sequence >= messages.end()) {
    return 0;
  }
  if (filter.matches_all()) {
    messages.searches().charge(sequence <= messages.first() ? 0 : messages.page_count() / 4);
    return messages.messages_from(sequence);
  }
  first_ = messages.next(sequence);
  end_ = messages.end();
  std::uint64_t count = 0;
  if (side == Side::shorter && !is_done()) {
    choose_range(filter, count);
  }
  advance(filter, count);
  return count;
}

// An earlier result serves if scanning from it costs no more than a new summary.
void MatchCount::choose_range(const MessageFilter& filter, std::uint64_t& count) {
  constexpr std::uint64_t short_distance = 1024;
  Searches& searches = filter.messages().searches();
  if (const std::optional<KnownCount> known = searches.nearest_count(filter, first_);
      known.has_value() && known->distance(first_) <= short_distance) {
    use_count(*known, 0, count);
  } else if (const std::shared_ptr<FilterSummary> kept = searches.find_summary(filter);
             kept != nullptr && kept->nearest_count(first_).distance(first_) <= kept->examined()) {
    few_.assign(kept->few_subjects().begin(), kept->few_subjects().end());
    use_count(kept->nearest_count(first_), 0, count);
  } else {
    summary_ = searches.begin_summary(filter, first_);
  }
}

bool MatchCount::continue_summary(const MessageFilter& filter, std::uint64_t& count) {
  Searches& searches = filter.messages().searches();
  searches.check_message_count(filter.messages().messages());
  if (!summary_->is_outdated() && summary_->run(SummaryDetail::totals)) {
    KnownCount nearest = summary_->nearest_count(first_);
    if (const std::optional<KnownCount> known = searches.nearest_count(filter, first_);
        known.has_value() && known->distance(first_) < nearest.distance(first_)) {
      nearest = *known;
    }
    few_.assign(summary_->few_subjects().begin(), summary_->few_subjects().end());
    // The oldest spans have no counts, and only a range after the start can change its side.
    const SpanCounts& spans = filter.messages().spans();
    if (nearest.distance(first_) <= spans.span_sequences() / 2 || !spans.covers(first_, end_ - 1)) {
      use_count(nearest, summary_->added(), count);
    }
    searches.offer(summary_);
  } else if (!summary_->is_outdated() && summary_->examined() <= end_ - first_) {
    return false;  // with more subjects than rows, the scan is cheaper
  }
  summary_.reset();
  return true;
}

// `added` are the matches from end_ on, which `known` includes but the caller accounts for.
void MatchCount::use_count(KnownCount known, std::uint64_t added, std::uint64_t& count) {
  if (known.sequence > end_) {
    return;
  }
  count += known.matches - added;
  is_surplus_ = known.sequence < first_;
  end_ = std::max(known.sequence, first_);
  first_ = std::min(known.sequence, first_);
}

// Takes a whole span off the end of the range at which the scan works. False: that needs a scan.
bool MatchCount::count_span(const MessageFilter& filter, std::uint64_t& count) {
  constexpr std::uint64_t work_per_span = 256;
  const MessageTable& messages = filter.messages();
  if (messages.spans().empty()) {
    return false;
  }
  const SpanCounts::Span* const span =
      messages.spans().find(is_surplus_ ? messages.next(first_) : messages.previous(end_));
  if (span == nullptr || messages.previous(span->end()) >= end_) {
    return false;
  }
  // In the span of the start, the rows before it may be fewer than those after it.
  const bool changes_side = messages.next(span->begin()) < first_;
  if (changes_side && (is_surplus_ || first_ - span->begin() >= end_ - first_)) {
    return false;
  }
  messages.searches().charge(work_per_span + span->counts.size() / 4);
  if (messages_in(messages.pages(), *span) != span->total) {
    return false;
  }
  std::uint64_t found = 0;
  const std::uint64_t work_max = messages.searches().work_used() + Searches::Turn::work_max;
  for (SubjectNumber number = 0; number < span->counts.size(); ++number) {
    if (messages.searches().work_used() > work_max) {
      return true;  // the memo keeps the names that were compared, for the next attempt
    }
    if (span->counts[number] > 0 && messages.subjects().has(number) &&
        memo_.matches(filter, number)) {
      found += span->counts[number];
    }
  }
  if (is_surplus_) {
    count -= found;
    first_ = std::max(first_, span->end());
  } else if (changes_side) {
    count += found;
    is_surplus_ = true;
    end_ = std::exchange(first_, messages.next(span->begin()));
  } else {
    count += found;
    end_ = std::min(end_, span->begin());
  }
  return true;
}

// Trims the end of the range at which the scan works.
void MatchCount::skip_gaps(const MessageTable& messages) {
  std::uint64_t first = few_.empty() ? first_ : end_;
  std::uint64_t end = few_.empty() ? end_ : first_;
  for (const SubjectNumber number : few_) {
    if (!messages.subjects().has(number)) {
      continue;
    }
    const StreamSubject& subject = messages.subjects().at(number);
    if (subject.last >= first_ && subject.not_before < end_) {
      const SubjectGaps& gaps = messages.gaps();
      first = std::min(first, gaps.around(number, std::max(first_, subject.not_before)).second);
      end = std::max(end, gaps.around(number, std::min(end_ - 1, subject.last)).first + 1);
    }
  }
  messages.searches().charge(4 * (2 + few_.size()));
  if (is_surplus_) {
    first_ = messages.next(first);
  } else {
    end_ = messages.previous(end) + 1;
  }
}

// Scans start at the stream's ends and move inwards. So concurrent counts need the same pages in
// the same order, and the later ones find them in the cache.
bool MatchCount::scan_rows(const MessageFilter& filter, std::uint64_t& count) {
  constexpr std::uint32_t block_rows = 256;
  const MessageTable& messages = filter.messages();
  // The scan stops at the end of a span, because the next one may have counts.
  const std::uint64_t span = messages.spans().span_sequences();
  const std::uint64_t span_begin = (is_surplus_ ? first_ : end_ - 1) / span * span;
  const std::uint64_t first = std::max(first_, span_begin);
  const std::uint64_t end = span_begin + std::min(end_ - span_begin, span);
  const auto position = messages.pages().find(is_surplus_ ? first_ : end_ - 1);
  if (!messages.pages().request(position, is_surplus_ ? Prefetch::later : Prefetch::earlier, first,
                                end)) {
    return false;
  }
  const auto& [base, page] = *position;
  std::uint32_t from = page.row_from(first - std::min(first, base));
  std::uint32_t until = page.row_from(end - base);
  // Comparing a name takes many times longer than reading the memo.
  const std::uint64_t work_max = messages.searches().work_used() + block_rows;
  std::array<SubjectNumber, block_rows> numbers{};
  while (from < until && messages.searches().work_used() < work_max) {
    const std::uint32_t size = std::min(until - from, block_rows);
    const std::uint32_t first_row = is_surplus_ ? from : until - size;
    page.rows().copy_subjects(first_row, std::span(numbers).first(size));
    std::uint64_t found = 0;
    for (std::uint32_t at = 0; at < size; ++at) {
      if (page.has(first_row + at)) {
        found += memo_.matches(filter, numbers[at]) ? 1U : 0U;
      }
    }
    messages.searches().charge(size / 4);
    if (is_surplus_) {
      count -= found;
      from += size;
      first_ = base + page.offset_of(from - 1) + 1;
    } else {
      count += found;
      until -= size;
      end_ = base + page.offset_of(until);
    }
  }
  return true;
}

bool MatchCount::advance(const MessageFilter& filter, std::uint64_t& count) {
  const MessageTable& messages = filter.messages();
  if (!is_done() && summary_ != nullptr && !continue_summary(filter, count)) {
    return false;
  }
  for (const Searches::Turn turn(messages.searches()); !is_done();) {
    if (!turn.may_continue()) {
      return false;
    }
    memo_.cover(messages.subjects().number_end());
    if (count_span(filter, count)) {
      continue;
    }
    skip_gaps(messages);
    if (!is_done() && !scan_rows(filter, count)) {
      return false;
    }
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
