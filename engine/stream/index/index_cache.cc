#include "engine/stream/index/index_cache.h"

#include <utility>

#include "engine/base/ensure.h"
#include "engine/stream/index/page_set.h"

namespace rubus {

void IndexCache::Entry::leave() {
  if (IndexCache* const cache = std::exchange(cache_, nullptr)) {
    cache->unlink(*this);
    cache->charge_.set(cache->bytes() - bytes_);
  }
}

void IndexCache::link(Entry& entry) {
  entry.older_ = newest_;
  entry.newer_ = nullptr;
  (newest_ == nullptr ? oldest_ : newest_->newer_) = &entry;
  newest_ = &entry;
}

void IndexCache::unlink(Entry& entry) {
  (entry.older_ == nullptr ? oldest_ : entry.older_->newer_) = entry.newer_;
  (entry.newer_ == nullptr ? newest_ : entry.newer_->older_) = entry.older_;
}

void IndexCache::add(Entry& entry, PageSet& owner, std::uint64_t page, std::uint64_t bytes) {
  entry.leave();
  entry.cache_ = this;
  entry.owner_ = &owner;
  entry.page_ = page;
  entry.bytes_ = static_cast<std::uint32_t>(bytes);
  entry.is_recent_ = false;
  link(entry);
  charge_.add(entry.bytes_);
}

void IndexCache::trim(std::uint64_t capacity) {
  capacity_ = capacity;
  while (bytes() > capacity) {
    ensure(oldest_ != nullptr, "the cached bytes belong to pages");
    Entry& entry = *oldest_;
    if (std::exchange(entry.is_recent_, false)) {
      unlink(entry);
      link(entry);
    } else {
      entry.owner_->evict(entry.page_);
    }
  }
}

}  // namespace rubus
