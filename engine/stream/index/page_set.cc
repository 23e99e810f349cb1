#include "engine/stream/index/page_set.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

#include "engine/base/ensure.h"

namespace rubus {

namespace {

// Further requests are dropped. Every reader asks again after each page that arrives.
constexpr std::size_t wanted_pages_max = 64;

std::uint64_t end_of(const PageSet::Pages::value_type& page) {
  return page.first + page.second.offset_of(page.second.row_count() - 1) + 1;
}

bool can_merge(const PageSet::Pages::value_type& left, const PageSet::Pages::value_type& right,
               std::uint32_t live_max) {
  const MessagePage& a = left.second;
  const MessagePage& b = right.second;
  return a.is_loaded() && b.is_loaded() && (a.live() <= live_max || a.is_merged()) &&
         b.live() <= live_max && a.live() + b.live() <= MessagePage::rows_max &&
         end_of(right) - left.first <= std::numeric_limits<std::uint32_t>::max() &&
         a.last_time() <= b.first_time();
}

}  // namespace

void PageSet::enable_paging(IndexCache& cache, std::function<void()> on_request) {
  ensure(pages_.empty(), "paging is enabled before the first page");
  cache_ = &cache;
  on_request_ = std::move(on_request);
}

PageSet::Position PageSet::find(std::uint64_t sequence) const {
  if (pages_.empty()) {
    return pages_.end();
  }
  if (const auto last = std::prev(pages_.end()); last->first <= sequence) {
    return last;
  }
  const auto after = pages_.upper_bound(sequence);
  return after == pages_.begin() ? pages_.end() : std::prev(after);
}

std::uint64_t PageSet::memory_bytes() const {
  std::uint64_t next = 0;
  std::uint64_t bytes = 0;
  WorkBudget unlimited;
  count_memory(next, bytes, unlimited);
  return bytes;
}

bool PageSet::count_memory(std::uint64_t& next, std::uint64_t& bytes, WorkBudget& work) const {
  for (auto at = pages_.lower_bound(next); at != pages_.end(); ++at) {
    if (work.is_spent()) {
      next = at->first;
      return false;
    }
    work.charge(1);
    const MessagePage& page = at->second;
    bytes += page.summary_bytes();
    if (page.is_loaded() && (!is_paged() || page.flags().has_new_rows)) {
      bytes += page.rows().memory_bytes();
    }
  }
  bytes += changed_.size() * 12 + erased_.size() * sizeof(Erased);
  return true;
}

// ---- changes ------------------------------------------------------------------------------------

void PageSet::note_new_summary(std::uint64_t first, MessagePage& page) {
  if (!page.flags().has_new_summary) {
    page.flags().has_new_summary = true;
    changed_.insert(first);
  }
}

[[gnu::noinline]] void PageSet::note_new_rows(std::uint64_t first, MessagePage& page) {
  if (!page.flags().has_new_rows) {
    page.flags().has_new_rows = true;
    note_new_summary(first, page);
    if (page.is_loaded()) {
      page.rows().cache_entry().leave();
    }
  }
}

MessagePage* PageSet::open_page(std::uint64_t sequence, WallTime time) {
  if (pages_.empty()) {
    return nullptr;
  }
  auto& [first, page] = *--pages_.end();
  const std::uint32_t rows = page.row_count();
  if (rows == MessagePage::rows_max || first + rows != sequence || !page.is_loaded() ||
      page.is_merged() || page.rows().last_time() > time) {
    return nullptr;
  }
  if (!page.flags().has_new_rows) {
    note_new_rows(first, page);
  }
  return &page;
}

MessagePage& PageSet::begin_page(std::uint64_t sequence) {
  if (!pages_.empty()) {
    if (const MessagePage& last = std::prev(pages_.end())->second; last.flags().has_new_rows) {
      last.rows().seal();
    }
  }
  MessagePage& page = pages_.emplace_hint(pages_.end(), sequence, MessagePage())->second;
  note_new_rows(sequence, page);
  return page;
}

void PageSet::remove(Position page, std::uint32_t row) {
  const auto found = page == pages_.begin() ? pages_.begin() : pages_.find(page->first);
  found->second.remove(row);
  if (found->second.live() == 0) {
    erase(found);
  } else {
    note_new_summary(found->first, found->second);
  }
}

void PageSet::erase(Pages::iterator page) {
  ensure(page->second.is_loaded(), "a page loses its messages while it is loaded");
  if (const MessagePage::Flags flags = page->second.flags(); flags.is_saved) {
    erased_.push_back({page->first, flags});
  }
  changed_.erase(page->first);
  pages_.erase(page);
}

void PageSet::clear() {
  for (const auto& [first, page] : pages_) {
    if (page.flags().is_saved) {
      erased_.push_back({first, page.flags()});
    }
  }
  pages_.clear();
  changed_.clear();
  unloaded_ = 0;
}

void PageSet::set_gap_after(std::uint64_t sequence, std::uint64_t gap) {
  const auto& [first, page] = *find(sequence);
  if (page.is_loaded() && page.rows().set_gap_after(page.row_from(sequence - first), gap) &&
      page.rows().cache_entry().is_cached()) {
    add_to_cache(first, page);
  }
}

// ---- paging -------------------------------------------------------------------------------------

void PageSet::want(Position page) const {
  if (page->second.is_loaded() || wanted_.size() == wanted_pages_max ||
      std::find(wanted_.begin(), wanted_.end(), page->first) != wanted_.end()) {
    return;
  }
  wanted_.push_back(page->first);
  if (wanted_.size() == 1) {
    on_request_();
  }
}

bool PageSet::request(Position page, Prefetch prefetch, std::uint64_t first,
                      std::uint64_t end) const {
  if (page->second.is_loaded()) {
    return true;
  }
  ensure(is_paged(), "only a paged index has pages on disk");
  want(page);
  constexpr std::uint64_t cache_bytes_per_prefetched_page = std::uint64_t{128} << 10U;
  std::uint64_t left =
      std::min<std::uint64_t>(31, cache_->capacity() / cache_bytes_per_prefetched_page);
  for (; prefetch == Prefetch::later && left > 0 && ++page != pages_.end(); --left) {
    if (page->first >= end) {
      break;
    }
    want(page);
  }
  for (; prefetch == Prefetch::earlier && left > 0 && page != pages_.begin() && page->first > first;
       --left) {
    want(--page);
  }
  return false;
}

MessagePage* PageSet::take_wanted(std::uint64_t first) {
  std::erase(wanted_, first);
  const auto found = pages_.find(first);
  return found == pages_.end() || found->second.is_loaded() ? nullptr : &found->second;
}

void PageSet::on_loaded(std::uint64_t first, MessagePage& page) {
  --unloaded_;
  add_to_cache(first, page);
}

void PageSet::add_to_cache(std::uint64_t first, const MessagePage& page) {
  if (is_paged()) {
    PageRows& rows = page.rows();
    cache_->add(rows.cache_entry(), *this, first, rows.memory_bytes());
  }
}

void PageSet::evict(std::uint64_t first) {
  MessagePage& page = at(first);
  ensure(page.flags().is_saved && !page.flags().has_new_rows, "only saved rows are evicted");
  page.unload();
  ++unloaded_;
}

// ---- checkpoints --------------------------------------------------------------------------------

void PageSet::merge_thin_pages(std::uint32_t live_max, std::uint64_t rows_max) {
  std::uint64_t rewritten = 0;
  // Merges the page at `left` with the next one, unless that is the last and may still grow.
  const auto try_merge = [&](Pages::iterator left) {
    const auto right = std::next(left);
    if (right == pages_.end() || std::next(right) == pages_.end() ||
        !can_merge(*left, *right, live_max) ||
        left->second.live() + right->second.live() > rows_max) {
      return false;
    }
    for (const MessagePage* const page : {&left->second, &right->second}) {
      rewritten += page->flags().has_new_rows ? 0U : page->live();
    }
    left->second.merge(right->second, right->first - left->first);
    note_new_rows(left->first, left->second);
    erase(right);
    return true;
  };
  for (const std::uint64_t first : std::vector<std::uint64_t>(changed_.begin(), changed_.end())) {
    const auto page = pages_.find(first);
    if (rewritten > rows_max) {
      break;
    }
    if (page != pages_.end() && (page == pages_.begin() || !try_merge(std::prev(page)))) {
      try_merge(page);
    }
  }
}

void PageSet::on_saved() {
  for (const std::uint64_t first : changed_) {
    MessagePage& page = at(first);
    MessagePage::Flags& flags = page.flags();
    if (flags.has_new_rows) {
      add_to_cache(first, page);
    }
    flags.has_new_rows = flags.has_new_summary = false;
    flags.is_saved = true;
    flags.has_saved_offsets = page.is_merged();
  }
  changed_.clear();
  std::vector<Erased>().swap(erased_);
}

bool PageSet::restore(std::uint64_t first, MessagePage page) {
  page.flags().is_saved = true;
  const std::size_t before = pages_.size();
  const auto at = pages_.emplace_hint(pages_.end(), first, std::move(page));
  if (pages_.size() == before) {
    return false;
  }
  if (at->second.is_loaded()) {
    add_to_cache(first, at->second);
  } else {
    ++unloaded_;
  }
  return (at == pages_.begin() || end_of(*std::prev(at)) <= first) &&
         (std::next(at) == pages_.end() || end_of(*at) <= std::next(at)->first);
}

}  // namespace rubus
