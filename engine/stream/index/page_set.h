// PageSet: the index pages of one stream, by the sequence of their first row. It tracks which are
// in memory, which are wanted from the disk, and which have changed since the last checkpoint.
//
// Invariants: pages do not overlap, and each has a message. A page is in the cache exactly if the
// set is paged and the page is loaded and has no new rows.
#pragma once

#include <cstdint>
#include <functional>
#include <vector>

#include "engine/base/sorted.h"
#include "engine/stream/index/index_cache.h"
#include "engine/stream/message_page.h"

namespace rubus {

// Which other pages are likely to be needed next.
enum class Prefetch : std::uint8_t { none, later, earlier };

class PageSet {
 public:
  using Pages = SortedMap<std::uint64_t, MessagePage>;
  using Position = Pages::const_iterator;

  PageSet() = default;
  PageSet(const PageSet&) = delete;
  PageSet& operator=(const PageSet&) = delete;

  // From now on saved pages can be evicted. `on_request` is called when the first page is wanted.
  void enable_paging(IndexCache& cache, std::function<void()> on_request);
  bool is_paged() const { return cache_ != nullptr; }
  bool is_all_loaded() const { return unloaded_ == 0; }

  const Pages& all() const { return pages_; }
  // The page that `sequence` lies in, or the one before its gap; all().end() if there is none.
  Position find(std::uint64_t sequence) const;
  // Without the pages in the cache. Visits every page.
  std::uint64_t memory_bytes() const;
  // The same in slices, beginning with `next` at 0. Returns false if the work ran out first.
  bool count_memory(std::uint64_t& next, std::uint64_t& bytes, WorkBudget& work) const;

  // ---- changes ----------------------------------------------------------------------------------
  // The page that a row for `sequence` can join; null if there is none.
  MessagePage* open_page(std::uint64_t sequence, WallTime time);
  MessagePage& begin_page(std::uint64_t sequence);
  void remove(Position page, std::uint32_t row);
  void clear();
  // Does nothing if the page of `sequence`, which has a message, is not loaded.
  void set_gap_after(std::uint64_t sequence, std::uint64_t gap);

  // ---- paging -----------------------------------------------------------------------------------
  // Returns true if the page is loaded. Otherwise it is added to wanted(), with neighbours that
  // have sequences from `first` until `end`.
  bool request(Position page, Prefetch prefetch, std::uint64_t first = 0,
               std::uint64_t end = UINT64_MAX) const;
  // A scan charges its work, and waits for the next slice as it waits for a page. Without paging
  // nothing can wait, so the budget is ignored.
  void charge(std::uint64_t units) const {
    if (is_paged()) {
      cache_->work().charge(units);
    }
  }
  // Returns false after requesting another slice.
  bool may_work() const {
    if (!is_paged() || !cache_->work().is_spent()) {
      return true;
    }
    on_request_();
    return false;
  }
  // Oldest request first.
  const std::vector<std::uint64_t>& wanted() const { return wanted_; }
  // Returns the page if it exists and is not loaded; call on_loaded() once it is.
  MessagePage* take_wanted(std::uint64_t first);
  void on_loaded(std::uint64_t first, MessagePage& page);
  void evict(std::uint64_t first);

  // ---- checkpoints ------------------------------------------------------------------------------
  struct Erased {
    std::uint64_t first = 0;
    MessagePage::Flags flags;
  };
  // Joins neighbours that have at most `live_max` messages left, if one of them has changed. Stops
  // after about `rows_max` saved rows, which the checkpoint has to write again.
  void merge_thin_pages(std::uint32_t live_max, std::uint64_t rows_max);
  const SortedSet<std::uint64_t>& changed() const { return changed_; }
  const std::vector<Erased>& erased() const { return erased_; }
  MessagePage& at(std::uint64_t first) { return pages_.find(first)->second; }
  void note_new_summary(std::uint64_t first, MessagePage& page);
  void on_saved();
  // Returns false if the page overlaps another.
  bool restore(std::uint64_t first, MessagePage page);

 private:
  void note_new_rows(std::uint64_t first, MessagePage& page);
  void add_to_cache(std::uint64_t first, const MessagePage& page);
  void erase(Pages::iterator page);
  void want(Position page) const;

  Pages pages_;
  IndexCache* cache_ = nullptr;
  std::function<void()> on_request_;
  std::uint64_t unloaded_ = 0;
  mutable std::vector<std::uint64_t> wanted_;
  SortedSet<std::uint64_t> changed_;
  std::vector<Erased> erased_;  // of the saved pages
};

}  // namespace rubus
